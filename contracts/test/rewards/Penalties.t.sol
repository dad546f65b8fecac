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
        _punish(2500, address(0), new Harm[](0));
        (,,, uint256 thawing,) = staking.requestOf(request);
        assertEq(thawing, 750e18);
        assertEq(staking.tokensFor(1, 1000e18), 750e18);
        assertApproxEqAbs(rewards.claim(1, alice), earned * 3 / 4, 1);
        assertEq(staking.marksOf(1), 1);
    }

    function test_SP51_restitutionReporterAndBurn() public {
        uint256 lease = _active();
        skip(2 hours);
        _delegate(alice, 9000e18);
        uint256 hour = uint256(RATE) * 1 hours;
        // Part of 10,000 SPON in bp, proven hours, what the tenant gets, what the reporter gets.
        uint256[4][5] memory table = [
            [100, 1, hour, 10e18],
            [5000, 1, hour, 100e18], // the reporter's cap
            [5000, 9, 2 * hour, 100e18], // it was billed for two hours
            [60, 1, hour, 30e18 - hour], // tenants come first
            [uint256(10), 1, 5e18, 0] // half is always burnt
        ];
        for (uint256 i; i < table.length; ++i) {
            (uint256 state, uint256 supply) = (vm.snapshotState(), spon.totalSupply());
            _punish(table[i][0], bob, _harm(lease, uint32(table[i][1] * 1 hours)));
            assertEq(spon.balanceOf(tenant), table[i][2]);
            assertEq(spon.balanceOf(bob), table[i][3]);
            assertEq(supply - spon.totalSupply(), table[i][0] * 1e18 - table[i][2] - table[i][3]);
            vm.revertToState(state);
        }
    }

    function test_noSecondIsCompensatedTwiceOrByAnotherProvider() public {
        uint256 lease = _pending();
        _punish(1000, bob, _harm(lease, 100));
        _confirm(lease);
        skip(100);
        vm.prank(tenant);
        leases.close(lease);
        skip(1 days);
        _provider(2);
        vm.startPrank(governor);
        penalties.punish(2, 1000, bob, _harm(lease, 100), "");
        assertEq(spon.balanceOf(tenant), 0);
        tokens.setPrice(0, 0.5e8);
        vm.stopPrank();
        _punish(1000, bob, _harm(lease, 60));
        leases.settle(lease);
        _punish(1000, bob, _harm(lease, 60));
        assertEq(spon.balanceOf(tenant), 200 * uint256(RATE));
    }

    function test_SP47_failedChallengesPayTenantsAndLicenses() public {
        uint256 lease = _active();
        for (uint256 i; i < 3; ++i) {
            _report(1, Outcome.Failed);
        }
        assertEq(staking.seizedOf(1), 100e18);
        ProviderEra memory r = _perfect();
        (r.seized, r.harms) = (999e18, _harm(lease, 1 hours));
        _runEra(r);
        assertEq(staking.seizedOf(1), 0);
        assertEq(spon.balanceOf(tenant), uint256(RATE) * 1 hours);
        _runLicenseEras(10_000, 1);
        assertEq(spon.balanceOf(address(licenseRewards)), 2 * 864e18 + 10e18);
    }

    function test_aSecondAppointmentDoesNotInterruptTheJudge() public {
        uint256 lease = _active();
        for (uint256 i; i < 3; ++i) {
            _report(1, Outcome.Failed);
        }
        _nextEra();
        vm.prank(governor);
        IArbiter(arbiter).appoint(address(penalties));
        ProviderEra memory r = _perfect();
        (r.seized, r.harms) = (100e18, _harm(lease, 1 hours));
        _runEra(r);
        assertEq(staking.seizedOf(1), 0);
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
    }
}
