// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {AccessManaged} from "@openzeppelin/contracts/access/manager/AccessManaged.sol";
import {AccessManager} from "@openzeppelin/contracts/access/manager/AccessManager.sol";

import {IArbiter} from "../interfaces/IArbiter.sol";
import {IEntryPause} from "../interfaces/IEntryPause.sol";
import {IGuardian} from "../interfaces/IGuardian.sol";

/// @title  Guardian: pauses entry into the market and freezes judges in an emergency, without a vote (SP-52)
/// @notice See IGuardian. This contract has the role for both; the guardian's account has none.
contract Guardian is IGuardian, AccessManaged {
    IEntryPause private immutable TOKENS;
    IEntryPause private immutable REGISTRY;
    IArbiter private immutable ARBITER;

    /// @inheritdoc IGuardian
    address public guardian;
    /// @inheritdoc IGuardian
    bool public paused;
    /// What this contract has set on behalf of governance.
    bool private _pausedForGovernance;
    mapping(address judge => bool) private _frozenForGovernance;

    constructor(address authority, IEntryPause tokens, IEntryPause registry, address account, IArbiter arbiter)
        AccessManaged(authority)
    {
        (TOKENS, REGISTRY, ARBITER, guardian) = (tokens, registry, arbiter, account);
        emit GuardianSet(account);
    }

    /// @inheritdoc IGuardian
    function setGuardian(address account) external restricted {
        guardian = account;
        emit GuardianSet(account);
    }

    /// @inheritdoc IGuardian
    function pause() external {
        _switchTo(true);
        emit EntryPaused(msg.sender);
    }

    /// @inheritdoc IGuardian
    function resume() external {
        _switchTo(false);
        emit EntryResumed(msg.sender);
    }

    /// @inheritdoc IGuardian
    function setFrozen(address judge, bool frozen) external {
        _frozenForGovernance[judge] = _authorise(frozen, isFrozenByGovernance(judge));
        ARBITER.setFrozen(judge, frozen);
    }

    /// @inheritdoc IGuardian
    function isPausedByGovernance() public view returns (bool) {
        return _isByGovernance(TOKENS.entryPausedBy(), _pausedForGovernance)
            || _isByGovernance(REGISTRY.entryPausedBy(), _pausedForGovernance);
    }

    /// @inheritdoc IGuardian
    function isFrozenByGovernance(address judge) public view returns (bool) {
        return _isByGovernance(ARBITER.frozenBy(judge), _frozenForGovernance[judge]);
    }

    function _switchTo(bool on) private {
        _pausedForGovernance = _authorise(on, isPausedByGovernance());
        if (paused == on && msg.sender == guardian) revert Guardian_WrongState(paused);
        paused = on;
        TOKENS.setEntryPaused(on);
        REGISTRY.setEntryPaused(on);
    }

    /// @dev Checks that the caller may switch a pause or a freeze on or off.
    /// @return whether it is governance's afterwards. The guardian cannot make it its own by setting it again.
    function _authorise(bool on, bool wasByGovernance) private view returns (bool) {
        (bool governs,) = AccessManager(authority()).canCall(msg.sender, address(this), msg.sig);
        if (msg.sender != guardian && !governs) revert Guardian_NotAllowed(msg.sender);
        if (on) return wasByGovernance || msg.sender != guardian;
        if (wasByGovernance && !governs) revert Guardian_SetByGovernance();
        return false;
    }

    /// @param setter the caller that the paused contract or the arbiter has seen
    function _isByGovernance(address setter, bool wasForGovernance) private view returns (bool) {
        return setter == address(this) ? wasForGovernance : setter != address(0);
    }
}
