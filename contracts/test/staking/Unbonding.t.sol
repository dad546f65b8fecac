// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IStakingManager} from "../../src/interfaces/IStakingManager.sol";
import {StakeBase} from "./StakeBase.sol";

/// @title  UnbondingTest: vesting, and pools whose shares slashes have made very cheap
contract UnbondingTest is StakeBase {
    function _unstake(uint256 shares) private returns (uint256 request) {
        vm.prank(alice);
        return staking.unstake(provider, shares);
    }

    function test_SP47_largeUndelegationsOfRewardsVest() public {
        _stake(100e18);
        _delegate(alice, provider, 50_000e18);
        vm.prank(bob);
        staking.delegateVesting(provider, alice, 100_000e18);
        uint256 start = vm.getBlockTimestamp();
        // Her own leave first; small requests add up; at most four unbonding times.
        uint256[3] memory requests = [_unstake(60_000e18), _unstake(5000e18), _unstake(80_000e18)];
        uint256[3] memory paid = [uint256(60_000e18), 0, 0];
        skip(UNBONDING);
        vm.startPrank(alice);
        for (uint256 i; i < 3; ++i) {
            assertEq(staking.withdraw(requests[i]), paid[i]);
        }
        vm.stopPrank();
        _slash(provider, type(uint256).max);
        (,,, uint256 tokens, uint256 until) = staking.requestOf(4);
        assertEq(abi.encode(tokens, until), abi.encode(5000e18, start + UNBONDING * 3 / 2));
        vm.warp(start + 4 * UNBONDING - 1);
        vm.startPrank(alice);
        vm.expectPartialRevert(IStakingManager.StakingManager_StillUnbonding.selector);
        staking.withdraw(5);
        skip(1);
        assertEq(staking.withdraw(5), 80_000e18, "no slash reaches it");
    }

    function test_aGiftThatVestsHoldsUpOnlyItself() public {
        _stake(100e18);
        _delegate(alice, provider, 60_000e18);
        vm.prank(bob);
        staking.delegateVesting(provider, alice, 20_000e18);
        vm.startPrank(alice);
        uint256 request = staking.redelegate(provider, other, 80_000e18, 79_000e18);
        skip(UNBONDING);
        assertEq(staking.withdraw(request), 60_000e18);
        skip(UNBONDING);
        staking.withdraw(request + 1);
        _assertNear(staking.sharesOf(other, alice), 80_000e18);
    }

    /// The owner has slashed itself until a share is worth just a millionth of a wei.
    function test_cheapSharesDoNotMakeASmallSlashATotalLoss() public {
        _stake(10e18);
        vm.startPrank(owner);
        staking.unstake(provider, 5e18);
        staking.depositUnclaimed(provider, 5e18);
        vm.stopPrank();
        _slash(provider, 15e18 - 15.1e12);
        uint256 shares = _delegate(alice, provider, 2000e18);
        vm.startPrank(alice);
        uint256 first = staking.unstake(provider, shares / 2);
        (uint256 rewards,) = staking.depositUnclaimed(provider, 100e18);
        vm.stopPrank();

        _assertNear(_slash(provider, staking.slashableOf(provider) / 10), 200e18);
        vm.startPrank(alice);
        vm.expectPartialRevert(IStakingManager.StakingManager_TooFewShares.selector);
        staking.delegate(provider, 1e18, 0);
        uint256 second = staking.unstake(provider, shares / 2);
        _assertNear(staking.unbondingOf(provider, alice), 1800e18);
        skip(UNBONDING);
        _assertNear(staking.withdraw(first), 900e18);
        _assertNear(staking.withdraw(second), 900e18);
        _assertNear(staking.redeemUnclaimed(provider, rewards, alice), 100e18);
        assertEq(staking.unbondingOf(provider, alice), 0);
    }

    function test_tokensAt_ignoresSharesThatATotalLossVoided() public {
        _stake(100e18);
        uint256 era = clock.current();
        _nextEra();
        _slash(provider, 100e18);
        _stake(100e18);
        assertEq(staking.tokensAt(provider, 1e18, era), 0);
        assertEq(staking.tokensAt(provider, 1e18, era + 1), 1e18);
    }
}
