// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IArbiter} from "../../src/interfaces/IArbiter.sol";
import {Outcome} from "../../src/interfaces/IChallengeManager.sol";
import {ProviderEra} from "../../src/interfaces/IEraManager.sol";
import {Harm, IPenalties} from "../../src/interfaces/IPenalties.sol";
import {EraBase} from "./EraBase.sol";

contract PenaltiesTest is EraBase {
    function _harm(uint256 lease, uint32 secs) private pure returns (Harm[] memory harms) {
        harms = new Harm[](1);
        harms[0] = Harm(uint64(lease), secs);
    }

    function _punish(uint256 bp, address reporter, Harm[] memory harms) private {
        vm.prank(governor);
        penalties.punish(1, bp, reporter, harms, "read a tenant's data");
    }

    function _punishAndRelease(uint256 bp, address reporter, Harm[] memory harms) private {
        _punish(bp, reporter, harms);
        _release(reporter, harms);
    }

    /// The paper's prose slashes the hour's fee of a deployed node, its list the larger of fee and reward. The list counts.
    function test_SP50_downtime() public {
        // Outages on standby, hours offline with leases, their fees, and the penalty.
        uint128[4][6] memory table = [
            [uint128(0), 0, 0, 0],
            [1, 0, 0, HOUR_REWARD],
            [0, 1, HOUR_REWARD / 2, HOUR_REWARD],
            [uint128(0), 1, 3e18, 3e18],
            [2, 3, 0, 5 * HOUR_REWARD],
            [uint128(0), 24, 9000e18, 50e18] // at most a twentieth of the stake in an era
        ];
        for (uint256 i; i < table.length; ++i) {
            uint256 state = vm.snapshotState();
            ProviderEra memory r = _perfect();
            (r.outages, r.deployedDownHours, r.lostFees) = (uint8(table[i][0]), uint8(table[i][1]), table[i][2]);
            _runEra(r);
            assertEq(STAKE - _stakeOf(1), table[i][3]);
            if (table[i][3] != 0) _release(address(eras), new Harm[](0));
            assertEq(eras.reporterShares(), table[i][3] / 10);
            assertEq(staking.marksOf(1), 0);
            vm.revertToState(state);
        }
    }

    /// The paper slashes stake, delegations and accrued rewards; all lose the same part.
    function test_SP51_aSlashReachesEverythingProRata() public {
        _delegate(alice, 2000e18);
        _runEras(_perfect(), 2);
        vm.prank(alice);
        uint256 request = staking.unstake(1, 1000e18);
        uint256 earned = _claimable(alice);
        _punish(2000, address(0), new Harm[](0));
        (,,, uint256 thawing,) = staking.requestOf(request);
        assertEq(thawing, 800e18);
        assertEq(staking.tokensFor(1, 1000e18), 800e18);
        assertApproxEqAbs(rewards.claim(1, alice), earned * 4 / 5, 1);
        assertEq(staking.marksOf(1), 1);
    }

    function test_SP51_restitutionReporterAndBurn() public {
        uint256 lease = _active();
        skip(2 hours);
        vm.prank(tenant);
        leases.close(lease);
        _delegate(_owner(1), 9000e18);
        uint256 hour = uint256(RATE) * 1 hours;
        // Part of 10,000 SPON in bp, proven hours, what the tenant gets, what the reporter gets.
        uint256[4][5] memory table = [
            [100, 1, hour, 10e18],
            [2000, 1, hour, 100e18], // the reporter's cap
            [2000, 9, 2 * hour, 100e18], // it was billed for two hours
            [60, 1, hour, 30e18 - hour], // tenants come first
            [uint256(10), 1, 5e18, 0] // half is always burnt
        ];
        for (uint256 i; i < table.length; ++i) {
            (uint256 state, uint256 supply) = (vm.snapshotState(), spon.totalSupply());
            _punishAndRelease(table[i][0], bob, _harm(lease, uint32(table[i][1] * 1 hours)));
            assertEq(spon.balanceOf(tenant), table[i][2]);
            assertEq(spon.balanceOf(bob), table[i][3]);
            assertEq(supply - spon.totalSupply(), table[i][0] * 1e18 - table[i][2] - table[i][3]);
            vm.revertToState(state);
        }
    }

    function test_noSecondIsCompensatedTwiceOrByAnotherProvider() public {
        uint256 lease = _active();
        skip(100);
        vm.prank(tenant);
        leases.close(lease);
        _punishAndRelease(100, bob, _harm(_pending(), 100));
        _provider(2);
        vm.startPrank(governor);
        penalties.punish(2, 1000, bob, _harm(lease, 100), "");
        _release(bob, _harm(lease, 100));
        assertEq(spon.balanceOf(tenant), 0);
        tokens.setPrice(0, 0.5e8);
        vm.stopPrank();
        _punishAndRelease(1000, bob, _harm(lease, 60));
        _punishAndRelease(1000, bob, _harm(lease, 60));
        assertEq(spon.balanceOf(tenant), 200 * uint256(RATE));
    }

    /// The owner has 1% of the stake, and is the tenant. That it unstakes first changes nothing.
    function test_anOwnerGetsBackAtMostWhatItLost() public {
        address owner = _owner(1);
        _delegate(alice, 99_000e18);
        Harm[] memory harms = _harm(_rent(owner, 0.463e18, 3 hours), 3 hours);
        vm.prank(owner);
        staking.unstake(1, 500e18);
        skip(3 hours);
        _punishAndRelease(1000, owner, harms);
        assertApproxEqAbs(spon.balanceOf(owner), 100e18, 1e15);
        assertLt(penalties.compensated(harms[0].lease), 4 minutes, "only what was paid for");
    }

    function test_secondsThatWereRefundedAreNotCompensated() public {
        uint256 lease = _active();
        uint256 start = vm.getBlockTimestamp();
        skip(2 hours);
        _punish(1000, bob, _harm(lease, 2 hours));
        vm.prank(_hotKey(1));
        leases.pause(lease, start);
        _release(bob, _harm(lease, 2 hours));
        assertEq(spon.balanceOf(tenant), 0);
    }

    function test_SP47_failedChallengesPayTenantsAndLicenses() public {
        uint256 lease = _active();
        _fail(3);
        ProviderEra memory r = _perfect();
        (r.seized, r.harms) = (999e18, _harm(lease, 1 hours));
        _runEra(r);
        assertEq(staking.seizedOf(1), 100e18);
        vm.expectPartialRevert(IPenalties.Penalties_OtherClaims.selector);
        penalties.release(1, bob, r.harms);
        _release(address(eras), r.harms);
        assertEq(staking.seizedOf(1), 0);
        assertEq(spon.balanceOf(tenant), uint256(RATE) * 1 hours);
        _runLicenseEras(10_000, 1);
        assertEq(spon.balanceOf(address(licenseRewards)), 2 * (864e18 - 2 * TIP) + 10e18);
    }

    function test_twoSeizuresOfAnEraPayAHarmOnce() public {
        uint256 lease = _active();
        _fail(3);
        _report(1, Outcome.Verified);
        _fail(3);
        ProviderEra memory r = _perfect();
        (r.seized, r.harms) = (190e18, _harm(lease, 1 hours));
        _runEra(r);
        _release(address(eras), new Harm[](0));
        penalties.release(1, address(eras), r.harms);
        assertEq(spon.balanceOf(tenant), uint256(RATE) * 1 hours);
    }

    /// The record of its era has expired, and a later one names the tenant.
    function test_theLargestSeizureOfAnEraPaysTheHarms() public {
        uint256 lease = _rent(bob, 0.005e18, 1 days);
        vm.prank(governor);
        penalties.punish(1, 990, address(0), new Harm[](0), "");
        for (uint256 i; i < 2; ++i) {
            _fail(3);
            _report(1, Outcome.Verified);
        }
        ProviderEra memory r = _perfect();
        r.seized = uint128(IArbiter(arbiter).seizureOf(2).tokens + IArbiter(arbiter).seizureOf(3).tokens);
        r.harms = new Harm[](1);
        r.harms[0] = Harm(uint64(lease), 2 hours);
        _runEra(r);
        skip(10 days);
        penalties.release(3, address(eras), new Harm[](0));
        penalties.release(2, address(eras), r.harms);
        assertEq(spon.balanceOf(bob), 36e18);
    }

    function test_seizedStakeIsCarriedOver() public {
        uint256 lease = _active();
        _fail(3);
        _close(keccak256("never applied"), 1, [uint128(0), 0, 0]);
        ProviderEra memory r = _perfect();
        r.outages = 1;
        _runEras(r, 3);
        (r.outages, r.seized, r.harms) = (0, 100e18, _harm(lease, 1 hours));
        _runEra(r);
        skip(7 days);
        penalties.release(1, address(eras), r.harms);
        assertEq(spon.balanceOf(tenant), uint256(RATE) * 1 hours);
    }

    function test_seizedStakeWithoutClaimsIsBurntLater() public {
        Harm[] memory harms = _harm(_active(), 1 hours);
        _fail(3);
        skip(20 days - 1);
        vm.expectPartialRevert(IArbiter.Arbiter_StillHeld.selector);
        penalties.release(1, address(0), new Harm[](0));
        skip(1);
        vm.expectPartialRevert(IPenalties.Penalties_OtherClaims.selector);
        penalties.release(1, address(0), harms);
        uint256 supply = spon.totalSupply();
        penalties.release(1, address(0), new Harm[](0));
        assertEq(supply - spon.totalSupply(), 100e18);
    }

    function test_aSecondAppointmentDoesNotInterruptTheJudge() public {
        uint256 lease = _active();
        _fail(3);
        vm.prank(governor);
        IArbiter(arbiter).appoint(address(penalties));
        ProviderEra memory r = _perfect();
        (r.seized, r.harms) = (100e18, _harm(lease, 1 hours));
        _runEra(r);
        _release(address(eras), r.harms);
        assertEq(spon.balanceOf(tenant), uint256(RATE) * 1 hours);
    }

    function test_rewardsContinueWithoutAJudge() public {
        vm.prank(governor);
        IArbiter(arbiter).dismiss(address(penalties));
        ProviderEra memory r = _perfect();
        r.outages = 1;
        assertEq(_runEra(r), ERA_REWARD);
        assertEq(_stakeOf(1), STAKE);
    }

    function test_aJudgeGetsHalfOfWhatItSeizedAtMost() public {
        vm.startPrank(arbiter);
        staking.seize(1, 10e18, "", false);
        staking.releaseSeized(1, STAKE, bob, STAKE);
        assertEq(spon.balanceOf(bob), 5e18);
    }

    function test_punish_refusesNothingAndMoreThanAll() public {
        for (uint256 bp; bp <= 10_001; bp += 10_001) {
            vm.expectPartialRevert(IPenalties.Penalties_BadShare.selector);
            _punish(bp, bob, new Harm[](0));
        }
        vm.expectPartialRevert(IPenalties.Penalties_TooManyHarms.selector);
        _punish(1, bob, new Harm[](51));
    }
}
