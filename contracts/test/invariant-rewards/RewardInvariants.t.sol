// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {AutoClaim} from "../../src/interfaces/IStakeRewards.sol";
import {RewardActions} from "./RewardActions.sol";

/// @title  RewardInvariants: rewards and penalties under random histories
/// @notice R1 no more is minted than the budgets of the closed eras
///         R2 no more is claimed or can be claimed than was rewarded
///         R3 a staker earns by the shares that it held throughout an era, and nothing without any
///         R4 a slash takes the same part of active stake, thawing stake and unclaimed rewards (in RewardActions)
///         R5 nobody loses by the claim of another (in RewardActions)
///         R6 each contract holds exactly what its accounts say, so rounding creates no wei
///         R7 everybody can leave with stake and rewards, whatever governance does
/// forge-config: default.invariant.fail-on-revert = true
contract RewardInvariants is RewardActions {
    /// Wei by which model and contracts may round differently in a whole history.
    uint256 private constant ROUNDING = 1000;

    function setUp() public override {
        super.setUp();
        stakers = [_owner(1), alice, bob, tenant];
        lowest[0] = staking.sharesOf(1, stakers[0]);
        targetContract(address(this));
        bytes4[] memory actions = new bytes4[](7);
        (actions[0], actions[1], actions[2]) = (this.endEra.selector, this.endEra.selector, this.delegate.selector);
        (actions[3], actions[4]) = (this.unstake.selector, this.claim.selector);
        (actions[5], actions[6]) = (this.punish.selector, this.configure.selector);
        targetSelector(FuzzSelector({addr: address(this), selectors: actions}));
    }

    function invariant_rewards() public view {
        assertLe(minted, budgets, "R1");
        uint256 claimable;
        for (uint256 i; i < STAKERS; ++i) {
            uint256 amount = _claimable(stakers[i]);
            assertApproxEqAbs(amount, owed[i], owed[i] == 0 ? 0 : ROUNDING, "R3");
            claimable += amount;
        }
        assertLe(claimable, _unclaimed(), "R2: covered");
        assertLe(claimed + _unclaimed(), rewarded, "R2");
        assertEq(spon.balanceOf(address(staking)), staking.slashableOf(1) + staking.seizedOf(1), "R6: stakes");
        assertEq(spon.balanceOf(address(eras)), _unpaid() + _unpaidTips(), "R6: eras");
        (uint256 liquid, uint256 toDelegate,) = licenseRewards.earningsOf(keeper);
        assertEq(spon.balanceOf(address(licenseRewards)), liquid + toDelegate, "R6: licenses");
        assertEq(spon.balanceOf(address(rewards)) + spon.balanceOf(address(penalties)), 0, "R6: others");
    }

    function afterInvariant() public {
        address[4] memory managed = [address(spon), address(staking), address(registry), address(rules)];
        vm.startPrank(governor);
        registry.setSuspended(1, true);
        for (uint256 i; i < managed.length; ++i) {
            manager.setTargetClosed(managed[i], true);
        }
        vm.stopPrank();
        for (uint256 i; i < STAKERS; ++i) {
            vm.prank(stakers[i]);
            rewards.setAutoClaim(1, AutoClaim.Off);
            claim(i);
            unstake(i, 100);
        }
        licenseRewards.claim(keeper);
        skip(staking.unbondingTime());
        for (uint256 i; i < requests.length; ++i) {
            (address staker,,,,) = staking.requestOf(requests[i]);
            vm.prank(staker);
            staking.withdraw(requests[i]);
        }
        assertLe(spon.balanceOf(address(staking)), staking.seizedOf(1) + staking.DEAD_SHARES() + ROUNDING, "R7");
    }
}
