// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {AccessManaged} from "@openzeppelin/contracts/access/manager/AccessManaged.sol";
import {TimelockController} from "@openzeppelin/contracts/governance/TimelockController.sol";
import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {SafeCast} from "@openzeppelin/contracts/utils/math/SafeCast.sol";

import {CouncilMotion, CouncilMotionState, ICouncil} from "../interfaces/ICouncil.sol";
import {SPON} from "../token/SPON.sol";
import {Elections} from "./Elections.sol";

/// @title  Council: the motions of its members (SB-10)
/// @notice See ICouncil.
contract Council is Elections {
    using SafeCast for uint256;

    uint8 private constant UPGRADE = 7;
    uint256 private constant GRACE = 14 days;
    uint256 private constant MAX_TITLE_BYTES = 2000;

    TimelockController private immutable TIMELOCK;
    uint256 private immutable DELAY;

    /// @inheritdoc ICouncil
    uint256 public motionCount;
    address[] private _general;
    mapping(uint256 motion => CouncilMotion) private _motions;
    mapping(uint256 motion => mapping(address member => bool)) private _hasApproved;

    /// @param delay seconds for which a motion that has passed waits
    /// @param general contracts whose calls are no upgrades
    constructor(
        address authority,
        SPON token,
        uint256 quorumBp,
        TimelockController timelock,
        uint256 delay,
        address[] memory general
    ) AccessManaged(authority) Elections(token, quorumBp) {
        (TIMELOCK, DELAY, _general) = (timelock, delay, general);
    }

    /// @inheritdoc ICouncil
    function propose(string calldata title, address[] calldata targets, bytes[] calldata calls)
        external
        returns (uint256 motion)
    {
        if (targets.length == 0 || targets.length != calls.length || bytes(title).length > MAX_TITLE_BYTES) {
            revert Council_BadCalls();
        }
        motion = ++motionCount;
        CouncilMotion storage m = _motions[motion];
        (m.term, m.needed, m.until) = (_term, MAJORITY, (block.timestamp + GRACE).toUint40());
        (m.title, m.targets) = (title, targets);
        for (uint256 i; i < targets.length; ++i) {
            m.calls.push(calls[i]);
            if (!_has(_general, targets[i])) m.needed = UPGRADE;
        }
        approve(motion);
    }

    /// @inheritdoc ICouncil
    function approve(uint256 motion) public {
        if (!_has(_members, msg.sender)) revert Council_NotMember(msg.sender);
        CouncilMotion storage m = _in(motion, CouncilMotionState.Open);
        if (_hasApproved[motion][msg.sender]) revert Council_AlreadyApproved(msg.sender);
        _hasApproved[motion][msg.sender] = true;
        if (++m.approvals == m.needed) {
            uint256 delay = Math.max(DELAY, TIMELOCK.getMinDelay());
            (m.state, m.until) = (CouncilMotionState.Waiting, (block.timestamp + delay).toUint40());
            TIMELOCK.scheduleBatch(m.targets, new uint256[](m.targets.length), m.calls, 0, _salt(motion), delay);
        }
        emit CouncilMotionChanged(motion, m.state, m.approvals);
    }

    /// @inheritdoc ICouncil
    function execute(uint256 motion) external {
        CouncilMotion storage m = _in(motion, CouncilMotionState.Ready);
        m.state = CouncilMotionState.Executed;
        emit CouncilMotionChanged(motion, m.state, m.approvals);
        TIMELOCK.executeBatch(m.targets, new uint256[](m.targets.length), m.calls, 0, _salt(motion));
    }

    /// @inheritdoc ICouncil
    function cancel(uint256 motion) external restricted {
        CouncilMotion storage m = _motions[motion];
        if (_stateOf(m) > CouncilMotionState.Ready) revert Council_WrongState(_stateOf(m));
        m.state = CouncilMotionState.Cancelled;
        emit CouncilMotionChanged(motion, m.state, m.approvals);
    }

    /// @inheritdoc ICouncil
    function motionOf(uint256 motion) external view returns (CouncilMotion memory shown) {
        shown = _motions[motion];
        shown.state = _stateOf(_motions[motion]);
    }

    function _in(uint256 motion, CouncilMotionState state) private view returns (CouncilMotion storage m) {
        m = _motions[motion];
        if (_stateOf(m) != state) revert Council_WrongState(_stateOf(m));
    }

    function _stateOf(CouncilMotion storage m) private view returns (CouncilMotionState) {
        if (m.state > CouncilMotionState.Waiting) return m.state;
        uint256 expiresAt = m.until + (m.state == CouncilMotionState.Waiting ? GRACE : 0);
        if (m.term != _term || block.timestamp >= expiresAt) return CouncilMotionState.Expired;
        return block.timestamp < m.until ? m.state : CouncilMotionState.Ready;
    }

    function _salt(uint256 motion) private view returns (bytes32) {
        return keccak256(abi.encode(address(this), motion));
    }
}
