// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IArbiter} from "../../src/interfaces/IArbiter.sol";
import {ILeaseBook} from "../../src/interfaces/ILeaseBook.sol";
import {ProfileWord} from "../../src/lib/ProfileWord.sol";
import {TermsWord} from "../../src/lib/TermsWord.sol";
import {CloseReason, Profile, ProfileFlags, Terms} from "../../src/lib/Types.sol";
import {MarketBase} from "./MarketBase.sol";

/// @title  LeaseBook: which party is at fault when a lease ends, and the penalty (SP-20)
contract LeaseFaultTest is MarketBase {
    using ProfileWord for Profile;

    uint256 private constant SUPPLY = 10_000_000e18;

    /// The tenant has time to send its manifest. A provider that bids next to nothing, only to block orders, is
    /// penalised for each lease that it blames on the tenant.
    function test_tenantsFault_isPenalisedIfTheLeaseEarnedNothing() public {
        _provider(1);
        uint256 lease = _create();
        _bid(1, lease, 1);
        _resolve(lease);
        _confirm(lease);
        uint256 from = vm.getBlockTimestamp() + FAULT_DELAY;
        skip(FAULT_DELAY - 1);
        vm.expectRevert(abi.encodeWithSelector(ILeaseBook.LeaseBook_FaultTooEarly.selector, lease, from));
        _closeByProvider(lease, CloseReason.ManifestMissing);
        skip(1);
        _closeByProvider(lease, CloseReason.ManifestMissing);
        assertTrue(_reason(lease) == CloseReason.ManifestMissing);
        assertEq(_slashed(), 5e18);
        assertEq(registry.profile(1).slashes(), 1);
    }

    function test_tenantsFault_isNotPenalisedIfTheLeaseEarned() public {
        uint256 lease = _active();
        skip(FAULT_DELAY);
        _closeByProvider(lease, CloseReason.ImageUnavailable);
        assertEq(_slashed(), 0);
    }

    /// Paused from its first second on, so it earned nothing either.
    function test_tenantsFault_isPenalisedIfTheLeaseWasAlwaysPaused() public {
        uint256 lease = _active();
        uint256 start = vm.getBlockTimestamp();
        skip(FAULT_DELAY);
        address hot = _hotKey(1);
        vm.prank(hot);
        leases.pause(lease, start);
        _closeByProvider(lease, CloseReason.CrashLoop);
        assertEq(_slashed(), 5e18);
    }

    function test_aPauseWithoutEndIsAFailedCompletion() public {
        uint256 lease = _longLease();
        address hot = _hotKey(1);
        uint256 now_ = vm.getBlockTimestamp();
        vm.prank(hot);
        leases.pause(lease, now_);
        skip(MAX_PAUSE + 1);
        leases.expire(lease);
        assertTrue(_reason(lease) == CloseReason.ProviderLost);
        assertEq(_slashed(), 5e18);
    }

    function test_thePenaltyIsThatOfTheLeasesStart() public {
        uint256 lease = _active();
        vm.prank(governor);
        tokens.setTerms(TermsWord.pack(TermsWord.Fields(2000, 200, 200, 2500, 1, 2, 1500, 5, 500, 900_000)));
        skip(1 hours);
        uint256 later = _active();
        _closeByProvider(lease, CloseReason.ProviderClosed);
        assertEq(_slashed(), 5e18);
        vm.expectCall(arbiter, abi.encodeCall(IArbiter.limitPenalty, (1, 5e18, 8995e18)));
        _closeByProvider(later, CloseReason.ProviderClosed);
    }

    function test_overdue_costsTheSameWhoeverClosesIt() public {
        for (uint256 i; i < 3; ++i) {
            uint256 state = vm.snapshotState();
            uint256 lease = _pending();
            _mine(CONFIRM_WINDOW + 1);
            if (i == 0) leases.expire(lease);
            if (i == 1) _closeByTenant(lease);
            if (i == 2) _closeByProvider(lease, CloseReason.ProviderClosed);
            assertTrue(_reason(lease) == CloseReason.NotConfirmed);
            assertEq(_slashed(), 5e18);
            assertTrue(registry.profile(1).flags() & ProfileFlags.BARRED != 0);
            vm.revertToState(state);
        }
    }

    /// A provider that was proven down cannot blame the tenant, nor avoid the fault by pausing first or waiting for the
    /// end.
    function test_provenDown_isTheProvidersFault() public {
        uint256 lease = _active();
        address hot = _hotKey(1);
        uint256 start = vm.getBlockTimestamp();
        skip(FAULT_DELAY);
        uint256 state = vm.snapshotState();
        vm.prank(arbiter);
        leases.pause(lease, start);
        vm.expectRevert(abi.encodeWithSelector(ILeaseBook.LeaseBook_BadReason.selector, CloseReason.CrashLoop));
        _closeByProvider(lease, CloseReason.CrashLoop);
        skip(DURATION);
        leases.expire(lease);
        assertTrue(_reason(lease) == CloseReason.ProviderLost);

        vm.revertToState(state);
        uint256 now_ = vm.getBlockTimestamp();
        vm.prank(hot);
        leases.pause(lease, now_);
        skip(10);
        vm.prank(arbiter);
        leases.pause(lease, start);
        vm.expectRevert(abi.encodeWithSelector(ILeaseBook.LeaseBook_NotPauser.selector, lease, hot));
        vm.prank(hot);
        leases.resume(lease);
        _closeByTenant(lease);
        assertEq(leases.lockedOf(lease), 0, "nothing is billed");
    }

    /// An earlier time is replaced by that of the last settlement.
    function test_arbiter_pausesFromTheLastSettlementAtMost() public {
        uint256 lease = _active();
        uint256 start = vm.getBlockTimestamp();
        skip(HOLDBACK + 100);
        leases.settle(lease);
        vm.prank(arbiter);
        leases.pause(lease, start);
        assertEq(_w1(lease).stoppedAt(), start + 100);
    }

    function _longLease() private returns (uint256 lease) {
        _provider(1);
        Terms memory t = _terms();
        (t.duration, t.maxRate) = (30 days, 0.001e18);
        lease = _create(t, _spec());
        _bid(1, lease, t.maxRate);
        _resolve(lease);
        _confirm(lease);
    }

    function _closeByProvider(uint256 lease, CloseReason reason) private {
        vm.prank(_hotKey(1));
        leases.closeByProvider(lease, reason);
    }

    function _closeByTenant(uint256 lease) private {
        vm.prank(tenant);
        leases.close(lease);
    }

    function _slashed() private view returns (uint256) {
        return SUPPLY - spon.totalSupply();
    }
}
