// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Quote} from "../../src/interfaces/ILeaseBook.sol";
import {ISpendingKey, ISpendingKeys, KeyLimits} from "../../src/interfaces/ISpendingKeys.sol";
import {CloseReason, Spec, Terms} from "../../src/lib/Types.sol";
import {Built} from "../Built.sol";
import {KeysBase} from "./KeysBase.sol";

/// @title  SpendingKey: what counts against the daily limit, and for how long
contract KeySpendingTest is KeysBase {
    function test_anOrderCountsWithAllFees() public {
        _orderBy(signer);
        assertEq(_used(), _reserve());
        assertEq(_used(), FUNDS - _free());
    }

    function test_anOrderAboveTheLimitIsRefused() public {
        _orderBy(signer);
        _orderBy(signer);
        uint256 left = LIMIT - 2 * _reserve();
        vm.expectRevert(abi.encodeWithSelector(ISpendingKey.SpendingKey_OverLimit.selector, _reserve(), left));
        _orderBy(signer);
    }

    function test_aLowerLimitCountsAtOnce() public {
        _orderBy(signer);
        _setLimits(_limits(1));
        vm.expectRevert(abi.encodeWithSelector(ISpendingKey.SpendingKey_OverLimit.selector, _reserve(), 0));
        _orderBy(signer);
    }

    function testFuzz_anAmountCountsFor24To25Hours(uint256 secondsIntoTheHour) public {
        skip(secondsIntoTheHour % 1 hours);
        _orderBy(signer);
        skip(24 hours);
        assertEq(_used(), _reserve());
        skip(1 hours);
        assertEq(_used(), 0);
    }

    function test_oldAmountsLeaveWhileNewerOnesStay() public {
        _orderBy(signer);
        skip(10 hours);
        _orderBy(signer);
        skip(15 hours);
        assertEq(_used(), _reserve());
        _orderBy(signer);
        assertEq(_used(), 2 * _reserve());
        skip(300 days);
        _orderBy(signer);
        assertEq(_used(), _reserve());
    }

    function test_aRateAboveTheKeysIsRefused() public {
        uint256 lease = _signersLease();
        _setLimits(KeyLimits(LIMIT, RATE - 1, expiresAt));
        (Quote memory quote, bytes memory signature) = _signedQuote(lease, RATE);
        vm.expectPartialRevert(ISpendingKey.SpendingKey_RateTooHigh.selector);
        _orderBy(signer);
        vm.startPrank(signer);
        vm.expectPartialRevert(ISpendingKey.SpendingKey_RateTooHigh.selector);
        key.extend(lease, 60);
        vm.expectPartialRevert(ISpendingKey.SpendingKey_RateTooHigh.selector);
        key.update(quote, _spec(), signature);
    }

    function test_theOwnerHasNoLimit() public {
        _setLimits(KeyLimits(0, 0, 0));
        uint256 lease = _matched(_orderBy(tenant));
        _confirm(lease);
        vm.prank(tenant);
        key.extend(lease, 1 days);
        _updateBy(tenant, lease, MAX_RATE);
        assertEq(_used(), 0);
    }

    function test_aCancelledOrderCountsNoMore() public {
        uint256 order = _orderBy(signer);
        vm.prank(signer);
        key.cancel(order);
        assertEq(_used(), 0);
    }

    function test_theForfeitOfACancelledOrderCounts() public {
        uint256 order = _orderBy(signer);
        _bid(1, order, RATE);
        vm.prank(signer);
        key.cancel(order);
        assertEq(_used(), FORFEIT);
        assertEq(_used(), FUNDS - _free());
    }

    function test_theForfeitOfAVoidOrderCounts() public {
        uint256 order = _orderBy(signer);
        _bid(1, order, RATE);
        vm.roll(vm.getBlockNumber() + 9000);
        assertEq(_resolve(order), 0);
        assertEq(_used(), FORFEIT);
        _orderBy(signer);
        assertEq(_used(), FUNDS - _free());
    }

    function test_aKeyOnAMarketWithoutForfeitsAsksForNone() public {
        vm.mockCallRevert(address(orders), abi.encodeWithSelector(orders.forfeitOf.selector), "");
        keys = ISpendingKeys(Built.make("SpendingKeys", abi.encode(escrow, orders, leases, access, ratings)));
        _createKey();
        uint256 order = _orderBy(signer);
        _bid(1, order, RATE);
        vm.prank(signer);
        key.cancel(order);
        assertEq(_used(), 0);
    }

    function test_anAcceptedOrderCountsWithoutTheMatchFee() public {
        (Terms memory terms, Spec memory spec) = _allowing(1, _hourTerms());
        vm.prank(signer);
        uint256 lease = key.createOrder(terms, spec);
        _accept(1, lease, RATE);
        assertEq(_used(), _lock(RATE, 1 hours));
        skip(600);
        vm.prank(signer);
        key.close(lease);
        assertEq(_used(), _lock(RATE, 600));
        assertEq(_used(), FUNDS - _free());
    }

    function test_anOrderWithoutBidsCountsNoMore() public {
        _resolve(_orderBy(signer));
        assertEq(_used(), 0);
        _orderBy(signer);
        assertEq(_used(), _reserve());
    }

    /// Until then a quorum's match can be amended to a dearer bid.
    function test_aCheapMatchCountsFromTheConfirmationOn() public {
        uint256 lease = _matched(_orderBy(signer));
        assertEq(_used(), _reserve());
        _confirm(lease);
        assertEq(_used(), _lock(RATE, 1 hours) + MATCH_FEE);
        _orderBy(signer);
        assertEq(_used(), FUNDS - _free());
    }

    function test_aMatchOfYesterdayFreesNothingOfToday() public {
        _signersLease();
        skip(25 hours);
        assertEq(_used(), 0);
        _orderBy(signer);
        assertEq(_used(), _reserve());
    }

    function test_aCallLooksAtEightMatches() public {
        _setLimits(_limits(uint128(FUNDS)));
        uint256 first = _orderBy(signer);
        for (uint256 i = 1; i < 10; ++i) {
            _orderBy(signer);
        }
        for (uint256 i; i < 10; ++i) {
            _resolve(first + i);
        }
        assertEq(_used(), 2 * _reserve());
        _orderBy(signer);
        assertEq(_used(), _reserve());
    }

    function test_anExtensionCounts() public {
        uint256 lease = _signersLease();
        vm.startPrank(signer);
        key.extend(lease, 2 hours);
        assertEq(_used(), FUNDS - _free());
        vm.expectPartialRevert(ISpendingKey.SpendingKey_OverLimit.selector);
        key.extend(lease, 1 hours);
    }

    function test_anUpdateCountsWhatItLocksOrFrees() public {
        uint256 lease = _signersLease();
        _updateBy(signer, lease, MAX_RATE);
        assertEq(_used(), _reserve());
        _updateBy(signer, lease, RATE / 2);
        assertEq(_used(), FUNDS - _free());
    }

    function test_aCloseLeavesWhatWasSpent() public {
        uint256 lease = _signersLease();
        skip(600);
        vm.prank(signer);
        key.close(lease);
        assertEq(_used(), _lock(RATE, 600) + MATCH_FEE);
    }

    function test_aCloseBeforeTheConfirmationLeavesTheMatchFee() public {
        uint256 lease = _matched(_orderBy(signer));
        vm.prank(tenant);
        key.close(lease);
        assertEq(_used(), MATCH_FEE);
    }

    function test_aCloseByTheProviderLeavesWhatWasSpent() public {
        uint256 lease = _signersLease();
        skip(FAULT_DELAY);
        _drop(lease);
        uint256 spent = FUNDS - _free();
        assertApproxEqAbs(_used(), spent, 2);

        // The second of these orders needs that room, and the close frees it only once.
        _setLimits(_limits(uint128(_used() + 2 * _reserve())));
        _orderBy(signer);
        _orderBy(signer);
        assertApproxEqAbs(_used(), spent + 2 * _reserve(), 2);
        vm.expectRevert(abi.encodeWithSelector(ISpendingKey.SpendingKey_OverLimit.selector, _reserve(), 0));
        _orderBy(signer);
    }

    function test_aMissedConfirmationLeavesTheMatchFee() public {
        uint256 lease = _matched(_orderBy(signer));
        _mine(CONFIRM_WINDOW + 1);
        leases.expire(lease);
        assertEq(_used(), MATCH_FEE);
    }

    function test_aCloseByTheProviderIsNoticedForTheLastSixteenLeases() public {
        uint256 lease = _signersLease();
        skip(FAULT_DELAY);
        _drop(lease);
        uint256 spent = _used();
        for (uint256 i; i < 16; ++i) {
            assertEq(_used(), spent);
            uint256 order = _orderBy(signer);
            vm.prank(signer);
            key.cancel(order);
        }
        assertEq(_used(), _lock(RATE, 1 hours) + MATCH_FEE);
    }

    /// Otherwise a thief could close the owner's long leases, and spend their money beyond the limit.
    function test_closingWhatWasNotCountedFreesNoLimit() public {
        uint256 lease = _matched(_orderBy(tenant));
        _confirm(lease);
        _orderBy(signer);
        vm.prank(signer);
        key.close(lease);
        assertEq(_used(), _reserve());
    }

    function test_aCloseFreesOnlyItsLatestHour() public {
        uint256 lease = _signersLease();
        vm.prank(signer);
        key.extend(lease, 2 hours);
        uint256 firstHour = _used();
        skip(1 hours);
        vm.startPrank(signer);
        key.extend(lease, 60);
        key.close(lease);
        assertEq(_used(), firstHour);
    }

    function _drop(uint256 lease) private {
        address hotKey = _hotKey(1);
        vm.prank(hotKey);
        leases.closeByProvider(lease, CloseReason.CrashLoop);
    }
}
