// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

/// @title  AggregatorV3: the part of Chainlink's interface for data feeds that the market calls
interface IAggregatorV3 {
    /// @notice Number of decimals in an answer.
    function decimals() external view returns (uint8);
    /// @notice The newest answer, written at `updatedAt` in unix seconds. A feed without data may revert.
    function latestRoundData()
        external
        view
        returns (uint80 roundId, int256 answer, uint256 startedAt, uint256 updatedAt, uint80 answeredInRound);
}
