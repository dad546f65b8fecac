// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {ILeaseBook, Quote} from "../../src/interfaces/ILeaseBook.sol";
import {IRatings} from "../../src/interfaces/IRatings.sol";
import {Lease1, LeaseWord} from "../../src/lib/LeaseWord.sol";
import {CloseReason, Profile} from "../../src/lib/Types.sol";
import {MarksBase} from "./MarksBase.sol";

/// @title  FalseEndsTest: who can mark which end, what a mark weighs, and how long it counts
contract FalseEndsTest is MarksBase {
    function test_mark_ofADroppedJobIsPublicAndMovesNoMoney() public {
        _payFor(10_000);
        assertEq(_fee(PROVIDERS), 24e6);
        uint256 lease = _dropped(1);
        bytes memory before = _moneyAndProfile();
        vm.expectEmit(address(ratings));
        emit IRatings.FalseEndMarked(lease, 1, tenant, 1200, (vm.getBlockTimestamp() / 30 days + 2) * 30 days);
        _markEnd(lease);
        _assertMarks(1, 1, 1200);
        assertEq(ratings.markedProviders(0)[0], 1);
        assertEq(_moneyAndProfile(), before);
    }

    function test_mark_ofALeaseThatBlamesTheTenant() public {
        uint256 lease = _running(1, RATE);
        _expectRefusal(lease, IRatings.Ratings_NotMarkable.selector);
        skip(FAULT_DELAY);
        vm.prank(_hotKey(1));
        leases.closeByProvider(lease, CloseReason.CrashLoop);
        _markEnd(lease);
        _assertMarks(1, 1, 0);
    }

    function test_mark_isNotAvoidedByPayingThePenalty() public {
        uint256 lease = _running(1, RATE);
        vm.warp(_w1(lease).end() - 1);
        vm.prank(_hotKey(1));
        leases.closeByProvider(lease, CloseReason.ProviderClosed);
        _markEnd(lease);
        _assertMarks(1, 1, 0);
    }

    function test_mark_isNotAvoidedByAPauseFromTheStart() public {
        uint256 lease = _running(1, RATE);
        vm.prank(_hotKey(1));
        leases.pause(lease, vm.getBlockTimestamp());
        skip(1 hours);
        vm.prank(tenant);
        leases.close(lease);
        _markEnd(lease);
        _assertMarks(1, 1, 0);
    }

    function test_mark_needsALeaseThatWasConfirmed() public {
        uint256 lease = _pending();
        vm.prank(tenant);
        leases.close(lease);
        assertTrue(leases.isClosedUnconfirmed(lease));
        _expectRefusal(lease, IRatings.Ratings_NotMarkable.selector);
    }

    function test_mark_needsOwnLeases() public {
        _payFor(100);
        uint256 lease = _dropped(1);
        _expectRefusal(lease + 1, IRatings.Ratings_NotTenant.selector);
        vm.expectRevert(abi.encodeWithSelector(IRatings.Ratings_NotTenant.selector, lease, address(this)));
        ratings.markFalseEnd(lease, new uint256[](0));

        tenant = stranger;
        wallet = escrow.createWallet(stranger);
        _mockEnd(9, CloseReason.Completed);
        vm.expectRevert(abi.encodeWithSelector(IRatings.Ratings_NotTenant.selector, paidLeases[0], stranger));
        _markEnd(9);
    }

    function test_mark_countsOnceForEachOwnerAndLease() public {
        uint256 first = _dropped(1);
        uint256 second = _dropped(1);
        _markEnd(first);
        _expectRefusal(second, IRatings.Ratings_RecentMark.selector);
        _handWalletTo(stranger);
        _expectRefusal(first, IRatings.Ratings_AlreadyMarked.selector);
        _markEnd(second);
        _assertMarks(1, 2, 0);
        assertEq(ratings.markedProviders(0).length, 1);
    }

    function test_marks_togetherWeighNoMoreThanTheFeesPaid() public {
        _payFor(10_000);
        paidLeases.push(paidLeases[0]);
        _markEnd(_dropped(1));
        _markEnd(_dropped(2));
        assertEq(ratings.unusedFeesOf(tenant), 600);
        // Neither a new owner nor a new price counts the same fees again.
        _handWalletTo(stranger);
        vm.prank(governor);
        tokens.setPrice(DOLLAR, 2e8);
        _markEnd(_dropped(3));
        _assertMarks(1, 1, 1200);
        _assertMarks(2, 1, 600);
        _assertMarks(3, 1, 0);
    }

    function test_fees_countOnceSettledAndAtTheRateOfTheirTime() public {
        uint256 lease = _running(1, MAX_RATE);
        paidLeases.push(lease);
        skip(10_000);
        assertEq(ratings.uncountedFeesOf(lease), 0);
        _doubleRate(lease);
        assertEq(ratings.uncountedFeesOf(lease), 2400);
        uint256 updatedAt = vm.getBlockTimestamp();
        _markEnd(_dropped(2));
        vm.warp(updatedAt + 1000 + HOLDBACK);
        leases.settle(lease);
        assertEq(ratings.uncountedFeesOf(lease), 480);
        assertEq(_fee(1), 28.8e6);
    }

    /// forge-config: default.fuzz.runs = 16
    function testFuzz_mark_expiresAfter30To60Days(uint24 delay) public {
        _payFor(10_000);
        uint256 first = _dropped(1);
        uint256 second = _dropped(1);
        skip(delay);
        _markEnd(first);
        uint256 until = ratings.markedUntil(tenant, 1);
        assertGt(until, vm.getBlockTimestamp() + 30 days);
        assertLe(until, vm.getBlockTimestamp() + 60 days);
        vm.warp(until - 1);
        _assertMarks(1, 1, 1200);
        _expectRefusal(second, IRatings.Ratings_RecentMark.selector);
        vm.warp(until);
        _assertMarks(1, 0, 0);
        assertEq(ratings.markedProviders(0).length, 0);
        _markEnd(second);
        _assertMarks(1, 1, 600);
    }

    function test_markedProviders_comeInPagesOverBothPeriods() public {
        for (uint256 provider = 1; provider <= 514; ++provider) {
            if (provider == 300) skip(30 days);
            _mockEnd(provider, CloseReason.Completed);
            _markEnd(provider);
        }
        uint32[] memory page = ratings.markedProviders(0);
        assertEq(page.length, 512);
        for (uint256 i; i < page.length; ++i) {
            assertEq(page[i], i + 1);
        }
        assertEq(ratings.markedProviders(512)[1], 514);
        assertEq(ratings.markedProviders(600).length, 0);
    }

    /// @dev A closed lease of the tenant, at the provider with the lease's number.
    function _mockEnd(uint256 lease, CloseReason reason) private {
        uint256 w0 = LeaseWord.packParties(wallet, DOLLAR, lease, 0);
        Lease1 w1 = Lease1.wrap(0).toClosed(1, reason);
        vm.mockCall(address(leases), abi.encodeCall(ILeaseBook.leaseWords, (lease)), abi.encode(w0, w1));
    }

    function _doubleRate(uint256 lease) private {
        uint40 expiry = uint40(vm.getBlockTimestamp());
        Quote memory quote = Quote(lease, 0, MAX_RATE, keccak256(abi.encode(_spec())), 2 * MAX_RATE, expiry);
        bytes memory signature = _signedByProvider(leases.quoteHash(quote));
        vm.prank(tenant);
        leases.update(quote, _spec(), signature);
    }

    function _signedByProvider(bytes32 digest) private returns (bytes memory) {
        (, uint256 key) = makeAddrAndKey("hot 1");
        (uint8 v, bytes32 r, bytes32 s) = vm.sign(key, digest);
        return abi.encodePacked(r, s, v);
    }

    function _moneyAndProfile() private view returns (bytes memory) {
        return abi.encode(_free(), _net(1), staking.slashableOf(1), Profile.unwrap(registry.profile(1)));
    }

    function _expectRefusal(uint256 lease, bytes4 reason) private {
        vm.expectPartialRevert(reason);
        _markEnd(lease);
    }

    function _assertMarks(uint256 provider, uint256 expectedOwners, uint256 expectedCents) private view {
        (uint256 owners, uint256 weightCents) = ratings.falseEndsOf(provider);
        assertEq(owners, expectedOwners, "owners");
        assertEq(weightCents, expectedCents, "weight");
    }
}
