// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";

import {IArbiter} from "../../src/interfaces/IArbiter.sol";
import {IChallengeManager, Outcome} from "../../src/interfaces/IChallengeManager.sol";
import {IOperatorSets, Quorum} from "../../src/interfaces/IOperatorSets.sol";
import {ChallengeBase} from "../slark/ChallengeBase.sol";
import {ProviderModel} from "./ProviderModel.sol";

/// @title  ChallengeActions: random slots of four providers, whose reports come at once, late, twice or from a minority
abstract contract ChallengeActions is ChallengeBase, ProviderModel {
    uint256 internal constant PROVIDERS = 4;
    /// The leases have to outlast a history.
    uint256 private constant MAX_HALTS = 4;

    struct Answer {
        uint256 provider;
        Outcome outcome;
        uint256 seats;
    }

    /// Slots that have ended and were not reported; some never are.
    uint256[] private _open;
    uint256[] private _reported;
    mapping(uint256 slot => Answer[]) private _answers;
    uint256 private _newest;
    uint256 private _halts;

    /// @notice A day passes without a block.
    function halt() external {
        if (++_halts <= MAX_HALTS) skip(1 days);
    }

    /// @notice A slot passes. `pick` has eight bits for each provider.
    function endSlot(uint256 pick) external {
        uint256 slot = _endSlot();
        for (uint256 n = 1; n <= PROVIDERS; ++n) {
            Outcome outcome = _outcomeOf(n, pick & 0xff);
            if (outcome != Outcome.None) _answers[slot].push(Answer(n, outcome, _seatsFor((pick >> 6) % 4)));
            pick >>= 8;
        }
        _open.push(slot);
    }

    /// @notice Mostly the latest slot. The model leaves out a recent slot of which a part may be paid already.
    function submit(uint256 pick) external {
        if (_open.length == 0) return;
        uint256 index = _open.length - 1 - (pick % 4 == 0 ? pick / 4 % _open.length : 0);
        uint256 slot = _open[index];
        _open[index] = _open[_open.length - 1];
        _open.pop();
        if (_eraOf(slot) + 1 < clock.current()) return;
        if (_isRecent(slot) && slot * challenges.slotLength() + HOLDBACK < vm.getBlockTimestamp()) return;

        Answer[] storage answers = _answers[slot];
        uint256[PROVIDERS + 1] memory stakes;
        bool[PROVIDERS + 1] memory suspended;
        for (uint256 n = 1; n <= PROVIDERS; ++n) {
            (stakes[n], suspended[n]) = (_stakeOf(n), _isSuspended(n));
        }
        _reported.push(slot);
        bool isNewest = slot > _newest;
        if (isNewest) _newest = slot;
        Outcome[PROVIDERS + 1] memory outcomes;
        for (uint256 i; i < answers.length; ++i) {
            outcomes[answers[i].provider] = answers[i].outcome;
            _expect(slot, answers[i].provider, answers[i].outcome, answers[i].seats, isNewest);
        }
        _report(slot, _resultsOf(answers));
        for (uint256 n = 1; n <= PROVIDERS; ++n) {
            bool isPunished = _stakeOf(n) < stakes[n] || (_isSuspended(n) && !suspended[n]) || leases.wasDown(n, slot);
            if (isPunished) assertTrue(outcomes[n] == Outcome.Failed || outcomes[n] == Outcome.Down, "C3");
            if (suspended[n] && !_isSuspended(n)) assertTrue(outcomes[n] == Outcome.Verified, "C4");
        }
    }

    /// @notice Other results for a slot that was reported, signed by all operators.
    function reportAgain(uint256 pick) external {
        if (_reported.length == 0) return;
        uint256 slot = _reported[_reported.length - 1 - pick % (_reported.length < 20 ? _reported.length : 20)];
        bytes memory results = _allAs(pick % 2 == 0 ? Outcome.Failed : Outcome.Down);
        Quorum memory quorum = _signed(slot, results, 0);
        vm.expectRevert(abi.encodeWithSelector(IChallengeManager.ChallengeManager_Reported.selector, slot));
        challenges.report(slot, SEED, results, "", quorum);
    }

    /// @notice Two of four operators condemn everybody.
    function reportAsMinority(uint256 pick) external {
        if (_open.length == 0) return;
        uint256 slot = _open[_open.length - 1];
        if (_eraOf(slot) + 1 < clock.current()) return;
        bytes memory results = _allAs(Outcome.Down);
        Quorum memory quorum = _signed(slot, results, pick % 2 == 0 ? 6 : 24);
        vm.expectPartialRevert(IOperatorSets.OperatorRegistry_NoQuorum.selector);
        challenges.report(slot, SEED, results, "", quorum);
    }

    // ---------------------------------------------------------------- internals

    function _isRecent(uint256 slot) internal view override returns (bool) {
        return (slot + 1) * challenges.slotLength() + HOLDBACK > vm.getBlockTimestamp();
    }

    /// @dev The slash limit has invariants of its own.
    function _nextSlashOf(uint256 provider) internal view override returns (uint256) {
        return Math.min(_stakeOf(provider) * SLASH_BP / 10_000, IArbiter(arbiter).slashableNow(provider));
    }

    /// @dev Providers mostly continue as before: a third of all results are failures, another third silence.
    function _outcomeOf(uint256 provider, uint256 pick) private view returns (Outcome) {
        uint256 kind = pick % 8;
        if (kind == 0) return Outcome.None;
        if (kind < 3) return Outcome.Down;
        if (kind < 6) return Outcome.Failed;
        // Some operators do not know the standing yet.
        (uint256 failures,, bool suspended, bool verified) = challenges.standingOf(provider);
        bool isClean = failures == 0 && !suspended && verified;
        return isClean || pick >> 3 & 3 == 0 ? Outcome.Passed : Outcome.Verified;
    }

    function _resultsOf(Answer[] storage answers) private view returns (bytes memory results) {
        for (uint256 i; i < answers.length; ++i) {
            results = bytes.concat(results, _result(answers[i].provider, answers[i].outcome, answers[i].seats));
        }
    }

    function _allAs(Outcome outcome) private pure returns (bytes memory results) {
        for (uint256 n = 1; n <= PROVIDERS; ++n) {
            results = bytes.concat(results, _result(n, outcome, 61));
        }
    }
}
