// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

enum CouncilMotionState {
    Open,
    Waiting, // for the timelock
    Ready,
    Executed,
    Cancelled,
    Expired // it was not passed or executed within 14 days, or its council was replaced or dissolved
}

/// @notice Nominations and the holders' pre-election take 14 days, and so does the vote after them.
struct Election {
    uint40 votingFrom; // unix seconds; 0 if there is no such election
    uint40 endsAt;
    bool isFinished;
    uint96 turnout; // wei that have voted
    uint96 quorum; // without it the council stays
    address[] nominees; // at most 37
    address[] preElected; // the at most five with the most support, of at least 10,000 SPON
}

struct CouncilMotion {
    uint32 term; // counts the councils
    uint8 needed; // 5 members, or 7 for an upgrade
    uint8 approvals;
    CouncilMotionState state;
    uint40 until; // unix seconds at which it is ready, or else expires
    string title;
    address[] targets;
    bytes[] calls;
}

/// @title  Council: nine elected members pass motions, which the timelock carries out (SB-10)
/// @notice It decides nothing until a vote of the network makes it a proposer and an executor of the timelock. A motion
///         then waits longer than such a vote takes, so holders can cancel it. Invariant: its balance ≥ Σ locked SPON.
interface ICouncil {
    event NominatorSet(address indexed nominator, uint256 names);
    event ElectionOpened(uint256 indexed election);
    event Nominated(uint256 indexed election, address indexed nominator, address candidate);
    event CandidateVoted(
        uint256 indexed election, address indexed voter, address indexed candidate, uint256 tokens, bool isPreElection
    );
    /// `members` is empty if the council stays.
    event ElectionFinished(uint256 indexed election, address[] members);
    event CouncilDissolved();
    event CouncilMotionChanged(uint256 indexed motion, CouncilMotionState state, uint256 approvals);

    /// A nominator has at most 6 names, and all have 37.
    error Council_TooManyNames();
    /// `from` in unix seconds.
    error Council_TooEarly(uint256 from);
    /// The latest election is not in the phase for this.
    error Council_WrongPhase();
    error Council_NotNominator(address caller);
    /// It is zero, is nominated already, or is no candidate of the vote.
    error Council_BadCandidate(address candidate);
    error Council_NotMember(address caller);
    error Council_BadCalls();
    error Council_AlreadyApproved(address member);
    error Council_WrongState(CouncilMotionState state);

    /// @notice Governance only: how many candidates an account may nominate in each election.
    function setNominator(address nominator, uint8 names) external;
    /// @notice Anyone may call, a year after the start of the last election that seated a council.
    function openElection() external returns (uint256 election);
    function nominate(address candidate) external;
    /// @notice Supports anybody in the pre-election, or votes for a candidate after it. It takes the SPON that the caller
    ///         has not locked in this election yet, after an approval; those of the pre-election can vote again.
    function vote(address candidate, uint96 tokens) external;
    /// @notice Anyone may call after the vote. The nine with the most votes get seats; in a tie the earlier nominee does.
    ///         Each needs the `seatMinimum`. If fewer than five have it, the council stays.
    function finish() external;
    /// @notice Governance only: empties the seats, ends all motions, and lets an election begin at once.
    function dissolve() external;
    /// @notice Returns the caller's SPON seven days after the election has ended.
    function withdraw(uint256 election) external;

    /// @notice Members only; it counts as their approval. Calls of any but the market's parameter contracts are upgrades.
    function propose(string calldata title, address[] calldata targets, bytes[] calldata calls)
        external
        returns (uint256 motion);
    /// @notice Members only.
    function approve(uint256 motion) external;
    /// @notice Anyone may call, when it is ready.
    function execute(uint256 motion) external;
    /// @notice Governance only.
    function cancel(uint256 motion) external;

    /// @notice Elections and motions are numbered from 1.
    function electionCount() external view returns (uint256);
    function motionCount() external view returns (uint256);
    /// @return unix seconds
    function nextElectionAt() external view returns (uint256);
    function namesOf(address nominator) external view returns (uint8);
    function members() external view returns (address[] memory);
    function electionOf(uint256 election) external view returns (Election memory);
    /// @return wei of votes that a seat needs: a fifth of the quorum, so that any five members have a quorum behind them
    function seatMinimum(uint256 election) external view returns (uint256);
    function tallyOf(uint256 election, address candidate) external view returns (uint96 support, uint96 votes);
    /// @return locked wei in this contract
    /// @return supported wei of them in the pre-election
    /// @return voted wei of them in the vote
    function ballotOf(uint256 election, address voter)
        external
        view
        returns (uint96 locked, uint96 supported, uint96 voted);
    function motionOf(uint256 motion) external view returns (CouncilMotion memory);
}
