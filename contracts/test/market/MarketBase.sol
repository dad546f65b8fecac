// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {AccessManager} from "@openzeppelin/contracts/access/manager/AccessManager.sol";
import {Test} from "forge-std/Test.sol";

import {IEscrow} from "../../src/interfaces/IEscrow.sol";
import {IFizzRegistry} from "../../src/interfaces/IFizzRegistry.sol";
import {ILeaseBook} from "../../src/interfaces/ILeaseBook.sol";
import {IMatchTaskManager} from "../../src/interfaces/IMatchTaskManager.sol";
import {IRandomness} from "../../src/interfaces/IMatching.sol";
import {IOperatorRegistry} from "../../src/interfaces/IOperatorRegistry.sol";
import {IOrderBook} from "../../src/interfaces/IOrderBook.sol";
import {ProviderRecord} from "../../src/interfaces/IProviderRegistry.sol";
import {Lease0, Lease1} from "../../src/lib/LeaseWord.sol";
import {Order0} from "../../src/lib/OrderWord.sol";
import {ResourcesWord} from "../../src/lib/ResourcesWord.sol";
import {TermsWord} from "../../src/lib/TermsWord.sol";
import {CloseReason, LeaseState, OrderFlags, OrderState, Spec, Terms} from "../../src/lib/Types.sol";
import {LeaseBook} from "../../src/market/LeaseBook.sol";
import {OrderBook} from "../../src/market/OrderBook.sol";
import {MatchPolicy} from "../../src/matching/MatchPolicy.sol";
import {MatchTaskManager} from "../../src/matching/MatchTaskManager.sol";
import {OperatorRegistry} from "../../src/operator/OperatorRegistry.sol";
import {Escrow} from "../../src/payment/Escrow.sol";
import {PaymentTokens} from "../../src/payment/PaymentTokens.sol";
import {ProviderRegistry} from "../../src/provider/ProviderRegistry.sol";
import {EraClock} from "../../src/staking/EraClock.sol";
import {StakingManager} from "../../src/staking/StakingManager.sol";
import {DevDollar} from "../../src/token/DevDollar.sol";
import {SPON} from "../../src/token/SPON.sol";
import {Built} from "../Built.sol";

/// @title  MarketBase: the whole market as in a deployment, with a tenant, a funded wallet and staked providers
/// @notice Token 0 is SPON, token 1 a dollar with six decimals; both have a price of one dollar.
abstract contract MarketBase is Test {
    uint256 internal constant DOLLAR = 1;
    uint40 internal constant HOLDBACK = 3 hours;
    uint40 internal constant CONFIRM_WINDOW = 60;
    uint40 internal constant MAX_PAUSE = 7 days;
    uint40 internal constant FAULT_DELAY = 5 minutes;
    /// A cent per second, 36 dollars per hour, so that rounding errors of a unit are visible.
    uint80 internal constant MAX_RATE = 0.01e18;
    uint80 internal constant RATE = 0.007e18 + 1;
    uint256 internal constant MATCH_FEE = 0.05e6;
    /// One bid at RATE already reaches the largest forfeit.
    uint256 internal constant FORFEIT = MATCH_FEE / 2;
    uint256 internal constant KEEPERS_FEE = MATCH_FEE - FORFEIT;
    uint32 internal constant DURATION = 1 days;
    uint256 internal constant WEIGHTS = 3500 | (1500 << 16) | (1000 << 32) | (500 << 48) | (1000 << 64) | (1000 << 80)
        | (1000 << 96) | (500 << 112) | (100_000 << 128);
    /// 2 CPU, 4 GiB, 10 GiB.
    uint256 internal constant CPU = 2000;
    uint256 internal constant MEMORY = 4096;
    uint256 internal constant STORAGE = 10_240;

    address internal governor = makeAddr("governor");
    address internal foundation = makeAddr("foundation");
    address internal arbiter = makeAddr("arbiter");
    address internal fizzShares = makeAddr("fizz shares");
    address internal keeper = makeAddr("keeper");
    address internal tenant = makeAddr("tenant");
    address internal stranger = makeAddr("stranger");

    /// `_mine` keeps this pace, so `skip` is an outage of the chain.
    uint256 internal blockMilliseconds = 1000;
    address internal sequencerFeed;

    AccessManager internal manager;
    SPON internal spon;
    DevDollar internal dollar;
    MatchPolicy internal policies;
    PaymentTokens internal tokens;
    EraClock internal clock;
    ProviderRegistry internal registry;
    StakingManager internal staking;
    Escrow internal escrow;
    IRandomness internal randomness;
    LeaseBook internal leases;
    OrderBook internal orders;
    OperatorRegistry internal operators;
    StakingManager internal operatorStaking;
    MatchTaskManager internal tasks;

    uint256 internal wallet;

    function setUp() public virtual {
        vm.warp(1_800_000_000);
        vm.roll(1000);
        _deploy();
        dollar.mint(tenant, 1_000_000e6);
        wallet = escrow.createWallet(tenant);
        vm.startPrank(tenant);
        dollar.approve(address(escrow), type(uint256).max);
        escrow.deposit(wallet, DOLLAR, 10_000e6);
        vm.stopPrank();
    }

    function _deploy() private {
        manager = new AccessManager(governor);
        spon = SPON(Built.make("SPON", abi.encode(address(manager))));
        dollar = DevDollar(Built.make("DevDollar", ""));
        policies = MatchPolicy(Built.make("MatchPolicy", abi.encode(address(manager), WEIGHTS)));
        tokens = PaymentTokens(
            Built.make("PaymentTokens", abi.encode(address(manager), policies, address(spon), 1e8, _market()))
        );
        clock = EraClock(Built.make("EraClock", abi.encode(block.timestamp, _eraLength())));
        randomness = _makeRandomness();

        // These refer to each other by the addresses that they will have.
        uint256 nonce = vm.getNonce(address(this));
        _deployProviders(nonce);
        _deployBooks(nonce);
        _deployQuorum(nonce);

        vm.startPrank(governor);
        tokens.enableToken(address(dollar), 1e8);
        spon.mint(governor, 10_000_000e18);
        vm.stopPrank();
    }

    /// @dev Providers' registry and stakes.
    function _deployProviders(uint256 nonce) private {
        address stakingAt = _addressAt(nonce + 1);
        address leasesAt = _addressAt(nonce + 3);
        registry = ProviderRegistry(
            Built.make("ProviderRegistry", abi.encode(address(manager), leasesAt, stakingAt, address(this)))
        );
        address[4] memory slashers = [leasesAt, arbiter, address(0), address(0)];
        staking = StakingManager(
            Built.make("StakingManager", abi.encode(address(manager), spon, registry, clock, 7 days, slashers))
        );
    }

    /// @dev Escrow and the two books that move its money.
    function _deployBooks(uint256 nonce) private {
        address ordersAt = _addressAt(nonce + 4);
        escrow = Escrow(
            Built.make(
                "Escrow",
                abi.encode(
                    IEscrow.Wiring({
                        orderBook: ordersAt,
                        leaseBook: _addressAt(nonce + 3),
                        paymentTokens: address(tokens),
                        registry: address(registry),
                        foundation: foundation,
                        homeToken: _homeToken()
                    })
                )
            )
        );
        leases = LeaseBook(Built.make("LeaseBook", _leaseArguments(ordersAt)));
        orders = OrderBook(
            Built.make(
                "OrderBook",
                abi.encode(
                    IOrderBook.Wiring({
                        escrow: address(escrow),
                        leaseBook: address(leases),
                        paymentTokens: address(tokens),
                        registry: address(registry),
                        policies: address(policies),
                        randomness: address(randomness),
                        tasks: _addressAt(nonce + 7),
                        clock: address(clock),
                        fizz: fizzShares
                    })
                )
            )
        );
        assertEq(address(orders), ordersAt);
    }

    function _leaseArguments(address ordersAt) private view returns (bytes memory) {
        return abi.encode(_leaseWiring(ordersAt), FAULT_DELAY, _eraLength() / 24, blockMilliseconds, sequencerFeed);
    }

    function _leaseWiring(address ordersAt) private view returns (ILeaseBook.Wiring memory) {
        return ILeaseBook.Wiring({
            orderBook: ordersAt,
            escrow: address(escrow),
            paymentTokens: address(tokens),
            registry: address(registry),
            staking: address(staking),
            arbiter: arbiter,
            fizzShares: fizzShares,
            holdback: _holdback(),
            confirmWindow: CONFIRM_WINDOW,
            maxPause: MAX_PAUSE
        });
    }

    /// @dev Contracts for matching by a quorum, without operators.
    function _deployQuorum(uint256 nonce) private {
        address operatorStakingAt = _addressAt(nonce + 6);
        operators = OperatorRegistry(
            Built.make(
                "OperatorRegistry",
                abi.encode(
                    IOperatorRegistry.Wiring({
                        clock: address(clock),
                        staking: operatorStakingAt,
                        restaking: address(0),
                        responseEras: 2,
                        capacity: 64,
                        minWeight: 100e18
                    })
                )
            )
        );
        address tasksAt = _addressAt(nonce + 7);
        address[4] memory slashers = [tasksAt, address(0), address(0), address(0)];
        operatorStaking = StakingManager(
            Built.make("StakingManager", abi.encode(address(manager), spon, operators, clock, 7 days, slashers))
        );
        tasks = MatchTaskManager(
            Built.make(
                "MatchTaskManager",
                abi.encode(
                    IMatchTaskManager.Wiring({
                        orders: address(orders),
                        leases: address(leases),
                        operators: address(operators),
                        staking: address(operatorStaking),
                        escrow: address(escrow),
                        paymentTokens: address(tokens),
                        randomness: address(randomness),
                        challengeWindow: 1 hours
                    })
                )
            )
        );
        assertEq(address(tasks), tasksAt);
    }

    /// @dev Address of the contract that this one creates with the nonce.
    function _addressAt(uint256 nonce) private view returns (address) {
        return vm.computeCreateAddress(address(this), nonce);
    }

    /// @dev 20% commission, 2% payer's and receiver's fee, 25% rebate; 15 dollars per bracket step, 5 cents match fee.
    function _market() internal pure virtual returns (uint256) {
        return TermsWord.pack(TermsWord.Fields(2000, 200, 200, 2500, 1, 2, 1500, 5, 500, 500));
    }

    function _holdback() internal pure virtual returns (uint40) {
        return HOLDBACK;
    }

    function _eraLength() internal pure virtual returns (uint256) {
        return 1 days;
    }

    function _makeRandomness() internal virtual returns (IRandomness) {
        return IRandomness(Built.make("BlockHashRandomness", ""));
    }

    function _homeToken() internal pure virtual returns (uint256) {
        return DOLLAR;
    }

    // ---------------------------------------------------------------- providers

    function _hotKey(uint256 n) internal returns (address) {
        return makeAddr(string.concat("hot ", vm.toString(n)));
    }

    function _owner(uint256 n) internal returns (address) {
        return makeAddr(string.concat("owner ", vm.toString(n)));
    }

    /// @dev 16 CPU, 64 GiB, 1 TiB, 4 GPUs; takes both tokens; general purpose, NVMe, GPU tier 6, medium, SOC2.
    function _record(address hotKey) internal pure virtual returns (ProviderRecord memory) {
        return ProviderRecord({
            hotKey: hotKey,
            region: 0x0203, // area 2, zone 3
            attributes: 2 | (3 << 2) | (6 << 4) | (2 << 8) | (1 << 11),
            tokens: 3,
            offersOwn: true,
            offersFizz: false,
            capacity: ResourcesWord.pack(16_000, 65_536, 1_048_576, 4, 6, 3, 0, "a100"),
            pin: bytes32(uint256(1)),
            endpoint: "provider.test:8443"
        });
    }

    /// @dev A registered and staked provider, which may bid.
    function _provider(uint256 n) internal returns (uint256 provider) {
        return _providerWith(n, _record(_hotKey(n)), 1000e18);
    }

    function _providerWith(uint256 n, ProviderRecord memory record, uint256 stake) internal returns (uint256 provider) {
        address owner = _owner(n);
        vm.prank(owner);
        (, provider) = registry.propose(record);
        if (stake == 0) return provider;
        vm.prank(governor);
        spon.transfer(owner, stake);
        vm.startPrank(owner);
        spon.approve(address(staking), stake);
        staking.stake(provider, stake);
        vm.stopPrank();
    }

    /// @dev Replaces the registry of light nodes: bids may name any node.
    function _allowAnyFizz() internal {
        vm.etch(fizzShares, hex"00");
        vm.mockCall(fizzShares, abi.encodeWithSelector(IFizzRegistry.whyNot.selector), abi.encode(""));
    }

    // ---------------------------------------------------------------- orders

    function _terms() internal view returns (Terms memory) {
        return Terms({
            wallet: uint48(wallet),
            token: uint16(DOLLAR),
            duration: DURATION,
            maxRate: MAX_RATE,
            region: 0,
            requirements: 0,
            flags: OrderFlags.PROVIDER
        });
    }

    function _spec() internal pure returns (Spec memory) {
        return _specOf(CPU, MEMORY, STORAGE, 0, 0);
    }

    function _specOf(uint256 cpu, uint256 memoryMib, uint256 storageMib, uint256 gpus, uint256 gpuTier)
        internal
        pure
        returns (Spec memory)
    {
        return Spec({
            resources: ResourcesWord.pack(cpu, memoryMib, storageMib, gpus, gpuTier, 0, 1, bytes16(0)),
            manifestHash: keccak256("manifest"),
            providers: 0,
            groups: _group(1, cpu, memoryMib, storageMib, gpus)
        });
    }

    function _group(uint256 count, uint256 cpu, uint256 memoryMib, uint256 storageMib, uint256 gpus)
        internal
        pure
        returns (bytes memory)
    {
        return abi.encodePacked(
            uint16(count), uint24(cpu), uint24(memoryMib), uint24(storageMib), uint24(0), uint8(gpus), uint8(0)
        );
    }

    function _create() internal returns (uint256 order) {
        return _create(_terms(), _spec());
    }

    function _create(Terms memory terms, Spec memory spec) internal returns (uint256 order) {
        vm.prank(tenant);
        return orders.createOrder(terms, spec);
    }

    /// @dev These terms and the usual spec, with an allow list.
    function _allowing(uint256 providers, Terms memory terms) internal pure returns (Terms memory, Spec memory spec) {
        terms.flags |= OrderFlags.ALLOW_LIST;
        spec = _spec();
        spec.providers = providers;
        return (terms, spec);
    }

    function _createAllowing(uint256 providers) internal returns (uint256 order) {
        (Terms memory terms, Spec memory spec) = _allowing(providers, _terms());
        return _create(terms, spec);
    }

    function _accept(uint256 n, uint256 order, uint256 rate) internal {
        (Order0 word0,,) = orders.orderWords(order);
        address hot = _hotKey(n);
        vm.prank(hot);
        orders.accept(order, word0, uint80(rate), 0);
    }

    function _orderState(uint256 order) internal view returns (OrderState) {
        (Order0 w0,,) = orders.orderWords(order);
        return w0.state();
    }

    function _bid(uint256 n, uint256 order, uint256 rate) internal {
        address hot = _hotKey(n);
        vm.prank(hot);
        orders.placeBid(order, uint80(rate), 0);
    }

    /// @dev Mines `blocks` blocks, one per second.
    function _mine(uint256 blocks) internal {
        // Not block.number, which the optimiser treats as a constant.
        vm.roll(vm.getBlockNumber() + blocks);
        skip(blocks);
    }

    function _resolve(uint256 order) internal returns (uint256 provider) {
        _mine(4);
        vm.prank(keeper);
        return orders.resolve(order);
    }

    // ---------------------------------------------------------------- leases

    /// @dev A pending lease of provider 1 at RATE.
    function _pending() internal returns (uint256 lease) {
        if (registry.providerCount() == 0) _provider(1);
        lease = _create();
        _bid(1, lease, RATE);
        assertEq(_resolve(lease), 1);
    }

    /// @dev An active lease that starts now.
    function _active() internal returns (uint256 lease) {
        lease = _pending();
        _confirm(lease);
    }

    function _confirm(uint256 lease) internal {
        address hot = _hotKey(1);
        vm.prank(hot);
        leases.confirm(lease);
    }

    function _w0(uint256 lease) internal view returns (Lease0 w0) {
        (w0,) = leases.leaseWords(lease);
    }

    function _w1(uint256 lease) internal view returns (Lease1 w1) {
        (, w1) = leases.leaseWords(lease);
    }

    function _state(uint256 lease) internal view returns (LeaseState) {
        return _w1(lease).state();
    }

    function _reason(uint256 lease) internal view returns (CloseReason) {
        return _w1(lease).reason();
    }

    /// @dev Gross amount for `secs` seconds at `rate`, in units of the dollar token.
    function _gross(uint256 rate, uint256 secs) internal pure returns (uint256) {
        return rate * secs / 1e12;
    }

    /// @dev Gross amount plus the payer's fee of 2%.
    function _lock(uint256 rate, uint256 secs) internal pure returns (uint256) {
        return _gross(rate, secs) + _gross(rate, secs) * 200 / 10_000;
    }

    function _free() internal view returns (uint256) {
        return escrow.balanceOf(wallet, DOLLAR);
    }

    function _net(uint256 payee) internal view returns (uint256 net) {
        (net,) = escrow.ledgerOf(payee, DOLLAR);
    }

    function _fee(uint256 payee) internal view returns (uint256 fee) {
        (, fee) = escrow.ledgerOf(payee, DOLLAR);
    }
}
