// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {ILeaseAccess} from "../../src/interfaces/ILeaseAccess.sol";
import {Quote} from "../../src/interfaces/ILeaseBook.sol";
import {IRatings} from "../../src/interfaces/IRatings.sol";
import {ISpendingKey, ISpendingKeys, KeyLimits} from "../../src/interfaces/ISpendingKeys.sol";
import {Terms} from "../../src/lib/Types.sol";
import {Built} from "../Built.sol";
import {MarketBase} from "../market/MarketBase.sol";

/// @title  KeysBase: the market with a funded spending key of the tenant, whose orders last an hour
abstract contract KeysBase is MarketBase {
    /// Enough for the reserves of two orders, and not for three.
    uint128 internal constant LIMIT = 100e6;
    uint256 internal constant FUNDS = 10_000e6;

    address internal signer = makeAddr("signer");
    ILeaseAccess internal access;
    IRatings internal ratings;
    ISpendingKeys internal keys;
    ISpendingKey internal key;
    uint40 internal expiresAt;

    function setUp() public virtual override {
        super.setUp();
        access = ILeaseAccess(Built.make("LeaseAccess", abi.encode(escrow)));
        ratings = IRatings(Built.make("Ratings", abi.encode(escrow, leases, tokens, registry, 1 hours, 100)));
        keys = ISpendingKeys(Built.make("SpendingKeys", abi.encode(escrow, orders, leases, access, ratings)));
        expiresAt = uint40(vm.getBlockTimestamp() + 365 days);
        _createKey();
        _provider(1);
    }

    function _createKey() internal {
        vm.startPrank(tenant);
        (address created, uint256 keyWallet) = keys.create("ci", uint16(DOLLAR), signer, _limits(LIMIT));
        escrow.deposit(keyWallet, DOLLAR, FUNDS);
        vm.stopPrank();
        key = ISpendingKey(created);
        wallet = keyWallet;
    }

    function _limits(uint128 dailyLimit) internal view returns (KeyLimits memory) {
        return KeyLimits({dailyLimit: dailyLimit, maxRate: MAX_RATE, expiresAt: expiresAt});
    }

    function _setLimits(KeyLimits memory limits) internal {
        vm.prank(tenant);
        key.setLimits(limits);
    }

    function _hourTerms() internal view returns (Terms memory terms) {
        terms = _terms();
        terms.duration = 1 hours;
    }

    function _orderBy(address caller) internal returns (uint256 order) {
        vm.prank(caller);
        return key.createOrder(_hourTerms(), _spec());
    }

    function _matched(uint256 order) internal returns (uint256 lease) {
        _bid(1, order, RATE);
        _resolve(order);
        return order;
    }

    /// @dev An active lease of the signer that starts now.
    function _signersLease() internal returns (uint256 lease) {
        lease = _matched(_orderBy(signer));
        _confirm(lease);
    }

    function _used() internal view returns (uint256) {
        return key.info().used;
    }

    function _reserve() internal pure returns (uint256) {
        return _lock(MAX_RATE, 1 hours) + MATCH_FEE;
    }

    /// @dev A quote of provider 1 for the same resources at another rate.
    function _signedQuote(uint256 lease, uint256 rate) internal returns (Quote memory quote, bytes memory signature) {
        quote.lease = lease;
        quote.version = uint16(_w0(lease).version());
        quote.oldRate = uint80(_w1(lease).rate());
        quote.specHash = keccak256(abi.encode(_spec()));
        quote.rate = uint80(rate);
        quote.expiry = uint40(vm.getBlockTimestamp() + 300);
        (, uint256 hotKey) = makeAddrAndKey("hot 1");
        (uint8 v, bytes32 r, bytes32 s) = vm.sign(hotKey, leases.quoteHash(quote));
        signature = abi.encodePacked(r, s, v);
    }

    function _updateBy(address caller, uint256 lease, uint256 rate) internal {
        (Quote memory quote, bytes memory signature) = _signedQuote(lease, rate);
        vm.prank(caller);
        key.update(quote, _spec(), signature);
    }
}
