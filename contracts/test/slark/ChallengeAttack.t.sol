// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {ReentrancyGuardTransient} from "@openzeppelin/contracts/utils/ReentrancyGuardTransient.sol";

import {IChallengeManager, Outcome} from "../../src/interfaces/IChallengeManager.sol";
import {IOperatorSets, Quorum} from "../../src/interfaces/IOperatorSets.sol";
import {IProviderRegistry} from "../../src/interfaces/IProviderRegistry.sol";
import {IStakingManager} from "../../src/interfaces/IStakingManager.sol";
import {ChallengeManager} from "../../src/slark/ChallengeManager.sol";
import {Built} from "../Built.sol";
import {ChallengeBase} from "./ChallengeBase.sol";

/// @dev An arbiter that makes a call of its own whenever it is asked to act.
contract CallingArbiter {
    address private _target;
    bytes private _call;
    uint256 public calls;
    bytes public answer;

    function arm(address target, bytes calldata data) external {
        (_target, _call) = (target, data);
    }

    function judgeFrom(address) external pure returns (uint256) {
        return 1;
    }

    function execute(address, bytes calldata) external returns (bytes memory) {
        ++calls;
        (, answer) = _target.call(_call);
        return "";
    }
}

/// @title  ChallengeAttack: nobody can use a report twice or elsewhere, or prevent a part of its consequences
contract ChallengeAttack is ChallengeBase {
    function setUp() public override {
        super.setUp();
        for (uint256 n = 1; n <= 3; ++n) {
            _provider(n);
        }
    }

    /// Neither the same signature nor a new one over other results counts for a reported slot.
    function test_replay() public {
        _report(1, Outcome.Failed);
        bytes memory results = _result(1, Outcome.Failed);
        uint256 slot = _endSlot();
        Quorum memory quorum = _signed(slot, results, 0);
        challenges.report(slot, SEED, results, "", quorum);
        bytes memory taken = abi.encodeWithSelector(IChallengeManager.ChallengeManager_Reported.selector, slot);
        vm.expectRevert(taken);
        challenges.report(slot, SEED, results, "", quorum);
        _nextEra();
        results = _result(1, Outcome.Failed);
        quorum = _signed(slot, results, 0);
        vm.expectRevert(taken);
        challenges.report(slot, SEED, results, "", quorum);
        _assertStanding(1, 2, 0, true, false);
    }

    /// A signature is for one ChallengeManager.
    function test_replayElsewhere() public {
        ChallengeManager other = ChallengeManager(Built.make("ChallengeManager", abi.encode(_challengeWiring())));
        uint256 slot = _endSlot();
        bytes memory results = _result(1, Outcome.Down);
        Quorum memory quorum = _signed(slot, results, 0);
        vm.expectRevert(IOperatorSets.OperatorRegistry_BadSignature.selector);
        other.report(slot, SEED, results, "", quorum);
    }

    /// Operators that leave cannot decide about slots after their last era.
    function test_aFormerSet() public {
        uint256 era = clock.current();
        for (uint256 n = 2; n <= _operatorCount(); ++n) {
            vm.prank(_operatorOwner(n));
            slark.exit(n);
        }
        _nextEra();
        uint256 slot = _endSlot();
        bytes memory results = _result(1, Outcome.Down);
        bytes32 digest = challenges.reportDigest(slot, SEED, results, "");
        Quorum memory quorum = _quorum(era, digest, 0);
        vm.expectRevert(abi.encodeWithSelector(IChallengeManager.ChallengeManager_WrongSet.selector, era + 1, era));
        challenges.report(slot, SEED, results, "", quorum);
        // The old set's signature, declared as that of the new era.
        quorum.era = uint32(era + 1);
        vm.expectRevert(
            abi.encodeWithSelector(IOperatorSets.OperatorRegistry_WrongPoint.selector, era + 1, quorum.point)
        );
        challenges.report(slot, SEED, results, "", quorum);
    }

    /// With any gas limit the report fails as a whole or has all its consequences.
    function test_littleGas() public {
        for (uint256 i; i < 2; ++i) {
            _report(_endSlot(), bytes.concat(_result(1, Outcome.Failed), _result(2, Outcome.Failed)));
        }
        bytes memory results =
            bytes.concat(_result(1, Outcome.Failed), _result(2, Outcome.Failed), _result(3, Outcome.Down));
        uint256 slot = _endSlot();
        Quorum memory quorum = _signed(slot, results, 0);
        bytes memory call = abi.encodeCall(IChallengeManager.report, (slot, SEED, results, "", quorum));
        uint256 state = vm.snapshotState();
        uint256 accepted;
        for (uint256 gasLimit = 200_000; gasLimit < 1_400_000; gasLimit += 10_000) {
            (bool ok,) = address(challenges).call{gas: gasLimit}(call);
            if (ok) {
                assertEq(_stakeOf(1), STAKE - STAKE / 10);
                assertEq(_stakeOf(2), STAKE - STAKE / 10);
                assertTrue(leases.wasDown(3, slot));
                ++accepted;
            }
            vm.revertToState(state);
        }
        assertGt(accepted, 0);
    }

    /// A number without a provider does not block the others, and its results do not count for a later provider.
    function test_unknownProviders() public {
        for (uint256 i; i < 3; ++i) {
            bytes memory results = bytes.concat(
                _result(1, Outcome.Failed),
                _result(4, Outcome.Failed, 61),
                _result(5, Outcome.Verified),
                _result(6, Outcome.Down),
                _result(type(uint32).max, Outcome.Down)
            );
            _report(_endSlot(), results);
        }
        assertEq(_stakeOf(1), STAKE - STAKE / 10);
        for (uint256 n = 4; n <= 6; ++n) {
            assertEq(_provider(n), n);
        }
        _report(2, Outcome.Passed);
        for (uint256 n = 4; n <= 6; ++n) {
            _assertStanding(n, 0, 0, false, false);
        }
    }

    /// If a provider cannot be punished, the others are.
    function test_aPunishmentThatReverts() public {
        vm.mockCallRevert(address(staking), abi.encodeWithSelector(IStakingManager.seize.selector, 1), "no");
        vm.mockCallRevert(address(registry), abi.encodeWithSelector(IProviderRegistry.setSuspended.selector, 1), "no");
        for (uint256 i; i < 3; ++i) {
            _report(_endSlot(), bytes.concat(_result(1, Outcome.Failed), _result(2, Outcome.Failed)));
        }
        assertEq(_stakeOf(1), STAKE);
        _assertStanding(1, 3, 0, false, false);
        assertEq(_stakeOf(2), STAKE - STAKE / 10);
        _assertStanding(2, 3, 0, true, false);
    }

    /// No called contract can report another slot while a report is being processed.
    function test_reentrancy() public {
        CallingArbiter hostile = new CallingArbiter();
        IChallengeManager.Wiring memory w = _challengeWiring();
        w.arbiter = address(hostile);
        challenges = ChallengeManager(Built.make("ChallengeManager", abi.encode(w)));
        bytes memory results = bytes.concat(_result(1, Outcome.Verified), _result(2, Outcome.Down));
        uint256 first = _endSlot();
        uint256 second = _endSlot();
        Quorum memory quorum = _signed(second, results, 0);
        hostile.arm(address(challenges), abi.encodeCall(IChallengeManager.report, (second, SEED, results, "", quorum)));
        _report(first, results);
        assertEq(hostile.calls(), 2);
        assertEq(hostile.answer(), abi.encodePacked(ReentrancyGuardTransient.ReentrancyGuardReentrantCall.selector));
        assertEq(challenges.reportOf(second), 0);
        challenges.report(second, SEED, results, "", quorum);
    }
}
