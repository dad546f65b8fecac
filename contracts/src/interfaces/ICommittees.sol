// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

enum MotionState {
    Open, // neither side has more than half
    Waiting, // one side has; the guardian and governance can still cancel it
    Passed,
    Rejected,
    Lapsed, // no side had more than half in five days, or nobody closed it within 14 days after it had passed
    Cancelled
}

struct Committee {
    bytes32 name;
    uint256 tokens; // wei that are delegated to it
    bool isActive; // they were more than 1% of the supply a second ago
}

/// @notice The right of a committee to decide the motions of one contract.
struct Power {
    uint32 committee; // 0 for none
    uint32 delay; // seconds for which a decision waits
    uint32 grant; // counts changes; each cancels the motions that are not closed
}

struct Motion {
    address power; // the contract that opened it
    uint32 committee;
    uint32 grant;
    bool isBallot; // that contract casts its votes, and its delay begins when the vote ends
    bool isClosed;
    MotionState state;
    uint40 endsAt; // unix seconds
    uint40 readyAt; // 0 without a decision
    uint96 total; // wei of the committee a second before it opened, or before a vote if that was less
    uint96 yes;
    uint96 no;
}

/// @title  Committees: holders delegate SPON to one committee each, and vote on its motions (SS-13)
/// @notice It holds the delegated SPON, and calls no contract but the token. Contracts with a power open motions here
///         and act on their results. Tokens vote that an account had delegated before the motion, unless it has
///         withdrawn any since; its own vote locks them for five days. Invariant: its balance ≥ Σ delegations.
interface ICommittees {
    event CommitteeFounded(uint256 indexed committee, bytes32 name);
    /// `tokens` is the account's new delegation.
    event DelegationChanged(uint256 indexed committee, address indexed account, uint256 tokens);
    event PowerSet(address indexed power, uint256 indexed committee, uint256 delay);
    event MotionOpened(uint256 indexed motion, address indexed power, uint256 indexed committee);
    event MotionVoted(uint256 indexed motion, address indexed voter, bool support, uint256 votes);
    event MotionCancelled(uint256 indexed motion);
    event MotionClosed(uint256 indexed motion, MotionState state);

    error Committees_Unknown(uint256 committee);
    error Committees_Inactive(uint256 committee);
    error Committees_TooMuch(uint256 delegated);
    /// `until` in unix seconds.
    error Committees_Locked(uint256 until);
    error Committees_BadDelay(uint256 delay);
    /// The caller has no power, or did not open this motion.
    error Committees_NotPower(address caller);
    error Committees_NotGuardian(address caller);
    error Committees_VoteEnded(uint256 motion);
    /// The account has voted, had no tokens in the committee before the motion, or has withdrawn since.
    error Committees_NoVotes(address voter);
    /// It is open or waits.
    error Committees_Undecided(uint256 motion);
    /// It is closed, or was never opened.
    error Committees_Closed(uint256 motion);

    /// @notice Anyone may call. Names are not unique.
    function found(bytes32 name) external returns (uint256 committee);
    /// @notice Takes the caller's SPON, after an approval.
    function delegate(uint256 committee, uint256 tokens) external;
    function withdraw(uint256 committee, uint256 tokens) external;
    /// @notice With all that the caller may vote. It is possible for five days, as long as the motion is open or waits.
    function vote(uint256 motion, bool support) external;
    /// @notice The guardian and governance only, until the motion is closed.
    function cancel(uint256 motion) external;
    /// @notice Governance only. Committee 0 revokes the power. The delay is an hour to 30 days.
    function setPower(address power, uint32 committee, uint32 delay) external;

    /// @notice Powers only, while their committee is active.
    function open(bool isBallot) external returns (uint256 motion);
    /// @notice AppMining only, for the account that has called it: counts the voter's tokens for one of its ballots.
    function voteFor(uint256 motion, address voter) external returns (uint256 votes);
    /// @notice The motion's power only, once, when it is neither open nor waits. Its state then stays.
    /// @return state at the end
    /// @return votes on both sides
    function close(uint256 motion) external returns (MotionState state, uint256 votes);

    /// @notice Committees and motions are numbered from 1.
    function committeeCount() external view returns (uint256);
    function motionCount() external view returns (uint256);
    function committeeOf(uint256 committee) external view returns (Committee memory);
    function delegationOf(uint256 committee, address account)
        external
        view
        returns (uint256 tokens, uint256 lockedUntil);
    function powerOf(address power) external view returns (Power memory);
    /// @notice With its present state.
    function motionOf(uint256 motion) external view returns (Motion memory);
    /// @return wei that the account has voted with
    function votesOf(uint256 motion, address voter) external view returns (uint256);
}
