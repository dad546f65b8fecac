// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Test} from "forge-std/Test.sol";

import {ITrafficPool} from "../../src/interfaces/ITrafficPool.sol";
import {Channel, ChannelKey, Fund, IUsageBook, SignedVoucher} from "../../src/interfaces/IUsageBook.sol";
import {DevDollar} from "../../src/token/DevDollar.sol";

/// @title  UsageHandler: random calls on one fund by its owner, its manager and its payees
/// @notice Payees are providers 1 and 2, and this contract.
contract UsageHandler is Test {
    uint256 private constant DOLLAR = 1;
    uint256 private constant SIGNER_KEY = 0x51;

    IUsageBook private immutable BOOK;
    ITrafficPool private immutable POOL;
    DevDollar private immutable ASSET;
    bytes32 private immutable FUND;
    address private immutable GOVERNOR;

    ChannelKey[] private _keys;
    SignedVoucher[] private _vouchers;

    uint256 public deposited;
    uint256 public withdrawn;
    /// What providers were owed at a notice, and did not get two days later.
    uint256 public lostByDelay;
    /// The highest total that was signed for a channel.
    mapping(bytes32 channel => uint256) public promised;
    mapping(uint256 day => uint256) public reservedByManager;

    constructor(IUsageBook book, ITrafficPool pool, DevDollar asset, bytes32 fund, address governor) {
        (BOOK, POOL, ASSET, FUND, GOVERNOR) = (book, pool, asset, fund, governor);
        asset.approve(address(book), type(uint256).max);
    }

    function deposit(uint24 amount) external {
        ASSET.mint(address(this), amount);
        BOOK.deposit(FUND, amount);
        deposited += amount;
    }

    function withdraw(uint256 amount) external {
        Fund memory f = BOOK.fundOf(FUND);
        amount = bound(amount, 0, f.free / 2);
        vm.prank(f.owner);
        BOOK.withdraw(FUND, DOLLAR, amount, f.owner);
        withdrawn += amount;
    }

    function open(uint8 payee, uint96 limit, bool byManager) external {
        address caller;
        (caller, limit) = _reserver(limit, byManager);
        if (limit == 0) return;
        ChannelKey memory key = ChannelKey(FUND, payee % 3 == 0 ? uint160(address(this)) : payee % 3, 0);
        key.salt = uint96(_keys.length);
        _keys.push(key);
        vm.prank(caller);
        BOOK.open(key, vm.addr(SIGNER_KEY), limit);
    }

    function raise(uint256 which, uint96 more, bool byManager) external {
        if (_keys.length == 0) return;
        Channel memory c = BOOK.channelOf(_keys[which % _keys.length]);
        if (c.closed || c.closesAt != 0) return;
        address caller;
        (caller, more) = _reserver(more, byManager);
        vm.prank(caller);
        BOOK.raise(c.key, uint96(c.limit) + more);
    }

    /// Also vouchers over the limit, and with more traffic than their total.
    function pay(uint256 which, uint96 total, uint96 traffic) public {
        if (_keys.length == 0) return;
        Channel memory c = BOOK.channelOf(_keys[which % _keys.length]);
        (total, traffic) = (uint96(bound(total, 0, c.limit * 5 / 4)), uint96(bound(traffic, 0, c.limit)));
        bytes32 channel = keccak256(abi.encode(c.key));
        (uint8 v, bytes32 r, bytes32 s) = vm.sign(SIGNER_KEY, BOOK.voucherHash(channel, total, traffic));
        _vouchers.push(SignedVoucher(c.key, total, traffic, abi.encodePacked(r, s, v)));
        if (total > promised[channel]) promised[channel] = total;
        replay(_vouchers.length - 1);
    }

    /// Redeems a voucher twice in one call.
    function replay(uint256 which) public {
        if (_vouchers.length == 0) return;
        SignedVoucher[] memory twice = new SignedVoucher[](2);
        twice[0] = twice[1] = _vouchers[which % _vouchers.length];
        BOOK.redeem(twice);
    }

    function end(uint256 which) public {
        if (_keys.length == 0) return;
        Channel memory c = BOOK.channelOf(_keys[which % _keys.length]);
        if (c.key.payee == uint160(address(this))) return BOOK.close(c.key);
        vm.prank(BOOK.fundOf(FUND).owner);
        if (c.closesAt != 0 && c.closesAt <= vm.getBlockTimestamp()) BOOK.close(c.key);
        else BOOK.giveNotice(c.key);
    }

    /// The owner gives notice to a provider. The chain halts for a day, the provider needs another day to redeem its
    /// voucher, and the owner tries to be first.
    function redeemLate(uint256 which, uint96 total) external {
        if (_keys.length == 0) return;
        Channel memory c = BOOK.channelOf(_keys[which % _keys.length]);
        if (c.closed || c.closesAt != 0 || c.key.payee == uint160(address(this))) return;
        total = uint96(bound(total, c.paid, c.limit));
        end(which);
        skip(2 days);
        end(which);
        pay(which, total, 0);
        lostByDelay += total - BOOK.channelOf(c.key).paid;
    }

    /// Closes a cycle with those providers that the bits name.
    function cycle(uint8 entrants, bool claims) external {
        for (uint256 provider = 1; provider <= 2; ++provider) {
            (, uint256 credit, uint256 unclaimed) = POOL.standingOf(DOLLAR, provider);
            if (credit != 0 && entrants & provider != 0) POOL.enter(DOLLAR, provider);
            if (claims && unclaimed != 0) POOL.claim(DOLLAR, provider);
        }
        skip(10 minutes);
        if (POOL.boardOf(DOLLAR).length != 0) POOL.closeCycle(DOLLAR);
    }

    function setShare(uint16 share) external {
        vm.prank(GOVERNOR);
        BOOK.setPoolShare(share % 9951);
    }

    /// No block comes meanwhile, for up to 42 hours.
    function pass(uint8 time) external {
        skip(uint256(time) * 10 minutes);
    }

    /// @dev Cuts the amount to what the caller may reserve, by the book's own account of it.
    function _reserver(uint96 wanted, bool byManager) private returns (address caller, uint96 amount) {
        Fund memory f = BOOK.fundOf(FUND);
        uint256 most = f.free / 4;
        if (!byManager) return (f.owner, uint96(bound(wanted, 0, most)));
        uint256 left = f.settings.dailyLimit - f.reservedToday;
        amount = uint96(bound(wanted, 0, left < most ? left : most));
        reservedByManager[vm.getBlockTimestamp() / 1 days] += amount;
        return (f.settings.manager, amount);
    }
}
