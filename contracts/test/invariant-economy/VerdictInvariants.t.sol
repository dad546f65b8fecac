// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {ICases, IComplaints, IFunctionFlags} from "../../src/interfaces/ICases.sol";
import {MotionState} from "../../src/interfaces/ICommittees.sol";
import {CommitteeBase} from "../economy/CommitteeBase.sol";

/// @title  VerdictInvariants: Ann controls two committees, and upholds her own false complaints and flags
/// @notice The victims ask for a vote a day late, the chain can halt for a day, and the vote takes its longest time.
///         This contract is its own handler.
///         C6 each false mark or flag is undone and costs four fifths of its deposit, and the function keeps its bond
contract VerdictInvariants is CommitteeBase {
    uint256 private constant REACTION = 1 days;
    uint256 private constant LONGEST_VOTE = 6 days;
    uint96 private constant BOND = 500e18;

    mapping(uint256 motion => bool) private isFalse;
    uint256 private falseVerdicts;
    /// Unix seconds at which the victims' vote can be executed; 0 while they need none.
    uint256 private remedyAt;
    bool private hasHalted;

    function setUp() public override {
        super.setUp();
        _mintSpon(author, BOND);
        _mintSpon(ann, 10_000 * DEPOSIT);
        vm.startPrank(author);
        spon.approve(flags, BOND);
        IFunctionFlags(flags).bond(id, BOND);
        vm.startPrank(ann);
        spon.approve(flags, type(uint256).max);
        spon.approve(complaints, type(uint256).max);
        vm.stopPrank();
        targetContract(address(this));
        bytes4[] memory actions = new bytes4[](4);
        actions[0] = this.decide.selector;
        actions[1] = this.takeAll.selector;
        actions[2] = this.pass.selector;
        actions[3] = this.halt.selector;
        targetSelector(FuzzSelector(address(this), actions));
    }

    /// Ann marks, flags, or lifts her own flag to save its deposit.
    function decide(uint8 choice) external {
        vm.startPrank(ann);
        uint256 motion;
        if (choice % 3 == 0) motion = IComplaints(complaints).complain(1, 0, "", 0, "false");
        else if (choice % 3 == 1) motion = IFunctionFlags(flags).report(id, "ddos", "false");
        else motion = IFunctionFlags(flags).report(id, 0, "never mind");
        isFalse[motion] = choice % 3 != 2;
        committees.vote(motion, true);
        vm.stopPrank();
    }

    /// Ann closes what she can, collects what she can, and tries to have the bond forfeited.
    function takeAll() public {
        for (uint256 motion = committees.motionCount(); motion != 0; --motion) {
            ICases cases = ICases(committees.motionOf(motion).power);
            _closeIfDecided(cases, motion);
            if (cases.feeOf(motion, ann) != 0) cases.collect(motion, ann);
        }
        try IFunctionFlags(flags).forfeit(id) {} catch {}
    }

    function pass(uint32 time) public {
        _remedyIfDue();
        skip(bound(time, 1, 2 days));
        vm.roll(vm.getBlockNumber() + 1);
        hasHalted = false;
    }

    /// The chain makes no block for a day, and Ann can be the first to act afterwards.
    function halt() external {
        if (hasHalted) return;
        hasHalted = true;
        skip(1 days);
    }

    /// forge-config: default.invariant.fail-on-revert = true
    function invariant_falseVerdicts() public view {
        assertEq(IFunctionFlags(flags).standingOf(id).bond, BOND, "C6");
        assertEq(spon.balanceOf(flags), ICases(flags).held(), "C1");
        assertEq(spon.balanceOf(complaints), ICases(complaints).held(), "C1");
        if (remedyAt != 0) return;
        assertEq(IFunctionFlags(flags).standingOf(id).flag, 0, "C6");
        assertEq(IComplaints(complaints).marksOf(1), 0, "C6");
        assertEq(spon.balanceOf(insurance), falseVerdicts * DEPOSIT * 4 / 5, "C6");
    }

    function afterInvariant() public {
        for (uint256 i; i < 10; ++i) {
            pass(2 days);
            takeAll();
        }
        assertEq(remedyAt, 0);
        invariant_falseVerdicts();
        assertEq(spon.balanceOf(flags) + spon.balanceOf(complaints), BOND, "C3");
    }

    function _closeIfDecided(ICases cases, uint256 motion) private {
        MotionState state = committees.motionOf(motion).state;
        if (state <= MotionState.Waiting || committees.motionOf(motion).isClosed) return;
        cases.close(motion);
        if (state != MotionState.Passed || !isFalse[motion]) return;
        ++falseVerdicts;
        if (remedyAt == 0) remedyAt = vm.getBlockTimestamp() + REACTION + LONGEST_VOTE;
    }

    function _remedyIfDue() private {
        if (remedyAt == 0 || vm.getBlockTimestamp() < remedyAt) return;
        remedyAt = 0;
        vm.startPrank(governor);
        IComplaints(complaints).eraseMarks(1);
        IFunctionFlags(flags).lift(id);
        vm.stopPrank();
    }
}
