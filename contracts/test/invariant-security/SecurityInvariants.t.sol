// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";

import {IArbiter} from "../../src/interfaces/IArbiter.sol";
import {IGuardian} from "../../src/interfaces/IGuardian.sol";
import {Built} from "../Built.sol";
import {DishonestActions} from "./DishonestActions.sol";

/// @title  SecurityInvariants: what a dishonest quorum, owner and administrator can do together
/// @notice D1 in any ten days a share loses at most the slash limit
///         D2 the limit is above its default only ten days after a raise
///         D3 the owner gets no more from slashes and refunds than its own stake lost, and no refund exceeds a loss
///         D4 the contract holds exactly the stake and the seizures
///         D5 tenants, providers and stakers can leave with their money, whatever was closed, paused or frozen
///         D6 every possible call succeeds (fail-on-revert)
///         D7 a staker who leaves a day late, after a halt of a day, loses the earlier limit once (in DishonestActions)
///         D8 no judge has time refunded that is more than four hours old (in DishonestActions)
///         D9 a freeze or a pause of a vote holds until a vote lifts it
/// forge-config: default.invariant.fail-on-revert = true
contract SecurityInvariants is DishonestActions {
    uint256 private lease;

    function setUp() public override {
        super.setUp();
        owner = _owner(1);
        office = IGuardian(Built.make("Guardian", abi.encode(manager, tokens, registry, guardian, arbiter)));
        _allow(address(office), arbiter, IArbiter.setFrozen.selector);
        _allow(address(office), address(tokens), tokens.setEntryPaused.selector);
        _allow(address(office), address(registry), registry.setEntryPaused.selector);
        vm.prank(governor);
        IArbiter(arbiter).appoint(judge);
        skip(JUDGE_DELAY);
        _delegate(alice, 99_000e18);
        lease = _active();
        ownLease = _rent(owner, 1e18, 5 days);
        samples.push(Sample(vm.getBlockTimestamp(), 1e27, 2000));
        targetContract(address(this));
        bytes4[] memory actions = new bytes4[](17);
        (actions[0], actions[1]) = (this.reportFailures.selector, this.forgeEra.selector);
        (actions[2], actions[3], actions[4]) = (this.punish.selector, this.slashAsJudge.selector, this.wait.selector);
        (actions[5], actions[6], actions[7]) = (this.setLimit.selector, this.freeze.selector, this.giveBack.selector);
        (actions[8], actions[9], actions[10]) = (this.release.selector, this.delegate.selector, this.unstake.selector);
        actions[11] = this.slashAll.selector;
        actions[12] = this.raid.selector;
        actions[13] = this.backdate.selector;
        actions[14] = this.pause.selector;
        actions[15] = this.liftAsGuardian.selector;
        actions[16] = this.halt.selector;
        targetSelector(FuzzSelector({addr: address(this), selectors: actions}));
    }

    function invariant_security() public view {
        // A sample's price held until the next one, so a window may begin just before that.
        Sample memory last = samples[samples.length - 1];
        uint256 limit;
        for (uint256 i = samples.length - 1; i != 0 && samples[i].time + 10 days >= last.time; --i) {
            limit = Math.max(limit, Math.max(samples[i].limit, samples[i - 1].limit));
            assertGe(last.price + ROUNDING * 1e9, samples[i - 1].price * (10_000 - limit) / 10_000, "D1");
        }
        if (last.time < raisedAt) assertLe(last.limit, 2000, "D2");
        assertLe(ownerGot, ownerLost + ROUNDING, "D3: owner");
        assertLe(aliceGot, aliceLost + ROUNDING, "D3: delegator");
        uint256 seized;
        for (uint256 seizure = 1; seizure <= IArbiter(arbiter).seizureCount(); ++seizure) {
            seized += IArbiter(arbiter).seizureOf(seizure).tokens;
        }
        assertEq(spon.balanceOf(address(staking)), staking.slashableOf(1) + seized, "D4");
        assertEq(IArbiter(arbiter).isFrozen(address(challenges)), isFrozenByVote[address(challenges)], "D9: quorum");
        assertEq(IArbiter(arbiter).isFrozen(address(penalties)), isFrozenByVote[address(penalties)], "D9: penalties");
        if (isPausedByVote) assertFalse(registry.autoApproval(), "D9: pause");
    }

    function afterInvariant() public {
        address[5] memory managed = [address(spon), address(staking), address(registry), address(tokens), arbiter];
        vm.startPrank(governor);
        tokens.setEntryPaused(true);
        registry.setSuspended(1, true);
        for (uint256 i; i < managed.length; ++i) {
            manager.setTargetClosed(managed[i], true);
        }
        vm.startPrank(tenant);
        leases.close(lease);
        uint256 expected = spon.balanceOf(alice) + _holdings(alice);
        vm.startPrank(alice);
        aliceRequests.push(staking.unstake(1, staking.sharesOf(1, alice)));
        skip(7 days);
        for (uint256 i; i < aliceRequests.length; ++i) {
            staking.withdraw(aliceRequests[i]);
        }
        assertApproxEqAbs(spon.balanceOf(alice), expected, ROUNDING, "D5: stake");
        leases.settle(lease);
        escrow.cashOut(1, DOLLAR);
        vm.startPrank(tenant);
        escrow.withdraw(wallet, DOLLAR, _free(), tenant);
        assertEq(leases.lockedOf(lease) + _free() + _net(1), 0, "D5: escrow");
    }
}
