// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

// Stands for the chain's native token where a feed takes the id of a payment token.
uint256 constant NATIVE_TOKEN = type(uint16).max;

/// @notice A token's feed, all zero without one. Prices are in 1e-8 dollars for a whole token.
struct FeedReading {
    address aggregator;
    uint32 maxAge; // seconds for which an answer counts
    uint80 answer; // 0 if the aggregator fails, or if its answer is too old or no price
    uint80 checkpoint;
    uint40 checkpointFrom; // unix seconds from which the checkpoint can move again
    uint80 price; // the answer, limited to a factor of 1.4 from the checkpoint; without an answer the checkpoint
}

/// @title  PriceFeeds: the optional prices in PaymentTokens at which tenants and providers convert dollars (SP-25)
/// @notice Only programs and GasMeter read them. Fees, penalties, slashes, limits and weights go by the price in the
///         token's word, which governance sets.
interface IPriceFeeds {
    /// @param aggregator zero if the feed is removed
    event FeedSet(uint256 indexed token, address aggregator, uint256 maxAge);
    event FeedCheckpointMoved(uint256 indexed token, uint256 price);

    error PriceFeeds_BadMaxAge(uint256 maxAge);
    error PriceFeeds_NoAnswer(address aggregator);
    error PriceFeeds_TooEarly(uint256 from);

    /// @notice Governance only. A payment token's checkpoint begins at its voted price, and that of the native token at
    ///         its first answer. A feed that replaces another keeps the checkpoint. So does a feed of the native token
    ///         that is set less than three days after the removal of the last one.
    /// @param aggregator has Chainlink's interface and answers in dollars; zero removes the feed
    /// @param maxAge seconds, from a minute to two days; it has to exceed the aggregator's heartbeat
    function setFeed(uint256 token, address aggregator, uint32 maxAge) external;
    /// @notice Anyone may call, once a day: moves the checkpoint to the present price.
    function moveCheckpoint(uint256 token) external;

    /// @notice Does not revert, whatever the aggregator does.
    function readFeed(uint256 token) external view returns (FeedReading memory);
}
