// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Hashes} from "@openzeppelin/contracts/utils/cryptography/Hashes.sol";

import {EraSummary, IEraManager, LicenseEra, ProviderEra} from "../../src/interfaces/IEraManager.sol";
import {IOperatorSets, Quorum} from "../../src/interfaces/IOperatorSets.sol";
import {EmissionStep, EraRules, IRewardRules, SplitStep} from "../../src/interfaces/IRewardRules.sol";
import {EraBase} from "./EraBase.sol";

contract EraManagerTest is EraBase {
    function _expectRefusal(EraSummary memory summary, Quorum memory quorum, bytes4 reason) private {
        vm.expectPartialRevert(reason);
        eras.close(summary, quorum);
    }

    function test_close_needsAQuorumForAnEraThatIsOverAndOpen() public {
        EraSummary memory s = _summary(0, 0, [uint128(1), 0, 0]);
        bytes32 digest = eras.summaryDigest(s);
        _expectRefusal(s, _quorum(s.era, digest, 2), IOperatorSets.OperatorRegistry_NoQuorum.selector);
        _expectRefusal(s, _quorum(s.era - 1, digest, 0), IEraManager.EraManager_WrongSet.selector);
        Quorum memory other = _signed(s);
        ++s.totals[0];
        _expectRefusal(s, other, IOperatorSets.OperatorRegistry_BadSignature.selector);
        eras.close(s, _signed(s));
        _expectRefusal(s, _signed(s), IEraManager.EraManager_Closed.selector);
        ++s.era;
        _expectRefusal(s, _signed(s), IEraManager.EraManager_EraNotOver.selector);
    }

    function test_close_isAtMostSevenErasLate() public {
        EraSummary memory s = _summary(0, 0, [uint128(0), 0, 0]);
        skip(7 days);
        _expectRefusal(s, _signed(s), IEraManager.EraManager_TooLate.selector);
        ++s.era;
        eras.close(s, _signed(s));
    }

    function test_keepersGetTipsFromTheLicensesBudget() public {
        vm.startPrank(keeper);
        _close(keccak256(abi.encode(_perfect())), 1, [ERA_REWARD, 0, 1]);
        for (uint256 i; i < 2; ++i) {
            _apply(_perfect(), 0);
        }
        assertEq(spon.balanceOf(keeper), 2 * TIP);
        assertEq(_unpaid(), 864e18 - 2 * TIP);
        _close(keccak256("root"), 9999, [uint128(0), 0, 1]);
        assertEq(_unpaid(), 777.6e18, "a tenth at most");
    }

    function test_close_waitsForRecordsAndThenBurnsTheirFunds() public {
        EraSummary memory s = _summary(keccak256(abi.encode(_perfect())), 1, [ERA_REWARD, 0, 0]);
        skip(1 hours);
        eras.close(s, _signed(s));
        s = _summary(0, 0, [uint128(0), 0, 0]);
        _expectRefusal(s, _signed(s), IEraManager.EraManager_RecordsPending.selector);
        skip(1 hours);
        eras.close(s, _signed(s));
        assertEq(spon.balanceOf(address(eras)), 0);
        vm.expectPartialRevert(IEraManager.EraManager_BadProof.selector);
        _apply(_perfect(), 0);
    }

    function test_close_mintsUpToTheCapOfSpon() public {
        uint256 room = spon.cap() - spon.totalSupply();
        vm.prank(governor);
        spon.mint(governor, room - 500e18);
        assertEq(_runEra(_perfect()), ERA_REWARD * 499 / 1000, "two tips of half a SPON come first");
        assertEq(spon.totalSupply(), spon.cap());
    }

    function test_close_carriesSevenBudgetsAtMost() public {
        for (uint256 i; i < 9; ++i) {
            _close(0, 0, [uint128(0), 0, 0]);
        }
        assertEq(eras.carried(2), 7 * 864e18);
    }

    function test_apply_takesEachRecordOnceAndUnchanged() public {
        ProviderEra memory r = _perfect();
        LicenseEra memory l = LicenseEra(1, alice, 10_000, 1);
        (bytes32 left, bytes32 right) = (keccak256(abi.encode(r)), keccak256(abi.encode(l)));
        _close(Hashes.commutativeKeccak256(left, right), 2, [9 * ERA_REWARD, 0, 4]);
        r.tier = 1;
        vm.expectPartialRevert(IEraManager.EraManager_BadProof.selector);
        _apply(r, right);
        vm.expectPartialRevert(IEraManager.EraManager_BadProof.selector);
        _apply(LicenseEra(1, bob, 10_000, 1), left);
        for (uint256 i; i < 2; ++i) {
            _apply(_perfect(), right);
            _apply(l, left);
        }
        assertEq(_unclaimed(), ERA_REWARD);
        assertEq(spon.balanceOf(address(licenseRewards)), (864e18 - 3 * TIP) / 4);
    }

    function test_apply_staysWithinTheFundsIfTheTotalIsTooSmall() public {
        _close(keccak256(abi.encode(_perfect())), 1, [uint128(7), 1e18, 0]);
        _apply(_perfect(), 0);
        assertEq(_unclaimed(), 7);
    }

    function test_apply_scalesRewardsToTheBudget() public {
        _setEmission(500e18);
        assertEq(_runEra(_perfect()), ERA_REWARD * 300 / 1000);
    }

    function test_streak_survivesAnEraThatNobodyClosed() public {
        _runEras(_perfect(), 2);
        _nextEra();
        _runEra(_perfect());
        assertEq(_tier(), 5);
    }

    function test_streak_endsWithoutARecordAndWhenTheOwnerStepsDown() public {
        _runEras(_perfect(), 2);
        _close(0, 0, [uint128(0), 0, 0]);
        _runEras(_perfect(), 2);
        assertEq(_tier(), 6);
        vm.prank(_owner(1));
        registry.lowerTrustTier(1, 7);
        _runEras(_perfect(), 2);
        assertEq(_tier(), 7);
    }

    function test_demotion_neverStopsBids() public {
        vm.prank(governor);
        staking.setTierStake(7, 2000e18);
        ProviderEra memory r = _perfect();
        r.rating = 0;
        _runEras(r, 6);
        assertEq(_tier(), 6);
    }

    function test_rules_countFromTheNextEra() public {
        EraRules memory r = rules.rulesAt(1);
        r.hourlyGwei *= 2;
        vm.prank(governor);
        rules.setRules(r);
        assertEq(_runEra(_perfect()), ERA_REWARD);
        assertEq(_runEra(_perfect()), 2 * ERA_REWARD);
    }

    function test_rules_haveBounds() public {
        string[7] memory names =
            ["hourlyGwei", "stakePerUnit", "reporterBp", "maxPenaltyBp", "bonusBp", "streaks", "split"];
        vm.startPrank(governor);
        for (uint256 i; i < names.length; ++i) {
            EraRules memory r = rules.rulesAt(1);
            if (i == 0) r.hourlyGwei = 1e12 + 1;
            if (i == 1) r.stakePerUnit = 0;
            if (i == 2) r.reporterBp = 5001;
            if (i == 3) r.maxPenaltyBp = 2001;
            if (i == 4) r.bonusBp = 8500;
            if (i == 5) r.streaks[3] = 0;
            if (i == 6) ++r.split[3];
            _expectOutOfBounds(names[i]);
            rules.setRules(r);
        }
        uint16[3] memory unknown = [1 << 14, 11 << 4, 5 << 8];
        for (uint256 i; i < 3; ++i) {
            _expectOutOfBounds("attributes");
            rules.attest(1, unknown[i]);
        }
        rules.attest(1, SOC2);
        assertEq(rules.attested(1), SOC2);
    }

    function test_SP50_aMinimumVersionCountsAfterFourteenEras() public {
        vm.prank(governor);
        rules.setMinVersion(3);
        skip(13 days);
        (uint256 present, uint256 next, uint256 from) = rules.minVersion();
        assertEq(abi.encode(present, next, from), abi.encode(0, 3, clock.current() + 1));
        _nextEra();
        (present,,) = rules.minVersion();
        vm.expectPartialRevert(bytes4(keccak256("ProviderRegistry_NotHotKey(uint256,address)")));
        registry.announceVersion(1, 4);
        vm.prank(_hotKey(1));
        registry.announceVersion(1, 4);
        assertEq(abi.encode(present, registry.versionOf(1)), abi.encode(3, 4));
    }

    function test_emission_changesOnlyInTheFuture() public {
        uint32 era = uint32(clock.current());
        EmissionStep[] memory steps = new EmissionStep[](2);
        (steps[0], steps[1]) = (EmissionStep(era + 1, 5), EmissionStep(era + 3, 6));
        vm.startPrank(governor);
        rules.setEmission(steps);
        assertEq(
            abi.encode(rules.emissionAt(era), rules.emissionAt(era + 2), rules.emissionAt(era + 3)),
            abi.encode(EMISSION, 5, 6)
        );
        _nextEra();
        _expectOutOfBounds("fromEra");
        rules.setEmission(steps);
        _expectOutOfBounds("steps");
        rules.setEmission(new EmissionStep[](65));
        rules.setEmission(new EmissionStep[](0));
        assertEq(rules.emissionAt(era + 3), 5);
    }

    function test_ST10_theSplitFollowsItsStepsAndThenTheRules() public {
        uint32 era = uint32(clock.current());
        SplitStep[] memory steps = new SplitStep[](2);
        (steps[0].fromEra, steps[0].split[3], steps[1].fromEra) = (era + 1, 10_001, era + 3);
        vm.startPrank(governor);
        _expectOutOfBounds("split");
        rules.setSplits(steps);
        steps[0].split[3] = 1875;
        rules.setSplits(steps);
        assertEq(
            abi.encode(rules.splitAt(era)[3], rules.splitAt(era + 2)[3], rules.splitAt(era + 3)[3]),
            abi.encode(1000, 1875, 1000)
        );
        _nextEra();
        _expectOutOfBounds("fromEra");
        rules.setSplits(steps);
        _expectOutOfBounds("steps");
        rules.setSplits(new SplitStep[](65));
        rules.setSplits(new SplitStep[](0));
        assertEq(rules.splitAt(era + 3)[3], 1875);
    }

    function _expectOutOfBounds(string memory what) private {
        vm.expectRevert(abi.encodeWithSelector(IRewardRules.RewardRules_OutOfBounds.selector, what));
    }
}
