// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IAccessManaged} from "@openzeppelin/contracts/access/manager/IAccessManaged.sol";

import {IChallengeRules} from "../../src/interfaces/IChallengeRules.sol";
import {IEventBlocks} from "../../src/interfaces/IEventBlocks.sol";
import {IMeasurements} from "../../src/interfaces/IMeasurements.sol";
import {IOperatorSets, Quorum} from "../../src/interfaces/IOperatorSets.sol";
import {Built} from "../Built.sol";
import {ChallengeBase} from "./ChallengeBase.sol";

/// @title  ChallengeRulesTest: the two contracts that can be added to a market with challenges
contract ChallengeRulesTest is ChallengeBase {
    IChallengeRules private rules;
    IMeasurements private measurements;
    uint32 private era;

    function setUp() public override {
        super.setUp();
        _provider(1);
        rules = IChallengeRules(Built.make("ChallengeRules", abi.encode(manager, clock, registry, slark, 0)));
        measurements = IMeasurements(Built.make("Measurements", abi.encode(clock, slark)));
        era = uint32(clock.current());
    }

    function test_schedule_takesEffectByEra_andIsNeverTakenBack() public {
        vm.startPrank(governor);
        vm.expectPartialRevert(IChallengeRules.ChallengeRules_PastEra.selector);
        rules.schedule(3, era);
        rules.schedule(4, era + 1);
        vm.expectEmit();
        emit IChallengeRules.RulesScheduled(era + 2, 3, era);
        rules.schedule(3, era + 2);
        _nextEra();
        _assertVersion(0, 3, era + 2);
        _nextEra();
        _assertVersion(3, 3, era + 2);
        vm.expectPartialRevert(IChallengeRules.ChallengeRules_OlderVersion.selector);
        rules.schedule(2, era + 3);
        rules.schedule(4, era + 3);
        _assertVersion(3, 4, era + 3);
    }

    function test_theBlocksOfRulesAreListed() public {
        uint256 deployedIn = vm.getBlockNumber();
        vm.startPrank(governor);
        vm.roll(1e6);
        rules.schedule(3, era + 1);
        vm.roll(2e6);
        rules.requireSpeed(era + 1);
        assertEq(abi.encodePacked(IEventBlocks(address(rules)).eventBlocks(0, 0)), abi.encode(deployedIn, 1e6, 2e6));
    }

    function test_requireSpeed_canBeCancelledUntilItCounts() public {
        vm.startPrank(governor);
        vm.expectPartialRevert(IChallengeRules.ChallengeRules_PastEra.selector);
        rules.requireSpeed(era);
        rules.requireSpeed(era + 1);
        rules.requireSpeed(0);
        assertEq(rules.speedRequiredFrom(), 0);
        rules.requireSpeed(era + 1);
        _nextEra();
        vm.expectPartialRevert(IChallengeRules.ChallengeRules_AlreadyRequired.selector);
        rules.requireSpeed(0);
    }

    function test_onlyGovernanceChangesRules() public {
        vm.startPrank(keeper);
        vm.expectPartialRevert(IAccessManaged.AccessManagedUnauthorized.selector);
        rules.schedule(3, era + 1);
        vm.expectPartialRevert(IAccessManaged.AccessManagedUnauthorized.selector);
        rules.requireSpeed(era + 1);
    }

    function test_registerSpeed_byOwnerOrHotKey_withinBounds() public {
        vm.expectPartialRevert(IChallengeRules.ChallengeRules_NotProvider.selector);
        rules.registerSpeed(1, 4000);
        vm.prank(_owner(1));
        rules.registerSpeed(1, 1_000_000);
        vm.startPrank(_hotKey(1));
        vm.expectPartialRevert(IChallengeRules.ChallengeRules_BadSpeed.selector);
        rules.registerSpeed(1, 1499);
        vm.expectPartialRevert(IChallengeRules.ChallengeRules_BadSpeed.selector);
        rules.registerSpeed(1, 1_000_001);
        vm.expectEmit();
        emit IChallengeRules.SpeedRegistered(1, era, 1500);
        rules.registerSpeed(1, 1500);
        assertEq(rules.speedOf(1), 1500);
        rules.registerSpeed(1, 0);
        assertEq(rules.speedOf(1), 0);
    }

    function test_requestChallenge_fourTimesAnEra_eachSignatureOnce() public {
        for (uint256 i; i < 4; ++i) {
            bytes memory used = _request(2);
            vm.expectEmit();
            emit IChallengeRules.ChallengeRequested(1, 2);
            rules.requestChallenge(2, 1, used);
            vm.expectRevert(IChallengeRules.ChallengeRules_BadSignature.selector);
            rules.requestChallenge(2, 1, used);
        }
        bytes memory signature = _request(2);
        vm.expectPartialRevert(IChallengeRules.ChallengeRules_TooManyRequests.selector);
        rules.requestChallenge(2, 1, signature);
        vm.expectPartialRevert(IChallengeRules.ChallengeRules_NotMember.selector);
        rules.requestChallenge(5, 1, signature);
        _nextEra();
        rules.requestChallenge(2, 1, _request(2));
    }

    function test_measurements_arePublishedOnce_byAQuorumOfTheirEra() public {
        uint256 slot = challenges.currentSlot();
        (bytes memory gpus, bytes memory responses) = (new bytes(80), new bytes(6));
        bytes32 digest = measurements.reportDigest(slot, gpus, responses);
        (Quorum memory all, Quorum memory half) = (_quorum(era, digest, 0), _quorum(era, digest, 6));
        vm.expectPartialRevert(IMeasurements.Measurements_SlotNotOver.selector);
        measurements.report(slot, gpus, responses, all);
        _endSlot();
        vm.expectPartialRevert(IMeasurements.Measurements_WrongSet.selector);
        measurements.report(slot - 1, gpus, responses, all);
        vm.expectPartialRevert(IMeasurements.Measurements_WrongSet.selector);
        measurements.report(0, gpus, responses, all);
        vm.expectRevert(IMeasurements.Measurements_BadLength.selector);
        measurements.report(slot, responses, responses, all);
        vm.expectRevert(IMeasurements.Measurements_BadLength.selector);
        measurements.report(slot, gpus, gpus, all);
        vm.expectRevert(IOperatorSets.OperatorRegistry_BadSignature.selector);
        measurements.report(slot, gpus, "", all);
        vm.expectPartialRevert(IOperatorSets.OperatorRegistry_NoQuorum.selector);
        measurements.report(slot, gpus, responses, half);
        vm.expectEmit();
        emit IMeasurements.Measured(slot, gpus, responses);
        measurements.report(slot, gpus, responses, all);
        assertEq(measurements.reportOf(slot), digest);
        assertEq(IEventBlocks(address(measurements)).eventBlocks(slot / 24, 0)[0], vm.getBlockNumber());
        vm.expectPartialRevert(IMeasurements.Measurements_Reported.selector);
        measurements.report(slot, gpus, responses, all);
    }

    function _request(uint256 operator) private view returns (bytes memory) {
        return _sign(_secretOf(operator), rules.requestDigest(operator, 1));
    }

    function _assertVersion(uint256 present, uint256 next, uint256 fromEra) private view {
        (uint256 p, uint256 n, uint256 f) = rules.version();
        assertEq(abi.encode(p, n, f), abi.encode(present, next, fromEra));
    }
}
