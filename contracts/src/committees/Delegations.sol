// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {SafeERC20} from "@openzeppelin/contracts/token/ERC20/utils/SafeERC20.sol";
import {SafeCast} from "@openzeppelin/contracts/utils/math/SafeCast.sol";
import {Checkpoints} from "@openzeppelin/contracts/utils/structs/Checkpoints.sol";

import {Committee, ICommittees} from "../interfaces/ICommittees.sol";
import {SPON} from "../token/SPON.sol";

/// @title  Delegations: the committees of Committees, and the SPON that each holds
abstract contract Delegations is ICommittees {
    using Checkpoints for Checkpoints.Trace208;
    using SafeCast for uint256;
    using SafeERC20 for SPON;

    /// @dev By unix seconds.
    struct Holding {
        Checkpoints.Trace208 tokens;
        uint128 lockedUntil;
        uint128 withdrawnAt;
    }

    /// A committee is active above this part of the supply.
    uint256 private constant ACTIVE_DIVISOR = 100;

    SPON private immutable TOKEN;

    /// @inheritdoc ICommittees
    uint256 public committeeCount;
    mapping(uint256 committee => bytes32) private _names;
    mapping(uint256 committee => Checkpoints.Trace208) private _totals;
    mapping(uint256 committee => mapping(address account => Holding)) private _holdings;

    constructor(SPON token) {
        TOKEN = token;
    }

    /// @inheritdoc ICommittees
    function found(bytes32 name) public returns (uint256 committee) {
        committee = ++committeeCount;
        _names[committee] = name;
        emit CommitteeFounded(committee, name);
    }

    /// @inheritdoc ICommittees
    function delegate(uint256 committee, uint256 tokens) external {
        if (committee == 0 || committee > committeeCount) revert Committees_Unknown(committee);
        _setDelegation(committee, _holdings[committee][msg.sender].tokens.latest() + tokens);
        TOKEN.safeTransferFrom(msg.sender, address(this), tokens);
    }

    /// @inheritdoc ICommittees
    function withdraw(uint256 committee, uint256 tokens) external {
        (uint256 held, uint256 until) = delegationOf(committee, msg.sender);
        if (tokens > held) revert Committees_TooMuch(held);
        if (block.timestamp < until) revert Committees_Locked(until);
        _holdings[committee][msg.sender].withdrawnAt = block.timestamp.toUint128();
        _setDelegation(committee, held - tokens);
        TOKEN.safeTransfer(msg.sender, tokens);
    }

    /// @inheritdoc ICommittees
    function committeeOf(uint256 committee) external view returns (Committee memory) {
        return Committee(_names[committee], _totals[committee].latest(), _activeTotal(committee) != 0);
    }

    /// @inheritdoc ICommittees
    function delegationOf(uint256 committee, address account) public view returns (uint256, uint256) {
        Holding storage holding = _holdings[committee][account];
        return (holding.tokens.latest(), holding.lockedUntil);
    }

    /// @return wei of a second ago, which no flash loan changes; 0 if the committee was not active then
    function _activeTotal(uint256 committee) internal view returns (uint256) {
        uint256 total = _totals[committee].upperLookupRecent((block.timestamp - 1).toUint48());
        return total * ACTIVE_DIVISOR > TOKEN.getPastTotalSupply(block.timestamp - 1) ? total : 0;
    }

    /// @return wei that the account had at the snapshot; 0 if it has withdrawn any since
    function _lock(uint256 committee, address account, uint256 snapshot, uint256 until) internal returns (uint256) {
        Holding storage holding = _holdings[committee][account];
        holding.lockedUntil = until.toUint128();
        return holding.withdrawnAt > snapshot ? 0 : holding.tokens.upperLookupRecent(snapshot.toUint48());
    }

    function _setDelegation(uint256 committee, uint256 tokens) private {
        uint48 time = block.timestamp.toUint48();
        (uint256 before,) = _holdings[committee][msg.sender].tokens.push(time, tokens.toUint208());
        _totals[committee].push(time, (_totals[committee].latest() + tokens - before).toUint208());
        emit DelegationChanged(committee, msg.sender, tokens);
    }
}
