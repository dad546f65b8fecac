// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

/// @title  TrafficPool: returns a share of traffic payments to the providers with the most traffic (SR-6, SB-4, SB-8)
/// @notice Each token has its own pool and board. A provider never wins more than it has contributed, so paying
///         oneself for traffic always loses the foundation's fee.
interface ITrafficPool {
    /// @notice A place on the board.
    struct BoardEntry {
        uint64 provider;
        uint192 traffic; // its unrewarded payments for traffic when it was entered
    }

    event CycleSet(uint256 cycle);
    event Entered(uint256 indexed token, uint256 indexed provider, uint256 traffic);
    event PrizeWon(uint256 indexed token, uint256 indexed provider, uint256 traffic, uint256 prize);
    event CycleClosed(uint256 indexed token, uint256 pool, uint256 traffic);
    event PrizeClaimed(uint256 indexed token, uint256 indexed provider, address to, uint256 amount);

    error TrafficPool_BadCycle(uint256 cycle);
    error TrafficPool_NoTraffic(uint256 token, uint256 provider);
    error TrafficPool_BoardFull(uint256 token, uint256 lowest);
    error TrafficPool_BoardEmpty(uint256 token);
    error TrafficPool_TooEarly(uint256 from);
    error TrafficPool_NoPrize(uint256 token, uint256 provider);

    /// @notice Governance only.
    /// @param cycle_ least seconds between two cycles, from a minute to 30 days
    function setCycle(uint256 cycle_) external;
    /// @notice Puts a provider on the board of 100 or updates its entry; anyone may call. On a full board it replaces
    ///         the lowest entry, if it has more traffic.
    function enter(uint256 token, uint256 provider) external;
    /// @notice Awards pool × own traffic ÷ the board's traffic to each provider on the board, at most what it has
    ///         contributed and not won yet, and empties the board. Anyone may call. Other providers keep their traffic.
    function closeCycle(uint256 token) external;
    /// @notice Pays a provider's prizes to its payout address; anyone may call.
    function claim(uint256 token, uint256 provider) external returns (uint256 amount);

    function cycle() external view returns (uint256);
    /// @return amount that is not awarded yet
    function poolOf(uint256 token) external view returns (uint256 amount);
    function boardOf(uint256 token) external view returns (BoardEntry[] memory);
    /// @return traffic payments that count for its next prize
    /// @return credit the most that it can win
    /// @return unclaimed prizes
    function standingOf(uint256 token, uint256 provider)
        external
        view
        returns (uint256 traffic, uint256 credit, uint256 unclaimed);
}
