// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {ITrafficPool} from "../../src/interfaces/ITrafficPool.sol";
import {ChannelKey, FundSettings, IUsageBook, SignedVoucher} from "../../src/interfaces/IUsageBook.sol";
import {Built} from "../Built.sol";
import {MarketBase} from "../market/MarketBase.sol";

/// @title  UsageBase: a fund of 1,000 dollars with a manager who may reserve 100 a day, and two providers
abstract contract UsageBase is MarketBase {
    uint256 internal constant OWNER_KEY = 0xa11ce;
    uint256 internal constant MANAGER_KEY = 0xb0b;
    uint96 internal constant DAILY = 100e6;

    address internal payer = vm.addr(OWNER_KEY);
    address internal indexer = vm.addr(MANAGER_KEY);
    address internal standby = makeAddr("standby");

    IUsageBook internal book;
    ITrafficPool internal pool;
    bytes32 internal fund;
    uint96 private _salt;

    function setUp() public virtual override {
        super.setUp();
        address bookAt = vm.computeCreateAddress(address(this), vm.getNonce(address(this)) + 1);
        pool = ITrafficPool(Built.make("TrafficPool", abi.encode(manager, escrow, bookAt)));
        book = IUsageBook(Built.make("UsageBook", abi.encode(manager, escrow, registry, pool)));
        _provider(1);
        _provider(2);
        fund = _newFund("salt", 1000e6);
    }

    function _newFund(bytes32 salt, uint256 amount) internal returns (bytes32 id) {
        vm.prank(payer);
        id = book.create(DOLLAR, salt, FundSettings(indexer, standby, DAILY));
        _fill(id, amount);
    }

    function _fill(bytes32 id, uint256 amount) internal {
        dollar.mint(address(this), amount);
        dollar.approve(address(book), amount);
        book.deposit(id, amount);
    }

    /// @dev By the owner, with the manager as signer.
    function _open(uint160 payee, uint96 limit) internal returns (ChannelKey memory key) {
        key = ChannelKey(fund, payee, ++_salt);
        vm.prank(payer);
        book.open(key, indexer, limit);
    }

    function _signed(uint256 signer, ChannelKey memory key, uint96 total, uint96 traffic)
        internal
        view
        returns (SignedVoucher[] memory one)
    {
        (uint8 v, bytes32 r, bytes32 s) = vm.sign(signer, book.voucherHash(_id(key), total, traffic));
        one = new SignedVoucher[](1);
        one[0] = SignedVoucher(key, total, traffic, abi.encodePacked(r, s, v));
    }

    function _pay(ChannelKey memory key, uint96 total, uint96 traffic) internal {
        book.redeem(_signed(MANAGER_KEY, key, total, traffic));
    }

    function _id(ChannelKey memory key) internal pure returns (bytes32) {
        return keccak256(abi.encode(key));
    }

    function _setShare(uint256 share) internal {
        vm.prank(governor);
        book.setPoolShare(uint16(share));
    }
}
