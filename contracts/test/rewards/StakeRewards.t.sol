// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {ProviderEra} from "../../src/interfaces/IEraManager.sol";
import {IFoundationDelegation} from "../../src/interfaces/IFoundationDelegation.sol";
import {AutoClaim, IStakeRewards} from "../../src/interfaces/IStakeRewards.sol";
import {IStakingManager} from "../../src/interfaces/IStakingManager.sol";
import {Built} from "../Built.sol";
import {EraBase} from "./EraBase.sol";

/// Alice has as many shares as the provider's owner.
contract StakeRewardsTest is EraBase {
    uint256 private constant SHARES = STAKE - 1e15;
    uint256 private constant HALF = ERA_REWARD * 45 / 100;

    function setUp() public override {
        super.setUp();
        _delegate(alice, SHARES);
        _nextEra();
    }

    function test_SP4_rewardsAreSharedByDelegationAfterTheCommission() public {
        _runEras(_perfect(), 3);
        rewards.claim(1, alice);
        assertApproxEqAbs(spon.balanceOf(alice), 3 * HALF, 1);
        assertEq(rewards.claim(1, alice), 0);
        assertApproxEqAbs(rewards.claim(1, _owner(1)), 3 * (ERA_REWARD - HALF), 1);
    }

    function test_onlySharesOfTheWholeEraEarn() public {
        _delegate(bob, 1_000_000e18);
        vm.prank(alice);
        staking.unstake(1, SHARES / 2);
        _delegate(alice, SHARES);
        _runEra(_perfect());
        vm.prank(bob);
        staking.unstake(1, 1_000_000e18);
        assertApproxEqAbs(_claimable(alice), 2 * HALF / 3, 1);
        _runEra(_perfect());
        assertEq(_claimable(bob), 0);
        assertApproxEqAbs(_claimable(alice) + _claimable(_owner(1)), 2 * ERA_REWARD, 2);
    }

    function test_theOwnerGetsTheRewardsOfAPoolThatAllLeft() public {
        vm.prank(alice);
        staking.unstake(1, SHARES);
        vm.prank(_owner(1));
        staking.unstake(1, SHARES);
        _runEra(_perfect());
        assertEq(rewards.claim(1, _owner(1)), ERA_REWARD);
    }

    function test_aCommissionCountsAfterTheUnbondingTime() public {
        vm.expectPartialRevert(IStakeRewards.StakeRewards_NotOwner.selector);
        rewards.setCommission(1, 0);
        vm.startPrank(_owner(1));
        vm.expectPartialRevert(IStakeRewards.StakeRewards_BadCommission.selector);
        rewards.setCommission(1, 10_001);
        rewards.setCommission(1, 10_000);
        vm.stopPrank();
        _runEras(_perfect(), 10);
        assertApproxEqAbs(_claimable(alice), 8 * HALF, 1);
    }

    function test_commissionsAfter_listsTheAnnouncedOnes() public {
        uint256 first = clock.current() + 8;
        vm.startPrank(_owner(1));
        rewards.setCommission(1, 300);
        rewards.setCommission(1, 0);
        vm.stopPrank();
        _nextEra();
        vm.prank(_owner(1));
        rewards.setCommission(1, 500);
        (uint256[] memory fromEras, uint256[] memory bps) = rewards.commissionsAfter(1, clock.current());
        assertEq(abi.encodePacked(fromEras, bps), abi.encode(first + 1, first, 500, 0));
        (fromEras, bps) = rewards.commissionsAfter(1, first);
        assertEq(abi.encodePacked(fromEras, bps), abi.encode(first + 1, 500));
    }

    function test_SP4_autoStakingDelegatesAllButDust() public {
        vm.prank(alice);
        rewards.setAutoClaim(1, AutoClaim.Restake);
        _runEra(_perfect());
        uint256 claimed = rewards.claim(1, alice);
        assertEq(staking.sharesOf(1, alice), SHARES + claimed);
        ProviderEra memory small = _perfect();
        small.capacity = 1;
        _runEra(small);
        claimed = rewards.claim(1, alice);
        assertGt(claimed, 0);
        assertEq(spon.balanceOf(alice), claimed);
    }

    function test_SP4_theFoundationGetsTheRewardsOfItsDelegations() public {
        address support = Built.make("FoundationDelegation", abi.encode(spon, staking, registry, escrow, 5000, 1 days));
        _delegate(support, 2 * SHARES);
        _runEras(_perfect(), 2);
        rewards.claim(1, support);
        vm.prank(foundation);
        escrow.setFoundation(bob);
        IFoundationDelegation(support).forwardRewards();
        assertApproxEqAbs(spon.balanceOf(bob), HALF, 1);
    }

    function test_delegationsOfOthersCannotBlockAClaim() public {
        for (uint256 i; i < 70; ++i) {
            _delegate(alice, 1);
            _runEra(_perfect());
        }
        (, bool more) = rewards.claimable(1, alice);
        assertTrue(more);
        assertApproxEqAbs(rewards.claim(1, alice), 64 * HALF, 2);
        assertApproxEqAbs(rewards.claim(1, alice), 6 * HALF, 2);
    }

    function test_sharesFromBeforeATotalLossEarnNothing() public {
        _runEra(_perfect());
        vm.prank(arbiter);
        staking.slash(1, type(uint256).max, "");
        _delegate(bob, STAKE);
        _runEras(_perfect(), 2);
        assertEq(rewards.claim(1, alice), 0);
        assertApproxEqAbs(rewards.claim(1, bob), 2 * HALF, 1);
    }

    function test_roundingDoesNotDevalueATinyPoolOfRewards() public {
        vm.startPrank(governor);
        spon.approve(address(staking), 2);
        staking.depositUnclaimed(1, 2);
        vm.startPrank(arbiter);
        staking.slash(1, 1e18, "");
        assertEq(_unclaimed(), 2);
    }

    function test_rewardsAreSlashedAlsoWithoutAnyStake() public {
        uint256 provider = _providerWith(2, _record(_hotKey(2)), 0);
        vm.startPrank(governor);
        spon.approve(address(staking), 100);
        staking.depositUnclaimed(provider, 100);
        vm.startPrank(arbiter);
        assertEq(staking.slash(provider, 1e18, ""), 100);
    }

    function test_nobodyRedeemsTheDepositOfAnother() public {
        _runEra(_perfect());
        vm.expectPartialRevert(IStakingManager.StakingManager_InsufficientShares.selector);
        staking.redeemUnclaimed(1, 1, bob);
    }
}
