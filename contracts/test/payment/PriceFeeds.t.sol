// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IAccessManaged} from "@openzeppelin/contracts/access/manager/IAccessManaged.sol";

import {IPaymentTokens, SPON_ID} from "../../src/interfaces/IPaymentTokens.sol";
import {IPriceFeeds, NATIVE_TOKEN} from "../../src/interfaces/IPriceFeeds.sol";
import {MarketBase} from "../market/MarketBase.sol";
import {MockAggregator} from "./MockAggregator.sol";

/// @title  PriceFeeds: a feed is bounded in step and age, and the market does not depend on it (SP-25)
contract PriceFeedsTest is MarketBase {
    uint32 private constant MAX_AGE = 1 hours;

    MockAggregator private aggregator;

    function setUp() public override {
        super.setUp();
        aggregator = new MockAggregator(8, 1e8);
        _setFeed(SPON_ID, address(aggregator));
    }

    function test_feed_followsItsAggregatorWithoutATransaction() public {
        _write(1.2e8);
        assertEq(_price(), 1.2e8);
        assertEq(tokens.readFeed(DOLLAR).price, 0, "no feed");
        _setFeed(SPON_ID, address(0));
        assertEq(_price(), 0, "removed");
    }

    function test_feed_movesOneStepADay() public {
        skip(365 days);
        _write(1000e8);
        assertEq(_price(), 1.4e8, "steps are not saved up");
        vm.expectEmit(address(tokens));
        emit IPriceFeeds.FeedCheckpointMoved(SPON_ID, 1.4e8);
        tokens.moveCheckpoint(SPON_ID);
        assertEq(_price(), 1.96e8);

        skip(1 days - 1);
        _write(1);
        assertEq(_price(), 1e8);
        vm.expectRevert(abi.encodeWithSelector(IPriceFeeds.PriceFeeds_TooEarly.selector, vm.getBlockTimestamp() + 1));
        tokens.moveCheckpoint(SPON_ID);
        skip(1);
        tokens.moveCheckpoint(SPON_ID);
        assertEq(_price(), 71_428_572);
    }

    function test_feed_anOldAnswerGivesWayToTheCheckpoint() public {
        skip(1 days);
        _write(1.2e8);
        tokens.moveCheckpoint(SPON_ID);
        _write(1.3e8);
        skip(MAX_AGE);
        assertEq(_price(), 1.3e8);
        skip(1);
        _assertNoAnswer(1.2e8);
    }

    function test_feed_aBrokenAggregatorGivesWayToTheCheckpoint() public {
        int256[4] memory answers = [int256(0), -1e8, 1 << 80, type(int256).max];
        for (uint256 i; i < answers.length; ++i) {
            _write(answers[i]);
            _assertNoAnswer(1e8);
        }
        aggregator.write(1.2e8, vm.getBlockTimestamp() + 1);
        _assertNoAnswer(1e8);
        _write(1.2e8);
        for (uint8 fault = 1; fault <= uint8(type(MockAggregator.Fault).max); ++fault) {
            aggregator.setFault(MockAggregator.Fault(fault));
            _assertNoAnswer(1e8);
        }
    }

    function test_feed_governanceSkipsNoStepWithANewOne() public {
        skip(1 days);
        _write(1.2e8);
        tokens.moveCheckpoint(SPON_ID);
        address liar = address(new MockAggregator(6, 1000e6));
        _setFeed(SPON_ID, liar);
        assertEq(_price(), 1.68e8, "from the checkpoint");
        _setFeed(SPON_ID, address(0));
        _setFeed(SPON_ID, liar);
        assertEq(_price(), 1.4e8, "from the voted price");
        vm.expectPartialRevert(IPriceFeeds.PriceFeeds_TooEarly.selector);
        tokens.moveCheckpoint(SPON_ID);
    }

    function test_feed_ofTheNativeTokenBeginsAtItsFirstAnswer() public {
        _setFeed(NATIVE_TOKEN, address(new MockAggregator(18, 2800e18)));
        assertEq(tokens.readFeed(NATIVE_TOKEN).price, 2800e8);
        _setFeed(NATIVE_TOKEN, address(0));
        _setFeed(NATIVE_TOKEN, address(aggregator));
        assertEq(tokens.readFeed(NATIVE_TOKEN).price, 2000e8);
    }

    function test_feed_ofTheNativeTokenBeginsAnewAfterThreeDaysWithoutOne() public {
        _setFeed(NATIVE_TOKEN, address(aggregator));
        skip(90 days);
        _setFeed(NATIVE_TOKEN, address(0));
        skip(3 days - 1);
        _setFeed(NATIVE_TOKEN, address(0));
        uint256 beforeTheThirdDay = vm.snapshotState();
        _setFeed(NATIVE_TOKEN, address(new MockAggregator(8, 2000e8)));
        assertEq(tokens.readFeed(NATIVE_TOKEN).price, 1.4e8);

        vm.revertToState(beforeTheThirdDay);
        skip(1);
        _setFeed(NATIVE_TOKEN, address(new MockAggregator(8, 2000e8)));
        assertEq(tokens.readFeed(NATIVE_TOKEN).price, 2000e8);
        _setFeed(NATIVE_TOKEN, address(new MockAggregator(8, 1_000_000e8)));
        assertEq(tokens.readFeed(NATIVE_TOKEN).price, 2800e8, "a replacement still takes steps");
    }

    function test_feed_refusals() public {
        vm.expectPartialRevert(IAccessManaged.AccessManagedUnauthorized.selector);
        tokens.setFeed(DOLLAR, address(aggregator), MAX_AGE);
        vm.expectPartialRevert(IPriceFeeds.PriceFeeds_NoAnswer.selector);
        tokens.moveCheckpoint(DOLLAR);

        vm.startPrank(governor);
        vm.expectPartialRevert(IPaymentTokens.PaymentTokens_Unknown.selector);
        tokens.setFeed(2, address(aggregator), MAX_AGE);
        vm.expectPartialRevert(IPriceFeeds.PriceFeeds_BadMaxAge.selector);
        tokens.setFeed(DOLLAR, address(aggregator), 59);
        vm.expectPartialRevert(IPriceFeeds.PriceFeeds_BadMaxAge.selector);
        tokens.setFeed(DOLLAR, address(aggregator), 2 days + 1);
        vm.expectPartialRevert(IPriceFeeds.PriceFeeds_NoAnswer.selector);
        tokens.setFeed(DOLLAR, stranger, MAX_AGE);
        skip(MAX_AGE + 1);
        vm.expectPartialRevert(IPriceFeeds.PriceFeeds_NoAnswer.selector);
        tokens.setFeed(DOLLAR, address(aggregator), MAX_AGE);
    }

    /// Penalties, slashes, the limit of matching and restaked weight are all computed from these two views.
    function test_feed_raisesNoPenaltyAndBlocksNothing() public {
        uint256 word = tokens.tokenWord(SPON_ID);
        _setFeed(DOLLAR, address(aggregator));
        skip(1 days);
        _write(1);
        tokens.moveCheckpoint(SPON_ID);
        assertEq(tokens.tokenWord(SPON_ID), word);
        assertEq(tokens.unitsFor(SPON_ID, 500), 5e18);

        aggregator.setFault(MockAggregator.Fault.Reverts);
        vm.expectCall(address(aggregator), abi.encodeCall(aggregator.latestRoundData, ()), 0);
        uint256 lease = _active();
        skip(HOLDBACK + 1 hours);
        leases.settle(lease);
        escrow.cashOut(1, DOLLAR);
        vm.startPrank(tenant);
        leases.close(lease);
        escrow.withdraw(wallet, DOLLAR, _free(), tenant);
    }

    function _assertNoAnswer(uint256 checkpoint) private {
        assertEq(tokens.readFeed(SPON_ID).answer, 0);
        assertEq(_price(), checkpoint);
        vm.expectPartialRevert(IPriceFeeds.PriceFeeds_NoAnswer.selector);
        tokens.moveCheckpoint(SPON_ID);
    }

    function _setFeed(uint256 token, address source) private {
        vm.prank(governor);
        tokens.setFeed(token, source, MAX_AGE);
    }

    function _write(int256 answer) private {
        aggregator.write(answer, vm.getBlockTimestamp());
    }

    function _price() private view returns (uint256) {
        return tokens.readFeed(SPON_ID).price;
    }
}
