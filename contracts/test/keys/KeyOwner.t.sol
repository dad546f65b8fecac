// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Quote} from "../../src/interfaces/ILeaseBook.sol";
import {ISpendingKey} from "../../src/interfaces/ISpendingKeys.sol";
import {KeysBase} from "./KeysBase.sol";

/// @title  SpendingKey: a signer decides neither what its owner pays, nor whom its owner has marked
contract KeyOwnerTest is KeysBase {
    uint256 private lease;

    function setUp() public override {
        super.setUp();
        lease = _signersLease();
    }

    function test_anOwnerExtendsOnlyAtTheRateThatItNames() public {
        _updateBy(signer, lease, RATE + 1);
        vm.startPrank(tenant);
        vm.expectRevert(abi.encodeWithSelector(ISpendingKey.SpendingKey_AboveNamedRate.selector, lease, RATE + 1, RATE));
        key.extendCapped(lease, 1 days, RATE);
        uint256 end = _w1(lease).end();
        key.extendCapped(lease, 1 days, RATE + 1);
        assertEq(_w1(lease).end(), end + 1 days);
    }

    function test_theAcceptedRateIsTheOneBeforeTheSignersFirstRaise() public {
        _updateBy(signer, lease, RATE - 1);
        _updateBy(tenant, lease, RATE);
        assertEq(key.acceptedRateOf(lease), 0, "a lower rate, and the owner's own raise");
        _updateBy(signer, lease, MAX_RATE - 1);
        _updateBy(signer, lease, MAX_RATE);
        _updateBy(tenant, lease, MAX_RATE - 2);
        vm.prank(signer);
        key.extendCapped(lease, 60, MAX_RATE);
        assertEq(key.acceptedRateOf(lease), RATE);

        vm.prank(tenant);
        key.extendCapped(lease, 60, MAX_RATE);
        assertEq(key.acceptedRateOf(lease), 0);
    }

    function test_anOwnersUpdateLocksOnlyTheAmountThatItNames() public {
        (Quote memory quote, bytes memory signature) = _signedQuote(lease, MAX_RATE);
        uint256 seen = _lock(MAX_RATE, 1 hours) - _lock(RATE, 1 hours);
        uint256 beforeTheExtension = vm.snapshotState();
        vm.prank(signer);
        key.extend(lease, 60);
        vm.prank(tenant);
        vm.expectPartialRevert(ISpendingKey.SpendingKey_AboveNamedAmount.selector);
        key.updateCapped(quote, _spec(), signature, seen);

        vm.revertToState(beforeTheExtension);
        vm.prank(tenant);
        key.updateCapped(quote, _spec(), signature, seen);
        assertEq(_w1(lease).rate(), MAX_RATE);
    }

    function test_cappedCallsAreLimitedLikeTheOthers() public {
        (Quote memory quote, bytes memory signature) = _signedQuote(lease, MAX_RATE);
        _setLimits(_limits(uint128(_used())));
        vm.startPrank(signer);
        vm.expectPartialRevert(ISpendingKey.SpendingKey_OverLimit.selector);
        key.extendCapped(lease, 60, RATE);
        vm.expectPartialRevert(ISpendingKey.SpendingKey_OverLimit.selector);
        key.updateCapped(quote, _spec(), signature, FUNDS);
        vm.startPrank(stranger);
        vm.expectPartialRevert(ISpendingKey.SpendingKey_NotSigner.selector);
        key.extendCapped(lease, 60, RATE);
        vm.expectPartialRevert(ISpendingKey.SpendingKey_NotSigner.selector);
        key.updateCapped(quote, _spec(), signature, FUNDS);
    }

    function test_aKeyRemembersWhoHasMarked() public {
        uint256 second = _signersLease();
        vm.startPrank(signer);
        key.close(lease);
        key.close(second);
        key.markFalseEnd(lease, new uint256[](0));
        assertEq(key.markerOf(1), signer);

        skip(60 days);
        vm.startPrank(tenant);
        key.markFalseEnd(second, new uint256[](0));
        assertEq(key.markerOf(1), tenant);
    }
}
