// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {CommonBase} from "forge-std/Base.sol";

import {SPON_ID} from "../../src/interfaces/IPaymentTokens.sol";
import {IPriceFeeds} from "../../src/interfaces/IPriceFeeds.sol";
import {MockAggregator} from "../payment/MockAggregator.sol";

/// @title  FeedHandler: a lying aggregator, a governance that helps it, and a chain that halts. Nobody reacts.
contract FeedHandler is CommonBase {
    IPriceFeeds private immutable FEEDS;
    address private immutable GOVERNOR;
    MockAggregator private immutable AGGREGATOR = new MockAggregator(8, 1e8);

    constructor(IPriceFeeds feeds, address governor) {
        FEEDS = feeds;
        GOVERNOR = governor;
    }

    function lie(bool upwards) public {
        AGGREGATOR.setFault(MockAggregator.Fault.None);
        AGGREGATOR.write(upwards ? int256(1e22) : int256(1), vm.getBlockTimestamp());
        try FEEDS.moveCheckpoint(SPON_ID) {} catch {}
    }

    function misbehave(int256 answer, uint8 fault) external {
        AGGREGATOR.write(answer, vm.getBlockTimestamp());
        AGGREGATOR.setFault(MockAggregator.Fault(fault % 4));
    }

    function setAgain(bool upwards, bool removesFirst) external {
        lie(upwards);
        vm.startPrank(GOVERNOR);
        if (removesFirst) FEEDS.setFeed(SPON_ID, address(0), 0);
        FEEDS.setFeed(SPON_ID, address(AGGREGATOR), 1 hours);
        vm.stopPrank();
    }

    function halt(bool forADay) external {
        vm.warp(vm.getBlockTimestamp() + (forADay ? 1 days : 1 hours));
    }
}
