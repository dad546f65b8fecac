// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {AccessManaged} from "@openzeppelin/contracts/access/manager/AccessManaged.sol";
import {IAccessManager} from "@openzeppelin/contracts/access/manager/IAccessManager.sol";
import {SafeCast} from "@openzeppelin/contracts/utils/math/SafeCast.sol";

import {ICommittees, Motion, MotionState, Power} from "../interfaces/ICommittees.sol";
import {IGuardian} from "../interfaces/IGuardian.sol";
import {SPON} from "../token/SPON.sol";
import {Delegations} from "./Delegations.sol";

/// @title  Committees: motions, votes and powers (SS-13)
/// @notice See ICommittees.
contract Committees is Delegations, AccessManaged {
    using SafeCast for uint256;

    /// @notice A committee that a deployment founds, with its power.
    struct Founding {
        bytes32 name;
        address power;
        uint32 delay;
    }

    uint256 private constant VOTING_PERIOD = 5 days;
    uint256 private constant GRACE = 14 days;
    uint256 private constant MIN_DELAY = 1 hours;
    uint256 private constant MAX_DELAY = 30 days;

    IGuardian private immutable GUARDIAN;
    /// A vote locks the voter's tokens, so governance must not choose who votes in another's name. The code of AppMining
    /// passes on only the vote of its own caller.
    address private immutable APP_MINING;

    /// @inheritdoc ICommittees
    uint256 public motionCount;
    /// @inheritdoc ICommittees
    mapping(uint256 motion => mapping(address voter => uint256)) public votesOf;
    mapping(address power => Power) private _powers;
    mapping(uint256 motion => Motion) private _motions;

    constructor(address authority, SPON token, IGuardian guardian, Founding[] memory first, address appMining)
        Delegations(token)
        AccessManaged(authority)
    {
        GUARDIAN = guardian;
        APP_MINING = appMining;
        for (uint256 i; i < first.length; ++i) {
            _setPower(first[i].power, found(first[i].name).toUint32(), first[i].delay);
        }
    }

    /// @inheritdoc ICommittees
    function vote(uint256 motion, bool support) external {
        if (_motions[motion].isBallot) revert Committees_NotPower(msg.sender);
        _vote(motion, msg.sender, support);
    }

    /// @inheritdoc ICommittees
    function cancel(uint256 motion) external {
        (bool governs,) = IAccessManager(authority()).canCall(msg.sender, address(this), msg.sig);
        if (!governs && msg.sender != GUARDIAN.guardian()) revert Committees_NotGuardian(msg.sender);
        _unclosed(motion).state = MotionState.Cancelled;
        emit MotionCancelled(motion);
    }

    /// @inheritdoc ICommittees
    function setPower(address power, uint32 committee, uint32 delay) external restricted {
        _setPower(power, committee, delay);
    }

    /// @inheritdoc ICommittees
    function open(bool isBallot) external returns (uint256 motion) {
        Power memory power = _powers[msg.sender];
        if (power.committee == 0) revert Committees_NotPower(msg.sender);
        uint256 total = _activeTotal(power.committee);
        if (total == 0) revert Committees_Inactive(power.committee);
        motion = ++motionCount;
        Motion storage m = _motions[motion];
        (m.power, m.committee, m.grant, m.isBallot) = (msg.sender, power.committee, power.grant, isBallot);
        (m.endsAt, m.total) = ((block.timestamp + VOTING_PERIOD).toUint40(), total.toUint96());
        emit MotionOpened(motion, msg.sender, power.committee);
    }

    /// @inheritdoc ICommittees
    function voteFor(uint256 motion, address voter) external returns (uint256) {
        if (msg.sender != APP_MINING || _motions[motion].power != msg.sender) revert Committees_NotPower(msg.sender);
        return _vote(motion, voter, true);
    }

    /// @inheritdoc ICommittees
    function close(uint256 motion) external returns (MotionState state, uint256 votes) {
        Motion storage m = _unclosed(motion);
        if (m.power != msg.sender) revert Committees_NotPower(msg.sender);
        state = _stateOf(m);
        if (state <= MotionState.Waiting) revert Committees_Undecided(motion);
        (m.state, m.isClosed, votes) = (state, true, m.yes + m.no);
        emit MotionClosed(motion, state);
    }

    /// @inheritdoc ICommittees
    function powerOf(address power) external view returns (Power memory) {
        return _powers[power];
    }

    /// @inheritdoc ICommittees
    function motionOf(uint256 motion) external view returns (Motion memory shown) {
        shown = _motions[motion];
        shown.state = _stateOf(_motions[motion]);
    }

    function _setPower(address power, uint32 committee, uint32 delay) private {
        if (committee > committeeCount) revert Committees_Unknown(committee);
        if (committee != 0 && (delay < MIN_DELAY || delay > MAX_DELAY)) revert Committees_BadDelay(delay);
        _powers[power] = Power(committee, delay, _powers[power].grant + 1);
        emit PowerSet(power, committee, delay);
    }

    function _vote(uint256 motion, address voter, bool support) private returns (uint256 votes) {
        Motion storage m = _motions[motion];
        if (block.timestamp >= m.endsAt || _stateOf(m) > MotionState.Waiting) revert Committees_VoteEnded(motion);
        votes = _lock(m.committee, voter, m.endsAt - VOTING_PERIOD - 1, block.timestamp + VOTING_PERIOD);
        if (votes == 0 || votesOf[motion][voter] != 0) revert Committees_NoVotes(voter);
        votesOf[motion][voter] = votes;
        // Tokens that have left cannot vote, so a short loan does not put a majority out of reach.
        uint256 present = _activeTotal(m.committee);
        if (present != 0 && present < m.total) m.total = present.toUint96();
        uint256 side = support ? (m.yes += votes.toUint96()) : (m.no += votes.toUint96());
        if (m.readyAt == 0 && side * 2 > m.total) {
            m.readyAt = ((m.isBallot ? m.endsAt : block.timestamp) + _powers[m.power].delay).toUint40();
        }
        emit MotionVoted(motion, voter, support, votes);
    }

    function _unclosed(uint256 motion) private view returns (Motion storage m) {
        m = _motions[motion];
        if (m.endsAt == 0 || m.isClosed) revert Committees_Closed(motion);
    }

    function _stateOf(Motion storage m) private view returns (MotionState) {
        if (m.state != MotionState.Open) return m.state;
        if (m.grant != _powers[m.power].grant) return MotionState.Cancelled;
        if (m.readyAt == 0) return block.timestamp < m.endsAt ? MotionState.Open : MotionState.Lapsed;
        if (block.timestamp < m.readyAt) return MotionState.Waiting;
        if (m.no > m.yes) return MotionState.Rejected;
        return block.timestamp > m.readyAt + GRACE ? MotionState.Lapsed : MotionState.Passed;
    }
}
