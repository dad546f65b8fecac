// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IArbiter} from "../../src/interfaces/IArbiter.sol";
import {IFunctionBook as Book} from "../../src/interfaces/IFunctionBook.sol";
import {Judged} from "../market/Judged.sol";
import {MarketBase} from "../market/MarketBase.sol";
import {FunctionBase} from "./FunctionBase.sol";

/// @title  StakeAtRisk: a node's stake counts only as far as its slash limit is left
/// @notice The function asks for 1,000 SPON, which each provider has. So judges must be able to take 200.
contract StakeAtRiskTest is Judged, FunctionBase {
    function setUp() public override(MarketBase, FunctionBase) {
        super.setUp();
        _deployArbiter();
    }

    function test_aStakeCountsOnlyAsFarAsItCanBeSlashed() public {
        assertTrue(book.isBacked(version, 0));
        // Half of the limit is left, and that bars nobody.
        _slash(1, 100e18);
        _addStake(1, 1099e18);
        assertFalse(book.isBacked(version, 0));
        _addStake(1, 1e18);
        assertTrue(book.isBacked(version, 0));
        assertEq(_slash(1, type(uint256).max), 200e18);
    }

    function test_aProviderThatHasUsedUpItsLimitJoinsOnlyAfterTheWindow() public {
        _slash(1, type(uint256).max);
        _addStake(1, 100_000e18);
        bytes32 next = _publish(nodeLeases);
        _expect(Book.FunctionBook_NotEligible.selector, 1);
        _join(next, 0, 1);
        skip(12 days);
        _join(next, 0, 1);
    }

    function test_unbondingStakeDoesNotMakeUpForAUsedLimit() public {
        _slash(1, 100e18);
        uint256 shares = staking.sharesOf(1, _owner(1));
        _addStake(1, 90_000e18);
        vm.prank(_owner(1));
        staking.unstake(1, shares * 99);
        assertGt(IArbiter(arbiter).slashableNow(1), 200e18);
        assertFalse(book.isBacked(version, 0));
    }

    function test_aFunctionWithoutAMinimumIgnoresTheLimit() public {
        _slash(1, type(uint256).max);
        terms.minStake = 0;
        _start(4);
        assertTrue(book.isBacked(version, 0));
    }

    function test_underAnArbiterOfAnEarlierReleaseAllStakeCounts() public {
        vm.mockCallRevert(arbiter, bytes(""), "");
        assertTrue(book.isBacked(version, 0));
    }
}
