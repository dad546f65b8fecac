// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IArbiter} from "../../src/interfaces/IArbiter.sol";
import {Outcome} from "../../src/interfaces/IChallengeManager.sol";
import {IGuardian} from "../../src/interfaces/IGuardian.sol";
import {Harm} from "../../src/interfaces/IPenalties.sol";
import {IStakingManager} from "../../src/interfaces/IStakingManager.sol";
import {Built} from "../Built.sol";
import {EraBase} from "../rewards/EraBase.sol";

/// @title  Seizures: seized stake is held, and can be frozen and given back
/// @notice Beside the owner's 1,000 SPON, Alice has delegated 6,000, and Bob's 3,000 are unbonding.
contract SeizuresTest is EraBase {
    IArbiter private held;
    IGuardian private guardian;
    uint256[] private requests;
    uint256[] private none;

    function setUp() public override {
        super.setUp();
        held = IArbiter(arbiter);
        guardian = IGuardian(Built.make("Guardian", abi.encode(manager, tokens, registry, keeper, arbiter)));
        _allow(address(guardian), arbiter, held.setFrozen.selector);
        _delegate(alice, 6000e18);
        _delegate(bob, 3000e18);
        vm.prank(bob);
        requests.push(staking.unstake(1, 3000e18));
        _nextEra();
        _fail(3);
    }

    function _giveBack(uint256 first, uint256 last) private {
        vm.prank(governor);
        held.giveBack(first, last);
    }

    function _releaseAsJudge(uint256 seizure) private returns (uint256) {
        vm.prank(address(penalties));
        return held.release(seizure, stranger, type(uint256).max);
    }

    function test_seizedStakeIsHeldForTenDays() public {
        skip(10 days - 1);
        vm.expectPartialRevert(IArbiter.Arbiter_StillHeld.selector);
        _releaseAsJudge(1);
        skip(1);
        vm.expectPartialRevert(IArbiter.Arbiter_NotJudge.selector);
        held.release(1, stranger, 1);
        assertApproxEqAbs(_releaseAsJudge(1), 100e18, 1e15, "what the owner lost");
        assertEq(staking.seizedOf(1), 0);
        vm.expectPartialRevert(IArbiter.Arbiter_NothingSeized.selector);
        _releaseAsJudge(1);
    }

    function test_releaseSeized_waitsToo() public {
        bytes memory call = abi.encodeCall(IStakingManager.releaseSeized, (1, 1000e18, stranger, 7e18));
        vm.startPrank(address(penalties));
        held.execute(address(staking), call);
        assertEq(staking.seizedOf(1), 1000e18);
        skip(10 days);
        held.execute(address(staking), abi.encodeCall(IStakingManager.releaseSeized, (1, 999e18, stranger, 7e18)));
        assertEq(staking.seizedOf(1), 1000e18);
        held.execute(address(staking), call);
        assertEq(abi.encode(staking.seizedOf(1), spon.balanceOf(stranger)), abi.encode(0, 7e18));
    }

    function test_theGuardianFreezesAJudge() public {
        vm.expectPartialRevert(IGuardian.Guardian_NotAllowed.selector);
        guardian.setFrozen(address(challenges), true);
        vm.prank(keeper);
        guardian.setFrozen(address(challenges), true);
        skip(30 days);
        _report(1, Outcome.Verified);
        assertFalse(leases.wasDown(1, _report(1, Outcome.Down)));
        _fail(3);
        assertEq(held.seizureCount(), 1);
        vm.expectPartialRevert(IArbiter.Arbiter_StillHeld.selector);
        _releaseAsJudge(1);
        vm.prank(keeper);
        guardian.setFrozen(address(challenges), false);
        _releaseAsJudge(1);
    }

    function test_aVoteGivesItBackToThoseWhoLostIt() public {
        vm.expectPartialRevert(IArbiter.Arbiter_NoRefund.selector);
        held.claimRefund(1, alice, none);
        _delegate(stranger, 900_000e18);
        vm.prank(alice);
        uint256 later = staking.unstake(1, 6000e18);
        _giveBack(1, 1);
        requests.push(later);
        requests.push(requests[0]);
        assertEq(held.claimRefund(1, stranger, requests), 0, "it came later, and the requests are not its own");
        assertEq(held.claimRefund(1, alice, requests), 600e18, "its request is counted with its shares");
        assertEq(held.claimRefund(1, bob, requests), 300e18);
        assertEq(held.claimRefund(1, alice, requests) + held.claimRefund(1, bob, requests), 0);
        assertApproxEqAbs(held.claimRefund(1, _owner(1), none), 100e18, 1e15);
        assertEq(spon.balanceOf(alice), 600e18);

        skip(364 days);
        vm.expectPartialRevert(IArbiter.Arbiter_StillHeld.selector);
        _releaseAsJudge(1);
        skip(1 days);
        assertEq(_releaseAsJudge(1), 0);
        assertEq(staking.seizedOf(1), 0);
    }

    /// Alice leaves, and makes the remaining shares dear with a reward.
    function test_aRewardDoesNotRaiseARefund() public {
        skip(12 days);
        vm.prank(alice);
        staking.unstake(1, 6000e18);
        vm.startPrank(governor);
        spon.approve(address(staking), 90_000e18);
        staking.addReward(1, 90_000e18);
        skip(12 hours);
        penalties.punish(1, 1000, address(0), new Harm[](0), "");
        held.giveBack(2, 2);
        assertEq(held.claimRefund(2, alice, none), 540e18);
    }

    /// It delegates in an era's last second, adds a reward, and leaves it to the few shares that stay.
    function test_aVisitorGetsNoMoreThanItLost() public {
        skip(12 days);
        vm.warp(clock.startOf(clock.current() + 1) - 1);
        _delegate(stranger, 900_000e18);
        vm.startPrank(governor);
        spon.approve(address(staking), 120e18);
        staking.addReward(1, 120e18);
        skip(1);
        vm.startPrank(stranger);
        staking.unstake(1, staking.sharesOf(1, stranger));
        skip(1 days - 1);
        vm.startPrank(governor);
        penalties.punish(1, 2000, address(0), new Harm[](0), "");
        held.giveBack(2, 2);
        assertApproxEqAbs(held.claimRefund(2, stranger, none), 180_000e18, 0.01e18);
    }

    function test_aWithdrawnRequestGetsTheRefundsOfItsTime() public {
        _report(1, Outcome.Verified);
        _fail(3);
        skip(12 days);
        vm.prank(bob);
        assertEq(staking.withdraw(requests[0]), 2430e18);
        vm.prank(alice);
        staking.unstake(1, 6000e18);
        _report(1, Outcome.Verified);
        _fail(3);
        _giveBack(1, 3);
        uint256[3] memory lost = [uint256(300e18), 270e18, 0];
        for (uint256 i; i < 3; ++i) {
            assertEq(held.claimRefund(i + 1, bob, requests), lost[i]);
        }
    }

    function test_aWithdrawalBetweenTwoSeizuresOfASecondGetsTheFirstRefund() public {
        skip(12 days);
        vm.prank(governor);
        penalties.punish(1, 1000, address(0), new Harm[](0), "");
        vm.prank(bob);
        staking.withdraw(requests[0]);
        vm.prank(governor);
        penalties.punish(1, 500, address(0), new Harm[](0), "");
        _giveBack(2, 3);
        assertEq(held.claimRefund(2, bob, requests), 270e18);
        assertEq(held.claimRefund(3, bob, requests), 0);
    }

    function test_aRewardDoesNotRaiseTheSecondRefundOfAnEra() public {
        skip(12 days);
        _delegate(stranger, 1_000_000e18);
        vm.startPrank(governor);
        spon.approve(address(staking), 500e18);
        staking.addReward(1, 500e18);
        vm.stopPrank();
        _nextEra();
        uint256 shares = staking.sharesOf(1, stranger);
        vm.prank(stranger);
        uint256 request = staking.unstake(1, shares);
        uint256 before = staking.unbondingOf(1, stranger);
        skip(23 hours);
        for (uint256 i; i < 2; ++i) {
            vm.prank(governor);
            penalties.punish(1, 1000, address(0), new Harm[](0), "");
        }
        _giveBack(2, 3);
        uint256 refund = held.claimRefund(2, stranger, none) + held.claimRefund(3, stranger, none);
        skip(7 days);
        vm.prank(stranger);
        assertLe(staking.withdraw(request) + refund, before + 1e9);
    }

    function test_onlyExistingSeizuresAreGivenBack() public {
        uint256[2][3] memory ranges = [[uint256(0), 1], [uint256(2), 1], [uint256(1), 2]];
        for (uint256 i; i < ranges.length; ++i) {
            vm.expectPartialRevert(IArbiter.Arbiter_NothingSeized.selector);
            _giveBack(ranges[i][0], ranges[i][1]);
        }
    }
}
