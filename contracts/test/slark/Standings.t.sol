// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IChallengeManager, Outcome} from "../../src/interfaces/IChallengeManager.sol";
import {Quorum} from "../../src/interfaces/IOperatorSets.sol";
import {ProviderRecord} from "../../src/interfaces/IProviderRegistry.sol";
import {IStakingManager} from "../../src/interfaces/IStakingManager.sol";
import {ResourcesWord} from "../../src/lib/ResourcesWord.sol";
import {Arbiter} from "../../src/market/Arbiter.sol";
import {ChallengeBase} from "./ChallengeBase.sol";

/// @title  Standings: what results mean for providers
contract StandingsTest is ChallengeBase {
    /// CPU, memory and disk, as in `_result`.
    uint256 private constant MARKS = 7;

    function setUp() public override {
        super.setUp();
        _provider(1);
        _provider(2);
    }

    // ---------------------------------------------------------------- passes

    function test_verified_setsTheMarksOfWhatWasAsked() public {
        _assertStanding(1, 0, 0, false, false);
        _report(1, Outcome.Verified);
        assertEq(_marksOf(1), MARKS);
        _assertStanding(1, 0, 0, false, true);
        _assertStanding(2, 0, 0, false, false);
    }

    /// Operators that did not know yet that it was not verified.
    function test_passed_alsoVerifies() public {
        _report(1, Outcome.Passed);
        _assertStanding(1, 0, 0, false, true);
    }

    function test_passed_endsARowOfFailures() public {
        _report(1, Outcome.Verified);
        _report(1, Outcome.Failed);
        _assertStanding(1, 1, 0, false, true);
        _report(1, Outcome.Passed);
        _assertStanding(1, 0, 0, false, true);
        _report(1, Outcome.Failed);
        _assertStanding(1, 1, 0, false, true);
    }

    function test_growthNeedsANewPass() public {
        _report(1, Outcome.Verified);
        _setCores(8);
        _assertStanding(1, 0, 0, false, true);
        _setCores(1000);
        _assertStanding(1, 0, 0, false, false);
        _report(1, Outcome.Verified);
        _assertStanding(1, 0, 0, false, false); // the task of that slot was for the small machine
        _report(1, Outcome.Verified);
        _assertStanding(1, 0, 0, false, true);
    }

    function _setCores(uint256 cores) private {
        ProviderRecord memory record = _record(_hotKey(1));
        record.capacity = ResourcesWord.pack(cores * 1000, 4096, 65_536, 0, 0, 3, 0, "");
        vm.prank(_owner(1));
        registry.setRecord(1, record);
    }

    // ---------------------------------------------------------------- failures

    function test_failed_fromTheThirdOnIsNotBilled() public {
        uint256 lease = _active();
        _fail(28);
        leases.settle(lease);
        assertEq(leases.paidSeconds(lease), 2 hours - 4);
        _assertStanding(1, 3, 0, true, false);
    }

    function test_failed_theSecondSuspendsAndTheThirdSlashes() public {
        _report(1, Outcome.Verified);
        _report(1, Outcome.Failed);
        _assertStanding(1, 1, 0, false, true);

        bytes memory results = _result(1, Outcome.Failed);
        uint256 slot = _endSlot();
        Quorum memory quorum = _signed(slot, results, 0);
        vm.expectEmit(address(challenges));
        emit IChallengeManager.ProviderPunished(1, slot, 2, 0);
        challenges.report(slot, SEED, results, "", quorum);
        _assertStanding(1, 2, 0, true, false);
        assertEq(_stakeOf(1), STAKE);

        results = _result(1, Outcome.Failed);
        slot = _endSlot();
        quorum = _signed(slot, results, 0);
        vm.expectEmit(address(staking));
        emit IStakingManager.StakeSlashed(1, STAKE / 10, arbiter, "failed challenges");
        vm.expectEmit(address(challenges));
        emit IChallengeManager.ProviderPunished(1, slot, 3, STAKE / 10);
        challenges.report(slot, SEED, results, "", quorum);
        _assertStanding(1, 3, 0, true, false);
        assertEq(_stakeOf(1), STAKE - STAKE / 10);

        _report(1, Outcome.Failed);
        _assertStanding(1, 3, 0, true, false);
        assertEq(_stakeOf(1), STAKE - STAKE / 10, "one slash for each row of failures");
    }

    function test_failed_needsMoreSeatsEachTime() public {
        uint256[3] memory needed = [uint256(5), 21, 61];
        for (uint256 i; i < 3; ++i) {
            if (i != 0) {
                _report(_endSlot(), _result(1, Outcome.Failed, needed[i] - 1));
                (uint256 before,,,) = challenges.standingOf(1);
                assertEq(before, i);
            }
            _report(_endSlot(), _result(1, Outcome.Failed, needed[i]));
            (uint256 failures,,,) = challenges.standingOf(1);
            assertEq(failures, i + 1);
        }
    }

    /// Otherwise a provider could take its stake out after the first failure.
    function test_failed_slashesUnbondingStake() public {
        _report(1, Outcome.Failed);
        address owner = _owner(1);
        uint256 shares = staking.sharesOf(1, owner);
        vm.prank(owner);
        staking.unstake(1, shares);
        _report(1, Outcome.Failed);
        _report(1, Outcome.Failed);
        assertApproxEqAbs(_stakeOf(1), STAKE - STAKE / 10, 1);
    }

    function test_failed_withoutStake() public {
        _providerWith(3, _record(_hotKey(3)), 0);
        for (uint256 i; i < 3; ++i) {
            _report(3, Outcome.Failed);
        }
        _assertStanding(3, 3, 0, true, false);
    }

    // ---------------------------------------------------------------- silence

    function test_down_theSecondSlotRunningSuspends() public {
        _report(1, Outcome.Verified);
        uint256 slot = _report(1, Outcome.Down);
        assertTrue(leases.wasDown(1, slot));
        _assertStanding(1, 0, 1, false, true);
        _report(1, Outcome.Down);
        _assertStanding(1, 0, 2, true, false);
        _report(1, Outcome.Down);
        _assertStanding(1, 0, 3, true, false);
        assertEq(_stakeOf(1), STAKE);
    }

    /// A provider that answered in between has no result for that slot unless it was challenged.
    function test_down_notInARow() public {
        _report(1, Outcome.Down);
        _report(2, Outcome.Down);
        _assertStanding(1, 0, 0, false, false);
        _report(1, Outcome.Down);
        _assertStanding(1, 0, 1, false, false);
    }

    /// Otherwise a provider could switch itself off after each failure.
    function test_down_doesNotEndARowOfFailures() public {
        _report(1, Outcome.Failed);
        _report(1, Outcome.Down);
        _report(1, Outcome.Failed);
        _assertStanding(1, 2, 0, true, false);
    }

    function test_standingOf_countsAnEraOfSilenceAtMost() public {
        for (uint256 i; i < 26; ++i) {
            _report(1, Outcome.Down);
        }
        _assertStanding(1, 0, 24, true, false);
    }

    // ---------------------------------------------------------------- suspensions

    function test_onlyVerifiedLiftsASuspension() public {
        _report(1, Outcome.Down);
        _report(1, Outcome.Down);
        _report(1, Outcome.Passed);
        _assertStanding(1, 0, 0, true, false);
        _report(1, Outcome.Verified);
        _assertStanding(1, 0, 0, false, true);
    }

    function test_aSuspensionByGovernanceStays() public {
        vm.prank(governor);
        registry.setSuspended(1, true);
        _report(1, Outcome.Down);
        _report(1, Outcome.Down);
        _report(1, Outcome.Verified);
        assertTrue(_isSuspended(1));
        (,, bool suspended, bool verified) = challenges.standingOf(1);
        assertFalse(suspended);
        assertTrue(verified);
    }

    /// If the second failure could not suspend the provider, the third does.
    function test_aSuspensionIsTriedAgain() public {
        vm.prank(governor);
        registry.setSuspended(1, true);
        _report(1, Outcome.Failed);
        _report(1, Outcome.Failed);
        vm.prank(governor);
        registry.setSuspended(1, false);
        _report(1, Outcome.Failed);
        _assertStanding(1, 3, 0, true, false);
    }

    // ---------------------------------------------------------------- the right to act

    function test_withoutTheRightToActThereAreNoConsequences() public {
        vm.prank(governor);
        Arbiter(arbiter).dismiss(address(challenges));
        uint256 slot = _report(1, Outcome.Down);
        assertFalse(leases.wasDown(1, slot));
        _report(1, Outcome.Verified);
        _report(1, Outcome.Failed);
        _assertStanding(1, 0, 0, false, false);

        vm.prank(governor);
        Arbiter(arbiter).appoint(address(challenges));
        _report(1, Outcome.Failed);
        _assertStanding(1, 0, 0, false, false);
        skip(JUDGE_DELAY);
        _report(1, Outcome.Failed);
        _assertStanding(1, 1, 0, false, false);
    }

    /// A provider may have passed since.
    function test_aLateReportOnlyStopsTheBilling() public {
        uint256 late = _endSlot();
        _report(1, Outcome.Verified);
        _report(late, bytes.concat(_result(1, Outcome.Down), _result(2, Outcome.Failed)));
        assertTrue(leases.wasDown(1, late));
        _assertStanding(1, 0, 0, false, true);
        _assertStanding(2, 0, 0, false, false);
    }

    function test_aReportAfterAHaltCountsWithoutItsDowntime() public {
        uint256 slot = _endSlot();
        skip(1 days);
        _report(slot, bytes.concat(_result(1, Outcome.Down), _result(2, Outcome.Failed)));
        assertFalse(leases.wasDown(1, slot));
        _assertStanding(2, 1, 0, false, false);
    }

    // ---------------------------------------------------------------- many providers

    /// Providers on both sides of the border between two storage slots keep their own standing.
    function test_neighbours() public {
        for (uint256 n = 3; n <= 66; ++n) {
            _providerWith(n, _record(_hotKey(n)), 0);
        }
        bytes memory results = bytes.concat(
            _result(1, Outcome.Failed),
            _result(62, Outcome.Verified),
            _result(63, Outcome.Failed),
            _result(64, Outcome.Verified),
            _result(65, Outcome.Failed)
        );
        _report(_endSlot(), results);
        for (uint256 n = 1; n <= 66; ++n) {
            bool failed = n == 1 || n == 63 || n == 65;
            _assertStanding(n, failed ? 1 : 0, 0, false, n == 62 || n == 64);
        }
    }
}
