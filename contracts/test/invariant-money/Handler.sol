// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IERC20} from "@openzeppelin/contracts/token/ERC20/IERC20.sol";
import {CommonBase} from "forge-std/Base.sol";
import {StdCheats} from "forge-std/StdCheats.sol";
import {StdUtils} from "forge-std/StdUtils.sol";

import {Quote} from "../../src/interfaces/ILeaseBook.sol";
import {IStakingManager} from "../../src/interfaces/IStakingManager.sol";
import {Bill} from "../../src/lib/Bill.sol";
import {Lease0, Lease1, LeaseWord} from "../../src/lib/LeaseWord.sol";
import {Order0, Order1} from "../../src/lib/OrderWord.sol";
import {ResourcesWord} from "../../src/lib/ResourcesWord.sol";
import {Bid, CloseReason, LeaseState, OrderFlags, OrderState, Spec, Terms} from "../../src/lib/Types.sol";
import {LeaseBook} from "../../src/market/LeaseBook.sol";
import {OrderBook} from "../../src/market/OrderBook.sol";
import {Escrow} from "../../src/payment/Escrow.sol";
import {PaymentTokens} from "../../src/payment/PaymentTokens.sol";

/// @title  Handler: random actions of tenants, providers, keeper and arbiter, and time
/// @notice Inputs are limited so that most calls succeed; impossible calls are skipped. All movements of money are
///         recorded here as well and compared with the contracts.
contract Handler is CommonBase, StdCheats, StdUtils {
    uint256 public constant TOKENS = 2;
    uint256 public constant PROVIDERS = 4;
    uint256 public constant TENANTS = 3;
    /// The providers, the foundation, the keeper and the quorum.
    uint256 public constant PAYEES = PROVIDERS + 3;

    Escrow public immutable escrow;
    OrderBook public immutable orders;
    LeaseBook public immutable leases;
    PaymentTokens public immutable tokens;
    address public immutable keeper;
    address public immutable arbiter;
    address public immutable quorum; // MatchTaskManager
    address[] public tenants;
    address[] public hotKeys;

    /// Amounts added to a lease's lock, and amounts removed from it as refunds or payments.
    mapping(uint256 lease => uint256) public lockAdded;
    mapping(uint256 lease => uint256) public lockRemoved;
    /// Amounts paid by settlements, and the cost of the seconds without proven downtime.
    mapping(uint256 lease => uint256) public paid;
    mapping(uint256 lease => uint256) public billableCost;
    /// Deposits minus withdrawals and cash-outs.
    mapping(uint256 token => uint256) public expectedBalance;
    /// Missed confirmations that cost stake after an outage of the chain, or none without one.
    uint256 public misjudged;

    constructor(
        Escrow escrow_,
        OrderBook orders_,
        LeaseBook leases_,
        PaymentTokens tokens_,
        address keeper_,
        address arbiter_,
        address quorum_,
        address[] memory tenants_,
        address[] memory hotKeys_
    ) {
        (escrow, orders, leases, tokens) = (escrow_, orders_, leases_, tokens_);
        (keeper, arbiter, quorum) = (keeper_, arbiter_, quorum_);
        tenants = tenants_;
        hotKeys = hotKeys_;
    }

    // ---------------------------------------------------------------- tenants

    function deposit(uint256 wallet, uint256 token, uint256 amount) external {
        (wallet, token) = (_pickWallet(wallet), token % TOKENS);
        address owner = escrow.ownerOf(wallet);
        IERC20 asset = IERC20(tokens.assetOf(token));
        amount = bound(amount, 0, asset.balanceOf(owner));
        vm.prank(owner);
        if (amount % 2 == 0) escrow.deposit(wallet, token, amount);
        else escrow.depositTo(owner, wallet, token, amount);
        expectedBalance[token] += amount;
    }

    function withdraw(uint256 wallet, uint256 token, uint256 amount) external {
        (wallet, token) = (_pickWallet(wallet), token % TOKENS);
        amount = bound(amount, 0, escrow.balanceOf(wallet, token) / 10);
        if (amount == 0) return;
        address owner = escrow.ownerOf(wallet);
        vm.prank(owner);
        escrow.withdraw(wallet, token, amount, owner);
        expectedBalance[token] -= amount;
    }

    /// @notice A contract that bills by use, up to the owner's allowance; the keeper acts as this contract.
    function charge(uint256 wallet, uint256 token, uint256 amount, uint256 provider) external {
        (wallet, token) = (_pickWallet(wallet), token % TOKENS);
        amount = bound(amount, 0, escrow.balanceOf(wallet, token) / 10);
        vm.prank(escrow.ownerOf(wallet));
        escrow.allowBook(wallet, keeper, token, amount);
        vm.prank(keeper);
        escrow.charge(wallet, token, provider % PROVIDERS + 1, amount - amount / 5, amount / 5);
    }

    function transferWallet(uint256 wallet, uint256 to) external {
        wallet = _pickWallet(wallet);
        vm.prank(escrow.ownerOf(wallet));
        escrow.transferWallet(wallet, tenants[to % TENANTS]);
    }

    function createOrder(uint256 wallet, uint256 token, uint256 rate, uint256 duration, uint256 size)
        public
        returns (uint256 order)
    {
        return _createOrder(wallet, token, rate, duration, _spec(size));
    }

    /// @notice Creates a direct order. In three of four cases its provider accepts it at once.
    function rentDirect(uint256 wallet, uint256 token, uint256 rate, uint256 duration, uint256 size, uint256 provider)
        external
    {
        Spec memory spec = _spec(size);
        spec.providers = provider % PROVIDERS + 1;
        uint256 order = _createOrder(wallet, token, rate, duration, spec);
        if (order != 0 && provider / PROVIDERS % 4 != 0) _accept(order, provider, rate >> 1);
    }

    function _createOrder(uint256 wallet, uint256 token, uint256 rate, uint256 duration, Spec memory spec)
        private
        returns (uint256 order)
    {
        (wallet, token) = (_pickWallet(wallet), token % TOKENS);
        uint256 free = escrow.balanceOf(wallet, token);
        Terms memory terms = Terms({
            wallet: uint48(wallet),
            token: uint16(token),
            duration: uint32(bound(duration, 1, 3 days)),
            maxRate: uint80(bound(rate, 1e9, 1e15)),
            region: 0,
            requirements: 0,
            flags: OrderFlags.PROVIDER | (spec.providers == 0 ? 0 : OrderFlags.ALLOW_LIST)
        });
        uint256 worth = _toDollars(token, free);
        uint256 cost = uint256(terms.maxRate) * terms.duration / 1e18;
        if (worth < 16 || worth < cost * 103 / 100 + 2) return 0;
        vm.prank(escrow.ownerOf(wallet));
        order = orders.createOrder(terms, spec);
    }

    /// @notice Creates an order and confirms its lease at once, so that most calls find a running lease.
    function rent(uint256 wallet, uint256 token, uint256 rate, uint256 duration, uint256 size, uint256 provider)
        external
    {
        uint256 order = createOrder(wallet, token, rate, duration, size);
        if (order == 0) return;
        for (uint256 i; i < 3; ++i) {
            _placeBid(order, provider >> (8 * i), rate >> i);
        }
        uint256 winner = _resolve(order);
        if (winner == 0) return;
        vm.prank(hotKeys[winner - 1]);
        leases.confirm(order);
    }

    function cancel(uint256 order) external {
        order = _pickOrder(order);
        if (order == 0) return;
        (Order0 w0,,) = orders.orderWords(order);
        if (w0.state() != OrderState.Open || vm.getBlockNumber() > w0.closeBlock()) return;
        vm.prank(escrow.ownerOf(w0.wallet()));
        orders.cancel(order);
    }

    function extend(uint256 lease, uint256 secs) external {
        (Lease0 w0, Lease1 w1) = _pickLease(lease);
        lease = _pickOrder(lease);
        if (!_isRunning(w1)) return;
        secs = bound(secs, 1, 10 days);
        if (w1.end() + secs - w1.settledTo() > 180 days) return;
        uint256 locked = leases.lockedOf(lease);
        uint256 needed = Bill.lockOf(w1.rate(), secs + 1, w0.decimals(), w0.payerFee()) + 2;
        if (escrow.balanceOf(w0.wallet(), w0.token()) < needed) return;
        vm.prank(escrow.ownerOf(w0.wallet()));
        leases.extend(lease, uint32(secs));
        lockAdded[lease] += leases.lockedOf(lease) - locked;
    }

    /// @notice Changes rate and size with a quote: the time until now is paid, and the rest is locked again.
    function update(uint256 lease, uint256 rate, uint256 size) external {
        (Lease0 w0, Lease1 w1) = _pickLease(lease);
        lease = _pickOrder(lease);
        if (w1.state() != LeaseState.Active || !_isRunning(w1)) return;
        rate = bound(rate, 1e9, 1e15);
        uint256 needed = Bill.lockOf(rate, w1.end() - w1.settledTo(), w0.decimals(), w0.payerFee());
        uint256 free = escrow.balanceOf(w0.wallet(), w0.token());
        if (free < needed || _toDollars(w0.token(), free) < 16) return;
        Spec memory spec = _spec(size);
        Quote memory quote = Quote({
            lease: lease,
            version: uint16(w0.version()),
            oldRate: uint80(w1.rate()),
            specHash: keccak256(abi.encode(spec)),
            rate: uint80(rate),
            expiry: uint40(vm.getBlockTimestamp())
        });
        uint256 locked = leases.lockedOf(lease);
        bytes memory signature = _signBy(w0.provider(), leases.quoteHash(quote));
        uint256 earned = _ledgerTotal(w0);
        vm.prank(escrow.ownerOf(w0.wallet()));
        leases.update(quote, spec, signature);
        _recordPayment(lease, w0, w1, earned);
        lockRemoved[lease] += locked;
        lockAdded[lease] += leases.lockedOf(lease);
    }

    function setManifestHash(uint256 lease, bytes32 manifestHash) external {
        (Lease0 w0, Lease1 w1) = _pickLease(lease);
        if (!_isNotClosed(w1)) return;
        lease = _pickOrder(lease);
        vm.prank(escrow.ownerOf(w0.wallet()));
        leases.setManifestHash(lease, manifestHash);
    }

    function close(uint256 lease) external {
        (Lease0 w0, Lease1 w1) = _pickLease(lease);
        if (!_isNotClosed(w1)) return;
        lease = _pickOrder(lease);
        uint256 locked = leases.lockedOf(lease);
        vm.prank(escrow.ownerOf(w0.wallet()));
        leases.close(lease);
        lockRemoved[lease] += locked - leases.lockedOf(lease);
    }

    // ---------------------------------------------------------------- providers

    function placeBid(uint256 order, uint256 provider, uint256 rate) external {
        order = _pickOrder(order);
        if (order != 0) _placeBid(order, provider, rate);
    }

    function _placeBid(uint256 order, uint256 provider, uint256 rate) private {
        (Order0 w0, Order1 w1,) = orders.orderWords(order);
        if (w0.state() != OrderState.Open || vm.getBlockNumber() > w0.closeBlock()) return;
        rate = bound(rate, 1, w1.maxRate());
        vm.prank(hotKeys[provider % PROVIDERS]);
        try orders.placeBid(order, uint80(rate), 0) {} catch {} // no capacity left, barred, or outbid
    }

    function accept(uint256 order, uint256 provider, uint256 rate) external {
        order = _pickOrder(order);
        if (order != 0) _accept(order, provider, rate);
    }

    function _accept(uint256 order, uint256 provider, uint256 rate) private {
        (Order0 w0, Order1 w1,) = orders.orderWords(order);
        rate = bound(rate, 1, w1.maxRate());
        vm.prank(hotKeys[provider % PROVIDERS]);
        try orders.accept(order, w0, uint80(rate), 0) {
            lockAdded[order] = leases.lockedOf(order);
        } catch {} // not open, not direct, or as for a bid
    }

    function confirm(uint256 lease) external {
        (Lease0 w0, Lease1 w1) = _pickLease(lease);
        if (w1.state() != LeaseState.Pending || vm.getBlockTimestamp() > w1.end()) return;
        lease = _pickOrder(lease);
        vm.prank(hotKeys[w0.provider() - 1]);
        leases.confirm(lease);
    }

    function pause(uint256 lease, uint256 since, bool byArbiter) external {
        (Lease0 w0, Lease1 w1) = _pickLease(lease);
        bool takesOver = byArbiter && w1.pausedBy() == LeaseWord.BY_PROVIDER;
        if (w1.state() != LeaseState.Active && !takesOver) return;
        lease = _pickOrder(lease);
        since = bound(since, w1.settledTo(), _min(vm.getBlockTimestamp(), w1.end()));
        vm.prank(byArbiter ? arbiter : hotKeys[w0.provider() - 1]);
        leases.pause(lease, since);
    }

    function resume(uint256 lease) external {
        (Lease0 w0, Lease1 w1) = _pickLease(lease);
        if (w1.state() != LeaseState.Paused) return;
        lease = _pickOrder(lease);
        uint256 locked = leases.lockedOf(lease);
        vm.prank(w1.pausedBy() == LeaseWord.BY_ARBITER ? arbiter : hotKeys[w0.provider() - 1]);
        leases.resume(lease);
        lockRemoved[lease] += locked - leases.lockedOf(lease);
    }

    /// @notice Any range, as a thief of the hot key would send it, and then the same again.
    function refundDowntime(uint256 lease, uint256 from, uint256 secs) external {
        (Lease0 w0, Lease1 w1) = _pickLease(lease);
        if (w1.settledTo() == 0) return;
        lease = _pickOrder(lease);
        from = bound(from, w1.end() - w0.duration() - 1 hours, vm.getBlockTimestamp());
        uint256 to = from + secs % 3 days;
        uint256 earned = _ledgerTotal(w0);
        vm.startPrank(hotKeys[w0.provider() - 1]);
        lockRemoved[lease] += leases.refundDowntime(lease, from, to);
        require(leases.refundDowntime(lease, from, to) == 0, "9: a range was refunded twice");
        vm.stopPrank();
        require(_ledgerTotal(w0) == earned, "9: a refund took settled earnings");
    }

    function closeByProvider(uint256 lease, bool fault) external {
        (Lease0 w0, Lease1 w1) = _pickLease(lease);
        if (!_isNotClosed(w1)) return;
        lease = _pickOrder(lease);
        uint256 locked = leases.lockedOf(lease);
        fault = fault && w1.state() != LeaseState.Pending && w1.pausedBy() != LeaseWord.BY_ARBITER
            && vm.getBlockTimestamp() >= w1.end() - w0.duration() + leases.faultDelay();
        CloseReason reason = fault ? CloseReason.CrashLoop : CloseReason.ProviderClosed;
        if (!fault && lease % 2 == 0 && w1.state() == LeaseState.Active) {
            vm.prank(escrow.ownerOf(w0.wallet()));
            leases.allowCompletion(lease);
            reason = CloseReason.Completed;
        }
        vm.prank(hotKeys[w0.provider() - 1]);
        leases.closeByProvider(lease, reason);
        lockRemoved[lease] += locked - leases.lockedOf(lease);
    }

    // ---------------------------------------------------------------- arbiter, keeper, time

    function refund(uint256 lease, uint256 secs) external {
        (, Lease1 w1) = _pickLease(lease);
        if (w1.state() == LeaseState.None || w1.state() == LeaseState.Pending) return;
        lease = _pickOrder(lease);
        uint256 locked = leases.lockedOf(lease);
        vm.prank(arbiter);
        uint256 amount = leases.refund(lease, bound(secs, 0, 2 days));
        require(locked - leases.lockedOf(lease) == amount, "refund is not what left the lock");
        lockRemoved[lease] += amount;
    }

    /// @notice An hour that has ended and was not settled for the lease.
    function recordDowntime(uint256 lease, uint256 hour) external {
        (Lease0 w0, Lease1 w1) = _pickLease(lease);
        uint256 now_ = vm.getBlockTimestamp();
        uint256 first = w1.settledTo() / 1 hours;
        if (first == 0 || first >= now_ / 1 hours) return;
        uint256[] memory one = new uint256[](1);
        one[0] = w0.provider();
        hour = bound(hour, first, _min(now_ / 1 hours - 1, first + 72));
        vm.prank(arbiter);
        leases.recordDowntime(hour, one);
    }

    function resolve(uint256 order) external {
        order = _pickOrder(order);
        if (order != 0) _resolve(order);
    }

    function _resolve(uint256 order) private returns (uint256 winner) {
        (Order0 w0,,) = orders.orderWords(order);
        if (w0.state() != OrderState.Open) return 0;
        uint256 ready = w0.closeBlock() + 2;
        if (vm.getBlockNumber() < ready) vm.roll(ready);
        vm.prank(keeper);
        winner = orders.resolve(order);
        if (winner != 0) lockAdded[order] = leases.lockedOf(order);
    }

    /// @notice A quorum that chooses any of the bids.
    function award(uint256 order, uint256 pick) external {
        order = _pickOrder(order);
        (Order0 w0,,) = orders.orderWords(order);
        Bid[] memory bids = orders.bidsOf(order);
        if (w0.state() != OrderState.Open || bids.length == 0) return;
        uint256 ready = w0.closeBlock() + 2;
        if (vm.getBlockNumber() < ready) vm.roll(ready);
        vm.prank(quorum);
        orders.award(order, bids[pick % bids.length], "seed", "response");
        lockAdded[order] = leases.lockedOf(order);
    }

    /// @notice Gives a pending lease to any of the bids; it is closed when the wallet cannot pay for that.
    function amend(uint256 order, uint256 pick) external {
        (, Lease1 w1) = _pickLease(order);
        if (w1.state() != LeaseState.Pending || vm.getBlockTimestamp() > w1.end()) return;
        order = _pickOrder(order);
        (,, bytes32 digest) = orders.orderWords(order);
        if (digest == 0) return;
        Bid[] memory bids = orders.bidsOf(order);
        lockRemoved[order] += leases.lockedOf(order);
        vm.prank(quorum);
        orders.amend(order, bids[pick % bids.length]);
        lockAdded[order] += leases.lockedOf(order);
    }

    function settle(uint256 lease) external {
        uint256[] memory one = new uint256[](1);
        one[0] = _pickOrder(lease);
        if (one[0] == 0) return;
        uint256 locked = leases.lockedOf(one[0]);
        (Lease0 w0, Lease1 w1) = leases.leaseWords(one[0]);
        uint256 earned = _ledgerTotal(w0);
        leases.settleMany(one);
        _recordPayment(one[0], w0, w1, earned);
        lockRemoved[one[0]] += locked - leases.lockedOf(one[0]);
    }

    function expire(uint256 lease) external {
        (, Lease1 w1) = _pickLease(lease);
        if (!_isNotClosed(w1) || vm.getBlockTimestamp() <= w1.end()) return;
        lease = _pickOrder(lease);
        uint256 locked = leases.lockedOf(lease);
        leases.expire(lease);
        lockRemoved[lease] += locked - leases.lockedOf(lease);
    }

    function cashOut(uint256 payee, uint256 token) external {
        token = token % TOKENS;
        payee = payeeAt(payee % PAYEES);
        (uint256 net,) = escrow.ledgerOf(payee, token);
        if (net == 0) return;
        expectedBalance[token] -= escrow.cashOut(payee, token);
    }

    function collectFees(uint256 provider, uint256 token) external {
        uint256[] memory one = new uint256[](1);
        one[0] = provider % PROVIDERS + 1;
        escrow.collectFees(one, token % TOKENS);
    }

    /// @notice A winner does not confirm, since it is silent or since the chain halts for a day. It does nothing for
    ///         another day, and at some moment of that day a stranger ends the lease.
    function missConfirmation(uint256 seed, uint256 lateSeconds) external {
        uint256 lease = createOrder(seed, 1, 1e12, 1 hours, 1);
        if (lease == 0) return;
        _placeBid(lease, seed >> 8, 1e12);
        uint256 winner = _resolve(lease);
        if (winner == 0) return;
        // Silence is rare, since it bars the provider for the rest of the run.
        bool halts = seed % 8 != 7;
        if (halts) halt();
        lateSeconds = bound(lateSeconds, leases.confirmWindow() + 1, 1 days - 1);
        // Time leaps between the actions, so the market's own measurement says which pace is usual.
        uint256 usualBlocks = lateSeconds * 1000 / leases.blockMilliseconds();
        vm.roll(vm.getBlockNumber() + (halts ? usualBlocks : usualBlocks + 1));
        skip(lateSeconds);

        IStakingManager staking = IStakingManager(leases.wiring().staking);
        uint256 stake = staking.slashableOf(winner);
        lockRemoved[lease] += leases.lockedOf(lease);
        leases.expire(lease);
        bool wasPunished = staking.slashableOf(winner) < stake;
        if (wasPunished == halts) ++misjudged;
    }

    /// @notice A day without blocks.
    function halt() public {
        skip(1 days);
    }

    function wait(uint256 blocks, uint256 secs) external {
        vm.roll(vm.getBlockNumber() + bound(blocks, 1, 3));
        skip(bound(secs, 1, secs % 5 == 0 ? 5 days : 50));
    }

    // ---------------------------------------------------------------- views

    /// @return a provider's id, the foundation, the keeper or the quorum
    function payeeAt(uint256 index) public view returns (uint256) {
        if (index < PROVIDERS) return index + 1;
        if (index == PROVIDERS) return escrow.foundation();
        return uint160(index == PROVIDERS + 1 ? keeper : quorum);
    }

    function _ledgerTotal(Lease0 w0) private view returns (uint256) {
        (uint256 net, uint256 fee) = escrow.ledgerOf(w0.provider(), w0.token());
        return net + fee;
    }

    /// @param w1 second word before the settlement
    /// @param earned the provider's ledger before the settlement
    function _recordPayment(uint256 lease, Lease0 w0, Lease1 w1, uint256 earned) private {
        (, Lease1 after_) = leases.leaseWords(lease);
        uint256 to = after_.settledTo();
        if (to == w1.settledTo()) return;
        uint256 served;
        for (uint256 from = w1.settledTo(); from < to;) {
            uint256 hour = from / 1 hours;
            uint256 next = _min(to, (hour + 1) * 1 hours);
            if (!leases.wasDown(w0.provider(), hour)) served += next - from;
            from = next;
        }
        // Each payment may be rounded up by one unit of the gross amount and one of the fee.
        billableCost[lease] += Bill.lockOf(w1.rate(), served, w0.decimals(), w0.payerFee()) + 2;
        paid[lease] += _ledgerTotal(w0) - earned;
    }

    /// @return dollars
    function _toDollars(uint256 token, uint256 amount) private pure returns (uint256) {
        return token == 0 ? amount / 1e18 : amount / 1e6;
    }

    function _spec(uint256 size) private pure returns (Spec memory) {
        uint256 cpu = bound(size, 1, 8) * 1000;
        return Spec({
            resources: ResourcesWord.pack(cpu, 1024, 1024, 0, 0, 0, 0, 0),
            manifestHash: "manifest",
            providers: 0,
            groups: abi.encodePacked(uint16(1), uint24(cpu), uint24(1024), uint24(1024), uint24(0), uint16(0))
        });
    }

    /// @dev Uses the hot key that MarketBase created.
    function _signBy(uint256 provider, bytes32 hash) private returns (bytes memory) {
        (, uint256 key) = makeAddrAndKey(string.concat("hot ", vm.toString(provider)));
        (uint8 v, bytes32 r, bytes32 s) = vm.sign(key, hash);
        return abi.encodePacked(r, s, v);
    }

    function _pickWallet(uint256 seed) private view returns (uint256) {
        return seed % escrow.walletCount() + 1;
    }

    /// @dev Mostly one of the last orders, where more actions are possible.
    function _pickOrder(uint256 seed) private view returns (uint256) {
        uint256 count = orders.orderCount();
        if (count == 0) return 0;
        uint256 recent = count < 4 ? count : 4;
        return seed % 4 == 0 ? (seed / 4) % count + 1 : count - (seed / 4) % recent;
    }

    function _pickLease(uint256 seed) private view returns (Lease0 w0, Lease1 w1) {
        (w0, w1) = leases.leaseWords(_pickOrder(seed));
    }

    function _isNotClosed(Lease1 w1) private pure returns (bool) {
        LeaseState s = w1.state();
        return s == LeaseState.Pending || s == LeaseState.Active || s == LeaseState.Paused;
    }

    function _isRunning(Lease1 w1) private view returns (bool) {
        LeaseState s = w1.state();
        return (s == LeaseState.Active || s == LeaseState.Paused) && vm.getBlockTimestamp() < w1.end();
    }

    function _min(uint256 a, uint256 b) private pure returns (uint256) {
        return a < b ? a : b;
    }
}
