// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Outcome} from "../../src/interfaces/IChallengeManager.sol";
import {Quorum} from "../../src/interfaces/IOperatorSets.sol";
import {ChallengeBase} from "../slark/ChallengeBase.sol";

/// @title  ReportGas: gas of a slot's report as a whole transaction, by numbers of providers and of silent operators
/// @notice Runs isolated and is stored in snapshots/report.json, as in Gas.t.sol. All providers have passed before.
/// forge-config: default.isolate = true
contract ReportGasTest is ChallengeBase {
    uint256 private constant PROVIDERS = 1000;

    function _operatorCount() internal pure override returns (uint256) {
        return 100;
    }

    function setUp() public override {
        super.setUp();
        for (uint256 n = 1; n <= PROVIDERS; ++n) {
            _providerWith(n, _record(_hotKey(n)), 0);
        }
        for (uint256 from = 1; from <= PROVIDERS; from += 100) {
            _report(_endSlot(), _results(from, 100, Outcome.Verified, 5));
        }
    }

    function test_passed_10() public {
        _measure("passed_10", 10, Outcome.Passed, 0, 300_000);
    }

    function test_passed_100() public {
        _measure("passed_100", 100, Outcome.Passed, 0, 300_000);
    }

    function test_passed_1000() public {
        _measure("passed_1000", 1000, Outcome.Passed, 0, 1_200_000);
    }

    function test_passed_10_silent_30() public {
        _measure("passed_10_silent_30", 10, Outcome.Passed, 30, 600_000);
    }

    function test_passed_1000_silent_30() public {
        _measure("passed_1000_silent_30", 1000, Outcome.Passed, 30, 1_500_000);
    }

    /// The first slot of downtime, the second, which suspends, and the pass that lifts the suspension.
    function test_down_100() public {
        _measure("down_100", 100, Outcome.Down, 0, 3_000_000);
        _measure("suspended_100", 100, Outcome.Down, 0, 4_500_000);
        // Arbiter checks each of 200 calls against its list, and is optimised for room in the code.
        _measure("verified_100", 100, Outcome.Verified, 0, 3_550_000);
    }

    function _measure(string memory name, uint256 count, Outcome outcome, uint256 silent, uint256 budget) private {
        bytes memory results = _results(1, count, outcome, 5);
        uint256 slot = _endSlot();
        Quorum memory quorum = _signed(slot, results, ((1 << silent) - 1) << 1);
        challenges.report(slot, SEED, results, "", quorum);
        assertLe(vm.snapshotGasLastCall("report", name), budget, name);
        assertFalse(challenges.isIncomplete(slot));
    }
}
