// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {SafeCast} from "@openzeppelin/contracts/utils/math/SafeCast.sol";

import {IAggregatorV3} from "../interfaces/IAggregatorV3.sol";
import {FeedReading, IPriceFeeds} from "../interfaces/IPriceFeeds.sol";

/// @title  PriceFeed: reads an aggregator, and bounds its answers in step and age (SP-25)
/// @notice See IPriceFeeds.
library PriceFeed {
    using SafeCast for uint256;

    struct Feed {
        address aggregator;
        uint8 decimals;
        uint32 maxAge;
        uint40 removedAt;
        uint80 checkpoint;
        uint40 checkpointFrom;
    }

    /// A lie takes two steps at once, one before the checkpoint moves and one after. Together they stay below the
    /// factor of two by which governance can change a price in a day.
    uint256 private constant STEP_PERCENT = 140;
    uint256 private constant STEP_PERIOD = 1 days;
    /// For this long the native token has to be without a feed before a new one may begin at any price. So payers of
    /// gas can notice it a day late, the chain can halt for a day, and they still have a day to react.
    uint256 private constant RESTART_NOTICE = 3 days;
    uint256 private constant SHORTEST_MAX_AGE = 1 minutes;
    /// Leaves room for an aggregator that writes an unchanged price only once a day.
    uint256 private constant LONGEST_MAX_AGE = 2 days;
    uint256 private constant DOLLAR = 1e8;
    /// An aggregator that burns its gas must not make the reader fail.
    uint256 private constant AGGREGATOR_GAS = 300_000;
    uint256 private constant ROUND_BYTES = 5 * 32;

    /// @param votedPrice 0 for the native token, which has none
    function set(Feed storage feed, address aggregator, uint32 maxAge, uint256 votedPrice) internal {
        bool isReplacement = feed.aggregator != address(0);
        feed.aggregator = aggregator;
        if (aggregator == address(0)) {
            if (isReplacement) feed.removedAt = block.timestamp.toUint40();
            return;
        }
        if (maxAge < SHORTEST_MAX_AGE || maxAge > LONGEST_MAX_AGE) revert IPriceFeeds.PriceFeeds_BadMaxAge(maxAge);
        if (aggregator.code.length == 0) revert IPriceFeeds.PriceFeeds_NoAnswer(aggregator);
        feed.decimals = IAggregatorV3(aggregator).decimals();
        feed.maxAge = maxAge;
        uint80 answer = _answer(feed);
        if (answer == 0) revert IPriceFeeds.PriceFeeds_NoAnswer(aggregator);

        // If each new feed began at its own answer, governance could set any price at once.
        if (isReplacement) return;
        if (votedPrice != 0) _setCheckpoint(feed, votedPrice.toUint80());
        else if (block.timestamp >= feed.removedAt + RESTART_NOTICE) _setCheckpoint(feed, answer);
    }

    function moveCheckpoint(Feed storage feed) internal returns (uint256 price) {
        FeedReading memory reading = read(feed);
        if (reading.answer == 0) revert IPriceFeeds.PriceFeeds_NoAnswer(reading.aggregator);
        if (block.timestamp < reading.checkpointFrom) revert IPriceFeeds.PriceFeeds_TooEarly(reading.checkpointFrom);
        _setCheckpoint(feed, reading.price);
        return reading.price;
    }

    function read(Feed storage feed) internal view returns (FeedReading memory reading) {
        if (feed.aggregator == address(0)) return reading;
        reading.aggregator = feed.aggregator;
        reading.maxAge = feed.maxAge;
        reading.answer = _answer(feed);
        reading.checkpoint = feed.checkpoint;
        reading.checkpointFrom = feed.checkpointFrom;
        // The voted price may be a year old, so a return to it could be a step of any size.
        reading.price = reading.answer == 0 ? feed.checkpoint : _withinStep(reading.answer, feed.checkpoint);
    }

    function _setCheckpoint(Feed storage feed, uint80 price) private {
        feed.checkpoint = price;
        feed.checkpointFrom = (block.timestamp + STEP_PERIOD).toUint40();
    }

    /// @return 1e-8 dollars, or 0 without a usable answer
    function _answer(Feed storage feed) private view returns (uint80) {
        bytes memory request = abi.encodeCall(IAggregatorV3.latestRoundData, ());
        // `try` would not catch an answer that cannot be decoded.
        (bool ok, bytes memory round) = feed.aggregator.staticcall{gas: AGGREGATOR_GAS}(request);
        if (!ok || round.length < ROUND_BYTES) return 0;
        (, int256 answer,, uint256 updatedAt) = abi.decode(round, (uint256, int256, uint256, uint256));
        if (updatedAt > block.timestamp || block.timestamp - updatedAt > feed.maxAge) return 0;
        if (answer <= 0 || answer > type(int192).max) return 0;
        uint256 price = SafeCast.toUint256(answer) * DOLLAR / 10 ** uint256(feed.decimals);
        return price > type(uint80).max ? 0 : price.toUint80();
    }

    function _withinStep(uint256 answer, uint256 checkpoint) private pure returns (uint80) {
        uint256 low = Math.ceilDiv(checkpoint * 100, STEP_PERCENT);
        uint256 high = checkpoint * STEP_PERCENT / 100;
        return Math.min(Math.max(answer, low), high).toUint80();
    }
}
