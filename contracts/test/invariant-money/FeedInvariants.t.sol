// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {SPON_ID} from "../../src/interfaces/IPaymentTokens.sol";
import {MarketBase} from "../market/MarketBase.sol";
import {FeedHandler} from "./FeedHandler.sol";

/// @title  Invariants of a price feed: it always has a price, takes one step a day, and leaves the voted price alone
/// forge-config: default.invariant.fail-on-revert = true
contract FeedInvariants is MarketBase {
    uint256 private start;
    uint256 private votedWord;

    function setUp() public override {
        super.setUp();
        start = vm.getBlockTimestamp();
        votedWord = tokens.tokenWord(SPON_ID);
        FeedHandler handler = new FeedHandler(tokens, governor);
        handler.setAgain(true, false);
        targetContract(address(handler));
    }

    function invariant_aFeedTakesOneStepADay() public view {
        uint256 low = 1e8;
        uint256 high = 1e8;
        for (uint256 time = start; time <= vm.getBlockTimestamp(); time += 1 days) {
            low = low * 5 / 7;
            high = high * 7 / 5;
        }
        uint256 price = tokens.readFeed(SPON_ID).price;
        assertGt(price, low);
        assertLe(price, high);
        assertEq(tokens.tokenWord(SPON_ID), votedWord);
    }
}
