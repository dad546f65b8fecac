// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IArbiter} from "../../src/interfaces/IArbiter.sol";
import {IChallengeManager, Outcome} from "../../src/interfaces/IChallengeManager.sol";
import {Harm} from "../../src/interfaces/IPenalties.sol";
import {Terms} from "../../src/lib/Types.sol";
import {EraBase} from "../rewards/EraBase.sol";

/// @title  GasCap: the largest transactions that anybody needs fit into EIP-7825's limit, with a fifth as margin
/// @notice `tools/soak gas` runs it with GAS_CAP_PROVIDERS=10000.
/// forge-config: default.isolate = true
contract GasCapTest is EraBase {
    uint256 private constant LIMIT = (uint256(1) << 24) * 10 / 12;

    uint256 private providers;
    uint256 private largest;

    /// A call frees its memory, but forge copies the whole state for each. So one call adds a hundred.
    function addProviders(uint256 first) external {
        for (uint256 n = first; n < first + 100 && n <= providers; ++n) {
            _providerWith(n, _record(_hotKey(n)), 50e18);
        }
    }

    function test_reportsAboutAllProviders() public {
        providers = vm.envOr("GAS_CAP_PROVIDERS", uint256(330));
        for (uint256 n = 2; n <= providers; n += 100) {
            this.addProviders(n);
        }
        _reportAll(Outcome.Verified);
        _reportAll(Outcome.Passed);
        // The second of these slots is the first of a word of downtime.
        vm.warp(((challenges.currentSlot() | 0xff) + 256) * 1 hours);
        _reportAll(Outcome.Down);
        uint256 slot = _reportAll(Outcome.Down);
        assertTrue(_isSuspended(providers) && leases.wasDown(providers, slot));
        _reportAll(Outcome.Verified);
        for (uint256 i; i < 3; ++i) {
            _reportAll(Outcome.Failed);
        }
        assertEq(IArbiter(arbiter).seizureCount(), providers);
        assertEq(_stakeOf(providers), 45e18);
        vm.prank(governor);
        IArbiter(arbiter).giveBack(1, providers);
        _checkGas();
        emit log_named_uint("largest transaction", largest);
    }

    /// Fifty leases of the longest duration, with pauses, whose provider was down every other hour.
    function test_aReleaseWithTheLongestHistory() public {
        Harm[] memory harms = new Harm[](50);
        Terms memory terms = _terms();
        (terms.duration, terms.maxRate) = (180 days, 1e12);
        for (uint256 i; i < harms.length; ++i) {
            harms[i] = Harm(uint64(_create(terms, _specOf(100, 64, 64, 0, 0))), 1 hours);
            _bid(1, harms[i].lease, terms.maxRate);
            _resolve(harms[i].lease);
            _confirm(harms[i].lease);
        }
        this.passHalfAYear(harms.length);
        vm.prank(governor);
        penalties.punish(1, 1000, bob, harms, "");
        _checkGas();
        skip(10 days);
        penalties.release(1, bob, harms);
        _checkGas();
        assertEq(spon.balanceOf(tenant), 50 * 1 hours * 1e12);
        emit log_named_uint("largest transaction", largest);
    }

    function passHalfAYear(uint256 count) external {
        uint256[] memory down = new uint256[](1);
        down[0] = 1;
        address hotKey = _hotKey(1);
        for (uint256 pause; pause < 16; ++pause) {
            uint256 since = vm.getBlockTimestamp() + 1 days;
            skip(11 days);
            for (uint256 hour = 1; hour < 11 * 24; hour += 2) {
                vm.prank(arbiter);
                leases.recordDowntime(vm.getBlockTimestamp() / 1 hours - hour, down);
            }
            vm.startPrank(hotKey);
            for (uint256 lease = 1; lease <= count; ++lease) {
                leases.pause(lease, since);
                leases.resume(lease);
            }
            vm.stopPrank();
        }
    }

    function test_onlyTheReportedResultsAreContinued() public {
        providers = 500;
        bytes memory results = _results(1, providers, Outcome.Down, 5);
        uint256 slot = _endSlot();
        _report(slot, results);
        assertFalse(leases.wasDown(providers, slot));
        vm.expectPartialRevert(IChallengeManager.ChallengeManager_NothingToContinue.selector);
        challenges.continueReport(slot, _results(1, providers, Outcome.Failed, 5));
        _report(1, Outcome.Verified);
        challenges.continueReport(slot, results);
        assertTrue(leases.wasDown(providers, slot), "also after a later report");
        vm.expectPartialRevert(IChallengeManager.ChallengeManager_NothingToContinue.selector);
        challenges.continueReport(slot, results);
    }

    function _reportAll(Outcome outcome) private returns (uint256 slot) {
        bytes memory results = _results(1, providers, outcome, 61);
        slot = _endSlot();
        _report(slot, results);
        _checkGas();
        // Encoded once, since memory is not freed.
        bytes memory call_ = abi.encodeCall(IChallengeManager.continueReport, (slot, results));
        address manager_ = address(challenges);
        while (challenges.isIncomplete(slot)) {
            bool ok;
            assembly ("memory-safe") {
                ok := call(gas(), manager_, 0, add(call_, 0x20), mload(call_), 0, 0)
            }
            _checkGas();
            assertTrue(ok);
        }
    }

    function _checkGas() private {
        uint256 gas = vm.lastCallGas().gasTotalUsed;
        assertLe(gas, LIMIT);
        if (gas > largest) largest = gas;
    }
}
