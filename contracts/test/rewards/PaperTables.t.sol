// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {ProviderEra} from "../../src/interfaces/IEraManager.sol";
import {EraRules} from "../../src/interfaces/IRewardRules.sol";
import {ProfileWord} from "../../src/lib/ProfileWord.sol";
import {ProfileFlags, Terms} from "../../src/lib/Types.sol";
import {EraBase} from "./EraBase.sol";

/// @title  PaperTables: the papers' tables and worked figures of tiers and rewards, by feature id
/// @notice Those of penalties are in Penalties.t.sol, those of measurements and emission schedules in
///         crates/slark/rewards.
contract PaperTablesTest is EraBase {
    /// The paper's prose says "meeting or exceeding" and its table ">"; the table counts. Only a stake may equal its
    /// bound, as for bids (SP-3).
    function test_SP6_requirementsOfTrustTiers() public {
        uint16[5][7] memory table = [
            [9900, 9800, 100, 450, 500],
            [9800, 9600, 150, 420, 400],
            [9700, 9400, 200, 400, 300],
            [9500, 9000, 250, 380, 200],
            [9000, 8500, 300, 350, 150],
            [8500, 8000, 400, 320, 100],
            [7500, 7500, 500, 300, 50]
        ];
        EraRules memory stored = rules.rulesAt(1);
        for (uint256 i; i < 7; ++i) {
            uint16[5] memory row = table[i];
            assertEq(
                abi.encode(stored.uptime[i], stored.completion[i], stored.responseMs[i], stored.rating[i]),
                abi.encode(row[0], row[1], row[2], row[3])
            );
            assertEq(staking.tierStake(i + 1), uint256(row[4]) * 1e18);
            // Nobody is promoted into tier 7, or demoted from it.
            if (i == 6) break;
            _setTier(i + 2);
            for (uint256 atBound; atBound <= 4; ++atBound) {
                ProviderEra memory r = _perfect();
                r.uptime = row[0] + (atBound == 0 ? 0 : 1);
                r.completion = row[1] + (atBound == 1 ? 0 : 1);
                r.responseMs = row[2] - (atBound == 2 ? 0 : 1);
                r.rating = row[3] + (atBound == 3 ? 0 : 1);
                _runEra(r);
                assertEq(eras.providerProgress(1).above, atBound == 4 ? 1 : 0);
            }
        }
    }

    function test_SP6_multipliersOfTrustTiers() public {
        uint256[7] memory tenths = [uint256(20), 17, 15, 12, 11, 10, 0];
        ProviderEra memory r = _perfect();
        for (r.tier = 1; r.tier <= 7; ++r.tier) {
            assertEq(_runEra(r), ERA_REWARD * tenths[r.tier - 1] / 10);
        }
    }

    function test_SP6_anUnratedNewcomerRisesAndEarns() public {
        assertTrue(eras.exemptsUnrated());
        _setTier(7);
        ProviderEra memory r = _perfect();
        r.rating = 300;
        _runEras(r, 3);
        assertEq(_tier(), 6);
        assertEq(_runEra(r), ERA_REWARD);
        assertEq(eras.providerProgress(1).below, 0);

        // Three real stars give the same record, and are too few.
        registry.setRating(1, 301);
        _runEras(r, 5);
        assertEq(_tier(), 7);
    }

    function test_SP6_tier1NeedsAnAudit() public {
        _setTier(2);
        ProviderEra memory r = _perfect();
        r.attributes = 0;
        _runEras(r, 4);
        assertEq(_tier(), 2);
        _runEras(_perfect(), 7);
        assertEq(_tier(), 1);
    }

    function test_SP7_promotionAfter3AndDemotionAfter5() public {
        ProviderEra memory bad = _perfect();
        bad.uptime = 0;
        // An era of the other kind begins the count again.
        bytes memory history = "++-+++----+---------------";
        bytes memory tiers = "66666555555555566666777777";
        for (uint256 i; i < history.length; ++i) {
            _runEra(history[i] == "+" ? _perfect() : bad);
            assertEq(_tier(), uint8(tiers[i]) - 48, vm.toString(i));
        }
    }

    function test_SP7_promotionWaitsForTheStake() public {
        vm.prank(_owner(1));
        staking.unstake(1, 880e18);
        _runEras(_perfect(), 4);
        assertEq(_tier(), 6);
        assertTrue(ProfileWord.flags(registry.profile(1)) & ProfileFlags.STAKED != 0);
        _delegate(alice, 30e18);
        _runEra(_perfect());
        assertEq(_tier(), 5);
        vm.prank(alice);
        staking.unstake(1, 1e18);
        assertEq(_tier(), 6, "the stake fell short");
    }

    /// Attribute 1.5 (general purpose 0.4, SSD 0.1, GPU tier 4 0.8, high speed 0.2) and trust 2.0 make 3.5, not 3.0.
    function test_SP8_multipliersAdd() public {
        ProviderEra memory r = _perfect();
        (r.tier, r.attributes) = (1, 2 | (2 << 2) | (4 << 4) | (3 << 8));
        assertEq(_runEra(r), ERA_REWARD * 35 / 10);
        (r.tier, r.fees) = (7, 100e18);
        assertEq(_runEra(r), 0, "tier 7 earns nothing");
    }

    function test_SP24_feesOfALeaseOf100() public {
        vm.startPrank(governor);
        spon.approve(address(escrow), 1000e18);
        escrow.deposit(wallet, 0, 1000e18);
        vm.stopPrank();
        // Token, trust tier, and in hundredths what the provider and the foundation get.
        uint16[4][4] memory table = [[0, 6, 8000, 2000], [1, 6, 7800, 2400], [0, 1, 8500, 1500], [1, 1, 8350, 1850]];
        for (uint256 i; i < table.length; ++i) {
            uint256 state = vm.snapshotState();
            _setTier(table[i][1]);
            Terms memory t = _terms();
            (t.token, t.duration) = (table[i][0], 10_000);
            uint256 lease = _create(t, _spec());
            _bid(1, lease, MAX_RATE);
            _resolve(lease);
            _confirm(lease);
            skip(1 days);
            leases.settle(lease);
            (uint256 net, uint256 fee) = escrow.ledgerOf(1, t.token);
            uint256 hundredth = t.token == DOLLAR ? 1e4 : 1e16;
            assertEq(net, table[i][2] * hundredth);
            assertEq(fee, table[i][3] * hundredth);
            vm.revertToState(state);
        }
    }

    function test_SP24_livenessRewardsCarryNoFee() public {
        _runEra(_perfect());
        assertApproxEqAbs(rewards.claim(1, _owner(1)), ERA_REWARD, 1);
    }

    /// The paper also asks for response times of 350 down to 100 ms, but names nobody who measures them. Here a vote
    /// that comes too late lowers the accuracy.
    function test_SP46_tiersOfLicenses() public {
        uint16[6] memory accuracy = [9000, 9200, 9500, 9700, 9800, 9900];
        assertEq(abi.encode(rules.rulesAt(1).accuracy), abi.encode(accuracy));
        vm.prank(_operatorOwner(1));
        slark.consentTo(1, 6);
        for (uint256 tier = 2; tier <= 6; ++tier) {
            vm.prank(governor);
            slark.setPlaces(tier, 1);
            _runLicenseEras(accuracy[tier - 1], 1);
            _runLicenseEras(accuracy[tier - 1] + 1, 2);
            assertEq(slark.tierOf(1), tier - 1);
            _runLicenseEras(accuracy[tier - 1] + 1, 1);
            (, uint256 weight) = slark.weightAt(1, clock.current() + 1);
            assertEq(weight, 8 + 2 * tier, "multipliers of 1.2 to 2.0");
        }
        for (uint256 tier = 6; tier >= 1; --tier) {
            _runLicenseEras(accuracy[tier - 1], 1);
            assertEq(slark.tierOf(1), tier);
            _runLicenseEras(accuracy[tier - 1], 1);
        }
        assertEq(slark.tierOf(1), 1);
    }

    function test_SP46_promotionWaitsForConsentAndAPlace() public {
        _runLicenseEras(10_000, 3);
        vm.prank(_operatorOwner(1));
        slark.consentTo(1, 2);
        _runLicenseEras(10_000, 1);
        assertEq(slark.tierOf(1), 1);
        vm.prank(governor);
        slark.setPlaces(2, 1);
        _runLicenseEras(10_000, 1);
        assertEq(slark.tierOf(1), 2);
    }

    /// The paper names neither threshold nor length of the vesting. Unbonding.t.sol has ours.
    function test_SP47_SP48_theOwnerGets20PercentAnd80AreDelegated() public {
        _runLicenseEras(10_000, 1);
        licenseRewards.claim(alice);
        assertEq(spon.balanceOf(alice), (864e18 - 2 * TIP) / 5);
        assertEq(staking.sharesOf(1, alice), 0);
        vm.startPrank(alice);
        vm.expectPartialRevert(bytes4(keccak256("ProviderRegistry_UnknownProvider(uint256)")));
        licenseRewards.choose(9);
        licenseRewards.choose(1);
        licenseRewards.claim(alice);
        licenseRewards.claim(alice);
        assertEq(spon.balanceOf(alice), (864e18 - 2 * TIP) / 5);
        assertEq(staking.sharesOf(1, alice), (864e18 - 2 * TIP) * 4 / 5);
        assertEq(spon.balanceOf(address(licenseRewards)), 0);
    }

    function test_SP49_livenessByTheHourWithinTheStake() public {
        // Hours, thousandths of units, stake, and the reward in thousandths of a SPON.
        uint32[4][4] memory table = [
            [uint32(24), 10_000, 1000, 480],
            [uint32(1), 10_000, 1000, 20],
            [uint32(24), 64_000, 1000, 480],
            [uint32(24), 500, 1000, 24]
        ];
        ProviderEra memory r = _perfect();
        for (uint256 i; i < table.length; ++i) {
            (r.rewardedHours, r.capacity, r.stake) = (uint8(table[i][0]), table[i][1], table[i][2]);
            assertEq(_runEra(r), uint256(table[i][3]) * 1e15);
        }
    }

    /// The paper's milestone of 100 lease hours can be had for a wei a second. The bonus is a part of the fees instead:
    /// 100 hours at 1 SPON pay 20, and each standard of compliance adds to the part (SP-5).
    function test_SP49_bonusFor100LeaseHours() public {
        ProviderEra memory r = _perfect();
        (r.rewardedHours, r.fees) = (0, 20e18);
        for (uint256 standards; standards <= 3; ++standards) {
            r.attributes = uint16(((1 << standards) - 1) << 11);
            assertEq(_runEra(r), (5 + standards) * 1e18);
        }
    }

    /// A collateral of 100,000 and a reliability of at least 75% as rules. The paper disables a pair for "several rounds";
    /// here it is until the stake is back.
    function test_ST11_collateralAndReliability() public {
        EraRules memory changed = rules.rulesAt(1);
        (changed.uptime[5], changed.streaks[0]) = (7499, 30);
        _delegate(alice, 99_000e18);
        vm.startPrank(governor);
        rules.setRules(changed);
        staking.setTierStake(6, 100_000e18);
        vm.stopPrank();
        _setTier(7);
        _nextEra();
        ProviderEra memory r = _perfect();
        r.uptime = 7500;
        _runEras(r, 29);
        assertEq(_tier(), 7);
        _runEra(r);
        assertEq(_tier(), 6);
        vm.prank(alice);
        staking.unstake(1, 1);
        assertEq(_tier(), 7);
    }

    /// The paper prints 36,240, 12,080 and 6,040, which are the parts of 60,400.
    function test_ST12_splitOfAWeekAndCarryOver() public {
        _setEmission(40_320 * 1.5e18);
        uint128 plenty = 1e24;
        _close(0, 0, [plenty, plenty, 10]);
        (, uint128[3] memory funds,,) = eras.latest();
        assertEq(abi.encode(funds), abi.encode(36_288e18, 12_096e18, 6048e18));
        assertEq(spon.balanceOf(foundation), 6048e18);
        assertEq((funds[0] + funds[1] + funds[2] + spon.balanceOf(foundation)) / 10, 6048e18, "each of ten nodes");
        _close(0, 0, [plenty, 0, 10]);
        _close(0, 0, [plenty, plenty, 10]);
        (, funds,,) = eras.latest();
        assertEq(abi.encode(funds), abi.encode(36_288e18, 2 * 12_096e18, 6048e18));
    }
}
