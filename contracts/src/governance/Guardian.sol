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
        _onlyGuardian();
        ARBITER.setFrozen(judge, frozen);
    }

    function _switchTo(bool on) private {
        _onlyGuardian();
        if (paused == on) revert Guardian_WrongState(paused);
        paused = on;
        TOKENS.setEntryPaused(on);
        REGISTRY.setEntryPaused(on);
    }

    function _onlyGuardian() private view {
        (bool governs,) = AccessManager(authority()).canCall(msg.sender, address(this), msg.sig);
        if (msg.sender != guardian && !governs) revert Guardian_NotAllowed(msg.sender);
    }
}
