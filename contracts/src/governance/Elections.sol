// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {AccessManaged} from "@openzeppelin/contracts/access/manager/AccessManaged.sol";
import {SafeERC20} from "@openzeppelin/contracts/token/ERC20/utils/SafeERC20.sol";
import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {SafeCast} from "@openzeppelin/contracts/utils/math/SafeCast.sol";

import {Election, ICouncil} from "../interfaces/ICouncil.sol";
import {BP} from "../lib/Bill.sol";
import {SPON} from "../token/SPON.sol";

/// @title  Elections: how the members of Council are chosen (SB-10)
abstract contract Elections is ICouncil, AccessManaged {
    using SafeCast for uint256;
    using SafeERC20 for SPON;

    struct Tally {
        uint96 support;
        uint96 votes;
    }

    struct Ballot {
        uint96 locked;
        uint96 supported;
        uint96 voted;
    }

    uint8 internal constant MAJORITY = 5;
    uint256 private constant SEATS = 9;
    /// 21 operators of Slark nodes, six of the foundation, and ten developers.
    uint256 private constant MAX_NOMINEES = 37;
    uint256 private constant MAX_NAMES = 6;
    uint256 private constant PRE_ELECTED = 5;
    uint256 private constant MIN_SUPPORT = 10_000e18;
    uint256 private constant PHASE = 14 days;
    /// After the end, so that a loan for the last block cannot vote.
    uint256 private constant LOCK = 7 days;
    uint256 private constant TERM = 365 days;

    SPON private immutable TOKEN;
    uint256 private immutable QUORUM_BP;

    /// @inheritdoc ICouncil
    uint256 public electionCount;
    /// @inheritdoc ICouncil
    uint256 public nextElectionAt;
    /// @inheritdoc ICouncil
    mapping(address nominator => uint8) public namesOf;
    /// @inheritdoc ICouncil
    mapping(uint256 election => mapping(address candidate => Tally)) public tallyOf;
    /// @inheritdoc ICouncil
    mapping(uint256 election => mapping(address voter => Ballot)) public ballotOf;
    address[] internal _members;
    uint32 internal _term;
    uint256 private _allNames;
    mapping(uint256 election => Election) private _elections;
    mapping(uint256 election => mapping(address nominator => uint256)) private _nominated;

    /// @param quorumBp of SPON's supply
    constructor(SPON token, uint256 quorumBp) {
        (TOKEN, QUORUM_BP) = (token, quorumBp);
    }

    /// @inheritdoc ICouncil
    function setNominator(address nominator, uint8 names) external restricted {
        _allNames = _allNames + names - namesOf[nominator];
        if (names > MAX_NAMES || _allNames > MAX_NOMINEES) revert Council_TooManyNames();
        namesOf[nominator] = names;
        emit NominatorSet(nominator, names);
    }

    /// @inheritdoc ICouncil
    function openElection() external returns (uint256 election) {
        if (electionCount != 0 && !_elections[electionCount].isFinished) revert Council_WrongPhase();
        if (block.timestamp < nextElectionAt) revert Council_TooEarly(nextElectionAt);
        election = ++electionCount;
        Election storage e = _elections[election];
        (e.votingFrom, e.endsAt) = ((block.timestamp + PHASE).toUint40(), (block.timestamp + 2 * PHASE).toUint40());
        e.quorum = (TOKEN.getPastTotalSupply(block.timestamp - 1) * QUORUM_BP / BP).toUint96();
        emit ElectionOpened(election);
    }

    /// @inheritdoc ICouncil
    function nominate(address candidate) external {
        Election storage e = _elections[electionCount];
        if (block.timestamp >= e.votingFrom) revert Council_WrongPhase();
        if (++_nominated[electionCount][msg.sender] > namesOf[msg.sender]) revert Council_NotNominator(msg.sender);
        if (e.nominees.length == MAX_NOMINEES) revert Council_TooManyNames();
        if (candidate == address(0) || _has(e.nominees, candidate)) revert Council_BadCandidate(candidate);
        e.nominees.push(candidate);
        emit Nominated(electionCount, msg.sender, candidate);
    }

    /// @inheritdoc ICouncil
    function vote(address candidate, uint96 tokens) external {
        (Election storage e, Ballot storage ballot) = (_elections[electionCount], ballotOf[electionCount][msg.sender]);
        if (block.timestamp >= e.endsAt) revert Council_WrongPhase();
        bool isPreElection = block.timestamp < e.votingFrom;
        bool isCandidate = isPreElection || _has(e.nominees, candidate) || _has(e.preElected, candidate);
        if (candidate == address(0) || !isCandidate) revert Council_BadCandidate(candidate);
        uint96 used = isPreElection ? (ballot.supported += tokens) : (ballot.voted += tokens);
        if (isPreElection) {
            _support(e.preElected, candidate, tokens);
        } else {
            tallyOf[electionCount][candidate].votes += tokens;
            e.turnout += tokens;
        }
        emit CandidateVoted(electionCount, msg.sender, candidate, tokens, isPreElection);
        if (used <= ballot.locked) return;
        uint256 missing = used - ballot.locked;
        ballot.locked = used;
        TOKEN.safeTransferFrom(msg.sender, address(this), missing);
    }

    /// @inheritdoc ICouncil
    function finish() external {
        Election storage e = _elections[electionCount];
        if (e.endsAt == 0 || e.isFinished) revert Council_WrongPhase();
        if (block.timestamp < e.endsAt) revert Council_TooEarly(e.endsAt);
        e.isFinished = true;
        uint256 seats = Math.min(_countEligible(e), SEATS);
        if (seats < MAJORITY) {
            emit ElectionFinished(electionCount, new address[](0));
            return;
        }
        delete _members;
        ++_term;
        nextElectionAt = e.votingFrom - PHASE + TERM;
        while (_members.length < seats) {
            _members.push(_best(e.preElected, _best(e.nominees, address(0))));
        }
        emit ElectionFinished(electionCount, _members);
    }

    /// @inheritdoc ICouncil
    function dissolve() external restricted {
        delete _members;
        ++_term;
        nextElectionAt = 0;
        emit CouncilDissolved();
    }

    /// @inheritdoc ICouncil
    function withdraw(uint256 election) external {
        uint256 from = _elections[election].endsAt + LOCK;
        if (block.timestamp < from) revert Council_TooEarly(from);
        uint256 tokens = ballotOf[election][msg.sender].locked;
        ballotOf[election][msg.sender].locked = 0;
        TOKEN.safeTransfer(msg.sender, tokens);
    }

    /// @inheritdoc ICouncil
    function members() external view returns (address[] memory) {
        return _members;
    }

    /// @inheritdoc ICouncil
    function electionOf(uint256 election) external view returns (Election memory) {
        return _elections[election];
    }

    /// @inheritdoc ICouncil
    function seatMinimum(uint256 election) public view returns (uint256) {
        return Math.max(Math.ceilDiv(_elections[election].quorum, MAJORITY), 1);
    }

    function _has(address[] storage list, address account) internal view returns (bool) {
        for (uint256 i; i < list.length; ++i) {
            if (list[i] == account) return true;
        }
        return false;
    }

    /// @dev Support only grows, so replacing the weakest keeps the five with the most.
    function _support(address[] storage best, address candidate, uint96 tokens) private {
        mapping(address => Tally) storage tallies = tallyOf[electionCount];
        uint256 support = tallies[candidate].support += tokens;
        if (support < MIN_SUPPORT || _has(best, candidate)) return;
        if (best.length < PRE_ELECTED) return best.push(candidate);
        uint256 weakest;
        for (uint256 i = 1; i < PRE_ELECTED; ++i) {
            if (tallies[best[i]].support <= tallies[best[weakest]].support) weakest = i;
        }
        if (support > tallies[best[weakest]].support) best[weakest] = candidate;
    }

    /// @return count of the latest election's candidates that have enough votes for a seat
    function _countEligible(Election storage e) private view returns (uint256 count) {
        mapping(address => Tally) storage tallies = tallyOf[electionCount];
        uint256 minimum = seatMinimum(electionCount);
        for (uint256 i; i < e.nominees.length; ++i) {
            if (tallies[e.nominees[i]].votes >= minimum) ++count;
        }
        for (uint256 i; i < e.preElected.length; ++i) {
            address candidate = e.preElected[i];
            if (tallies[candidate].votes >= minimum && !_has(e.nominees, candidate)) ++count;
        }
    }

    /// @return the candidate without a seat that has the most votes, if that is more than `best` has
    function _best(address[] storage candidates, address best) private view returns (address) {
        mapping(address => Tally) storage tallies = tallyOf[electionCount];
        for (uint256 i; i < candidates.length; ++i) {
            address candidate = candidates[i];
            if (tallies[candidate].votes > tallies[best].votes && !_has(_members, candidate)) best = candidate;
        }
        return best;
    }
}
