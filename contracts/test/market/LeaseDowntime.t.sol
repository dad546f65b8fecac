// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {ILeaseBook} from "../../src/interfaces/ILeaseBook.sol";
import {Terms} from "../../src/lib/Types.sol";
import {MarketBase} from "./MarketBase.sol";

/// @title  LeaseBook: hours of proven downtime are not billed (SB-3)
contract LeaseDowntimeTest is MarketBase {
    uint256 private constant HOUR = 1 hours;

    /// The result for an hour arrives long after the tenant closed the lease.
    function test_aResultAfterTheEndIsInTime() public {
        uint256 lease = _active();
        skip(10 minutes);
        _close(lease);
        uint256 free = _free();
        uint256 start = vm.getBlockTimestamp() - 10 minutes;
        skip(2 hours + 10 minutes);
        _recordDowntime(start / HOUR);
        _recordDowntime((start + 10 minutes) / HOUR);
        vm.expectRevert(abi.encodeWithSelector(ILeaseBook.LeaseBook_NothingToSettle.selector, lease));
        leases.settle(lease);
        skip(HOLDBACK);
        leases.settle(lease);
        assertEq(_free() - free, _lock(RATE, 10 minutes));
        assertEq(_net(1) + _fee(1), 0);
        assertEq(leases.lockedOf(lease), 0);
    }

    /// Seconds that the provider refunded with a pause are not refunded again.
    function test_aPauseWithinTheHourCountsOnce() public {
        _skipToNextHour();
        uint256 lease = _active();
        _skipToNextHour(); // the first seconds belong to an hour without downtime
        uint256 start = vm.getBlockTimestamp();
        skip(10 minutes);
        _pauseFor(lease, 20 minutes);
        skip(30 minutes);
        _recordDowntime(start / HOUR);
        skip(30 minutes);
        _close(lease);
        skip(HOLDBACK);
        leases.settle(lease);
        uint256 served = start - _startOf(lease) + 30 minutes;
        assertEq(_net(1) + _fee(1), _lock(RATE, served));
        assertEq(10_000e6 - _free() - 0.05e6, _lock(RATE, served), "the tenant pays the served time and the match fee");
    }

    /// A provider may date a pause back into an earlier one.
    function test_overlappingPausesDoNotBlockTheSettlement() public {
        uint256 lease = _active();
        _skipToNextHour();
        uint256 start = vm.getBlockTimestamp();
        _pauseFor(lease, 40 minutes);
        vm.startPrank(_hotKey(1));
        leases.pause(lease, start + 5 minutes);
        leases.resume(lease);
        vm.stopPrank();
        skip(2 hours);
        _recordDowntime(start / HOUR);
        _close(lease);
        skip(HOLDBACK);
        vm.expectEmit(true, false, false, false, address(leases));
        emit ILeaseBook.LeaseRefunded(lease, 0, 0);
        leases.settle(lease);
        assertEq(leases.lockedOf(lease), 0);
        // The pauses refunded 40 and 35 minutes, the settlement the other 20 of the hour.
        assertEq(leases.paidSeconds(lease), start - _startOf(lease) + 160 minutes - 95 minutes);
    }

    /// Nobody settled the longest lease, which was down throughout and has more pauses than a settlement reads.
    function test_theLongestRefundNeedsLittleGas() public {
        _provider(1);
        Terms memory t = _terms();
        (t.duration, t.maxRate) = (180 days, 0.0001e18);
        uint256 lease = _create(t, _spec());
        _bid(1, lease, t.maxRate);
        _resolve(lease);
        _confirm(lease);
        uint256 first = vm.getBlockTimestamp() / HOUR;
        for (uint256 i; i < 17; ++i) {
            skip(1 days);
            _pauseFor(lease, 9 days);
        }
        skip(11 days);
        for (uint256 hour = first; hour <= first + 180 * 24; ++hour) {
            _recordDowntime(hour);
        }
        vm.cool(address(leases));
        leases.settle(lease);
        assertLt(vm.lastCallGas().gasTotalUsed, 300_000);
        assertEq(leases.lockedOf(lease), 0);
        assertEq(_net(1) + _fee(1), 0);
    }

    function test_onlyTheArbiterAndOnlyHoursThatAreOver() public {
        _provider(1);
        uint256[] memory one = new uint256[](1);
        one[0] = 1;
        uint256 hour = vm.getBlockTimestamp() / HOUR;
        vm.expectRevert(abi.encodeWithSelector(ILeaseBook.LeaseBook_NotArbiter.selector, stranger));
        vm.prank(stranger);
        leases.recordDowntime(hour - 1, one);
        vm.startPrank(arbiter);
        vm.expectRevert(abi.encodeWithSelector(ILeaseBook.LeaseBook_HourNotOver.selector, hour));
        leases.recordDowntime(hour, one);
        vm.expectEmit(address(leases));
        emit ILeaseBook.DowntimeRecorded(hour - 1, one);
        leases.recordDowntime(hour - 1, one);
        vm.stopPrank();
        assertTrue(leases.wasDown(1, hour - 1));
        assertFalse(leases.wasDown(1, hour));
        assertFalse(leases.wasDown(2, hour - 1));
    }

    /// With any hours, pauses and settlements the provider is paid exactly for the seconds without downtime or pause.
    /// forge-config: default.fuzz.runs = 128
    function testFuzz_paidForWhatWasServed(uint256 hoursDown, uint256 pauses, uint256 settlements) public {
        _provider(1);
        Terms memory t = _terms();
        (t.duration, t.maxRate) = (40 days, 0.0001e18);
        uint256 lease = _create(t, _spec());
        _bid(1, lease, t.maxRate);
        _resolve(lease);
        _confirm(lease);
        uint256 start = vm.getBlockTimestamp();
        uint256 served;
        uint256 first = start / HOUR;
        // 300 hours, which need at least two words of bits. Some hours are paused for half of their length.
        for (uint256 i; i < 300; ++i) {
            uint256 from = vm.getBlockTimestamp();
            uint256 secs = (first + i + 1) * HOUR - from;
            uint256 paused;
            if (uint256(keccak256(abi.encode(pauses, i))) % 64 == 0) {
                paused = secs / 2;
                _pauseFor(lease, paused);
            }
            vm.warp((first + i + 1) * HOUR);
            if ((hoursDown >> (i % 256)) & 1 != 0) _recordDowntime(first + i);
            else served += secs - paused;
            if ((settlements >> (i % 256)) & 7 == 0) _settle(lease);
        }
        _close(lease);
        skip(HOLDBACK);
        _settle(lease);
        assertEq(leases.lockedOf(lease), 0);
        uint256 paid = t.maxRate * served / 1e12;
        assertEq(_net(1) + _fee(1), paid + paid * 200 / 10_000);
    }

    function test_refundDowntime_worksOnceAfterTheClose() public {
        uint256 lease = _active();
        skip(2 hours);
        _close(lease);
        skip(1 days);
        uint256 free = _free();
        uint256 from = _startOf(lease) + 30 minutes;
        assertEq(_refund(lease, from, type(uint256).max), _lock(RATE, 90 minutes));
        assertEq(_refund(lease, from, type(uint256).max), 0);
        assertEq(_free() - free, _lock(RATE, 90 minutes));
        _assertPaidInTheEnd(lease, 30 minutes);
    }

    /// Of ten hours of downtime a stranger has settled seven. One of them was proven, and so is one of the others.
    function test_refundDowntime_makesUpForSettledTimeAndCountsProvenHoursOnce() public {
        uint256 lease = _active();
        uint256 start = _startOf(lease);
        skip(10 hours);
        _recordDowntime(start / HOUR + 2);
        _recordDowntime(start / HOUR + 8);
        leases.settle(lease);
        skip(2 hours);
        assertEq(_refund(lease, 0, start + 10 hours), _lock(RATE, 9 hours));
        _assertPaidInTheEnd(lease, DURATION - 10 hours);
    }

    function test_refundDowntime_beforeAPauseLeavesThePauseCountedOnce() public {
        uint256 lease = _active();
        uint256 start = _startOf(lease);
        skip(2 hours);
        _pauseFor(lease, 3 hours);
        _recordDowntime(start / HOUR + 3);
        _refund(lease, start, start + 1 hours);
        _assertPaidInTheEnd(lease, DURATION - 4 hours);
    }

    function test_refundDowntime_stopsWhereAPauseBegins() public {
        uint256 lease = _active();
        skip(2 hours);
        uint256 since = _startOf(lease) + 1 hours;
        vm.prank(arbiter);
        leases.pause(lease, since);
        assertEq(_refund(lease, since - 10 minutes, since + 1 hours), _lock(RATE, 10 minutes));
    }

    /// A thief of the hot key who is also the tenant.
    function test_refundDowntime_neverTakesSettledEarnings() public {
        uint256 lease = _active();
        assertEq(_refund(lease, 0, type(uint256).max), 0, "no time has run");
        skip(20 hours);
        leases.settle(lease);
        _close(lease);
        assertEq(_refund(lease, 0, type(uint256).max), _lock(RATE, HOLDBACK));
        _assertPaidInTheEnd(lease, 20 hours - HOLDBACK);
    }

    function test_refundDowntime_doesNotHideWhatWasPaid() public {
        uint256 lease = _active();
        skip(10 hours);
        leases.settle(lease);
        _refund(lease, 0, type(uint256).max);
        _close(lease);
        _assertPaidInTheEnd(lease, 10 hours - HOLDBACK);
    }

    function test_refundDowntime_needsTheHotKeyAndAConfirmedLease() public {
        uint256 lease = _pending();
        vm.expectPartialRevert(ILeaseBook.LeaseBook_WrongState.selector);
        _refund(lease, 0, type(uint256).max);
        _confirm(lease);
        vm.expectPartialRevert(ILeaseBook.LeaseBook_NotProvider.selector);
        vm.prank(tenant);
        leases.refundDowntime(lease, 0, type(uint256).max);
    }

    function _refund(uint256 lease, uint256 from, uint256 to) private returns (uint256 amount) {
        vm.prank(_hotKey(1));
        return leases.refundDowntime(lease, from, to);
    }

    function _assertPaidInTheEnd(uint256 lease, uint256 secs) private {
        skip(DURATION + HOLDBACK);
        _settle(lease);
        assertEq(leases.lockedOf(lease), 0);
        assertEq(leases.paidSeconds(lease), secs);
        assertEq(_net(1) + _fee(1), _lock(RATE, secs));
    }

    function _recordDowntime(uint256 hour) private {
        uint256[] memory one = new uint256[](1);
        one[0] = 1;
        vm.prank(arbiter);
        leases.recordDowntime(hour, one);
    }

    function _settle(uint256 lease) private {
        uint256[] memory one = new uint256[](1);
        one[0] = lease;
        leases.settleMany(one);
    }

    function _pauseFor(uint256 lease, uint256 secs) private {
        uint256 now_ = vm.getBlockTimestamp();
        address hot = _hotKey(1);
        vm.prank(hot);
        leases.pause(lease, now_);
        skip(secs);
        vm.prank(hot);
        leases.resume(lease);
    }

    function _close(uint256 lease) private {
        vm.prank(tenant);
        leases.close(lease);
    }

    function _skipToNextHour() private {
        vm.warp((vm.getBlockTimestamp() / HOUR + 1) * HOUR);
    }

    /// @dev Computed from the words: end − duration.
    function _startOf(uint256 lease) private view returns (uint256) {
        return _w1(lease).end() - _w0(lease).duration();
    }
}
