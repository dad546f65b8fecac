// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Outcome} from "../../src/interfaces/IChallengeManager.sol";

/// @title  ProviderModel: the consequences of results, written down a second time from the rules in IChallengeManager
abstract contract ProviderModel {
    struct Model {
        uint256 failures;
        bool suspended;
        bool verified;
        uint256 slashed; // wei
    }

    mapping(uint256 provider => Model) internal models;
    mapping(uint256 provider => mapping(uint256 slot => bool)) internal wasDown;

    /// @param isNewest false when a later slot was reported before
    function _expect(uint256 slot, uint256 provider, Outcome outcome, uint256 seats, bool isNewest) internal {
        Model storage m = models[provider];
        if (outcome == Outcome.Down && _isRecent(slot)) wasDown[provider][slot] = true;
        if (!isNewest) return;
        if (outcome == Outcome.Passed || outcome == Outcome.Verified) {
            m.failures = 0;
            if (outcome == Outcome.Verified) m.suspended = false;
            if (!m.suspended) m.verified = true;
        } else if (outcome == Outcome.Failed) {
            if (seats < _seatsFor(m.failures + 1)) return;
            if (m.failures >= 2 && _isRecent(slot)) wasDown[provider][slot] = true;
            if (m.failures == 3) return;
            ++m.failures;
            if (m.failures == 3) m.slashed += _nextSlashOf(provider);
            if (m.failures > 1) (m.suspended, m.verified) = (true, false);
        } else if (wasDown[provider][slot - 1]) {
            (m.suspended, m.verified) = (true, false);
        }
    }

    /// @return whether the slot can still be recorded as downtime
    function _isRecent(uint256 slot) internal view virtual returns (bool);

    /// @return wei that a third failure takes now
    function _nextSlashOf(uint256 provider) internal view virtual returns (uint256);

    /// @return seats that this failure in a row needs
    function _seatsFor(uint256 failure) internal pure returns (uint256 seats) {
        return failure == 1 ? 5 : failure == 2 ? 21 : 61;
    }
}
