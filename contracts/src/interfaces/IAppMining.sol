// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

struct MiningRound {
    uint96 tokens; // wei that are not paid yet; 0 until it is closed
    uint96 votes; // of the functions that are not paid yet
    bytes32[] functions; // those with votes
}

/// @title  AppMining: a committee shares a pool among functions every 30 days, in proportion to its votes (SS-15)
/// @notice A round is a ballot of Committees and has its number. It passes if more than half of the tokens have voted.
///         It is also an IPool, and shares all that is available.
interface IAppMining {
    event MiningVoted(uint256 indexed round, bytes32 indexed id, address indexed voter, uint256 votes);
    event RoundClosed(uint256 indexed round, uint256 tokens);
    event AppPaid(uint256 indexed round, bytes32 indexed id, address owner, uint256 tokens);

    /// `from` in unix seconds.
    error AppMining_TooEarly(uint256 from);
    error AppMining_UnknownFunction(bytes32 id);
    error AppMining_NothingToPay(bytes32 id);

    /// @notice Anyone may call, 30 days after the last time.
    function open() external returns (uint256 round);
    /// @notice Gives one function all of the caller's votes.
    function vote(uint256 round, bytes32 id) external;
    /// @notice Anyone may call, when the ballot is neither open nor waits.
    function close(uint256 round) external;
    /// @notice Pays a function's owner its part of a closed round. Anyone may call.
    function pay(uint256 round, bytes32 id) external returns (uint256 tokens);

    /// @return unix seconds from which the next round can be opened
    function nextAt() external view returns (uint256);
    function roundOf(uint256 round) external view returns (MiningRound memory);
    function votesFor(uint256 round, bytes32 id) external view returns (uint256);
    /// @return wei that `pay` pays
    function dueOf(uint256 round, bytes32 id) external view returns (uint256);
}
