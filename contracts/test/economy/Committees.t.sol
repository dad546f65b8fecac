// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IAppMining} from "../../src/interfaces/IAppMining.sol";
import {ICases, IComplaints, IPool} from "../../src/interfaces/ICases.sol";
import {ICommittees as C, MotionState} from "../../src/interfaces/ICommittees.sol";
import {CommitteeBase} from "./CommitteeBase.sol";

/// @title  Committees: delegations, motions, powers and app mining
contract CommitteesTest is CommitteeBase {
    function test_SS13_aCommitteeIsActiveAboveOnePercent() public {
        _mintSpon(stranger, 10_000 * UNIT - spon.totalSupply() - 1);
        skip(1);
        assertTrue(committees.committeeOf(2).isActive);
        _mintSpon(stranger, 1);
        skip(1);
        _expect(C.Committees_Inactive.selector, 2);
        _open();
    }

    function test_borrowedTokensNeitherActivateNorVote() public {
        uint256 motion = _open();
        _delegate(stranger, 2, 500 * UNIT);
        assertEq(committees.motionOf(_open()).total, 100 * UNIT);
        _expect(C.Committees_NoVotes.selector);
        _vote(stranger, motion, true);
        _delegate(stranger, committees.found("new"), 500 * UNIT);
        assertFalse(committees.committeeOf(5).isActive);
    }

    function test_SS13_aTokenVotesOnceAndInOneCommittee() public {
        vm.prank(bob);
        committees.withdraw(2, 30 * UNIT);
        _delegate(ann, 2, 90 * UNIT);
        skip(1);
        uint256 motion = _open();
        skip(4 days);
        _vote(bob, motion, true);
        assertEq(committees.votesOf(motion, bob), 10 * UNIT);
        _expect(C.Committees_NoVotes.selector);
        _vote(bob, motion, true);
        vm.startPrank(bob);
        _expect(C.Committees_Locked.selector, vm.getBlockTimestamp() + 5 days);
        committees.withdraw(2, 1);
        skip(5 days);
        _expect(C.Committees_TooMuch.selector, 10 * UNIT);
        committees.withdraw(2, 10 * UNIT + 1);
        committees.withdraw(2, 10 * UNIT);
        assertEq(spon.balanceOf(bob), 40 * UNIT);
    }

    function test_aLoanThatHasLeftNeitherVotesNorBlocks() public {
        _delegate(stranger, 2, 500 * UNIT);
        skip(1);
        uint256 motion = _open();
        vm.prank(stranger);
        committees.withdraw(2, 500 * UNIT);
        skip(1);
        _vote(ann, motion, false);
        _assertState(motion, MotionState.Waiting);
        _delegate(stranger, 2, 500 * UNIT);
        _expect(C.Committees_NoVotes.selector);
        _vote(stranger, motion, true);
    }

    function test_nobodyElseLocksADelegation() public {
        vm.prank(governor);
        committees.setPower(stranger, 2, 1 hours);
        vm.startPrank(stranger);
        uint256 ballot = committees.open(true);
        _expect(C.Committees_NotPower.selector);
        committees.voteFor(ballot, ann);
        vm.startPrank(ann);
        committees.withdraw(2, 60 * UNIT);
        assertEq(spon.balanceOf(ann), 60 * UNIT);
    }

    function test_aVoteInAppMiningLocksItsSenderAndCountsOnce() public {
        uint256 round = mining.open();
        vm.startPrank(ann);
        mining.vote(round, id);
        _expect(C.Committees_NoVotes.selector);
        mining.vote(round, id);
        _expect(C.Committees_Locked.selector, vm.getBlockTimestamp() + 5 days);
        committees.withdraw(4, 1);
        vm.startPrank(bob);
        committees.withdraw(4, 40 * UNIT);
    }

    function test_aTieLapses() public {
        _delegate(bob, 2, 20 * UNIT);
        skip(1);
        uint256 motion = _open();
        _vote(ann, motion, true);
        _vote(bob, motion, false);
        _expect(C.Committees_Undecided.selector, motion);
        ICases(complaints).close(motion);
        skip(5 days);
        _assertState(motion, MotionState.Lapsed);
    }

    function test_aDecisionWaitsAndThenLapses() public {
        uint256 motion = _open();
        _vote(ann, motion, true);
        skip(WAIT - 1);
        _expect(C.Committees_Undecided.selector, motion);
        ICases(complaints).close(motion);
        skip(1);
        _assertState(motion, MotionState.Passed);
        _expect(C.Committees_VoteEnded.selector, motion);
        _vote(bob, motion, true);
        skip(14 days + 1);
        _assertState(motion, MotionState.Lapsed);
    }

    function test_theGuardianAndGovernanceCancel() public {
        address[2] memory allowed = [guardian, governor];
        for (uint256 i; i < 2; ++i) {
            uint256 motion = _open();
            _vote(ann, motion, true);
            _expect(C.Committees_NotGuardian.selector);
            committees.cancel(motion);
            vm.prank(allowed[i]);
            committees.cancel(motion);
            skip(WAIT);
            ICases(complaints).close(motion);
            _expect(C.Committees_Closed.selector, motion);
            vm.prank(allowed[i]);
            committees.cancel(motion);
        }
        assertEq(IComplaints(complaints).marksOf(1), 0);
        assertEq(spon.balanceOf(address(this)), 100 * DEPOSIT);
    }

    function test_aRevokedPowerEndsItsMotions() public {
        uint256 motion = _open();
        _vote(ann, motion, true);
        vm.prank(governor);
        committees.setPower(complaints, 0, 0);
        _assertState(motion, MotionState.Cancelled);
        ICases(complaints).close(motion);
        _expect(C.Committees_NotPower.selector);
        _open();
    }

    function test_wrongArgumentsAndCallersAreRefused() public {
        uint256 motion = _open();
        _expect(C.Committees_Unknown.selector, 5);
        committees.delegate(5, 1);
        _expect(C.Committees_NotPower.selector);
        ICases(flags).close(motion);
        _expect(C.Committees_NotPower.selector);
        vm.prank(address(mining));
        committees.voteFor(motion, ann);
        vm.startPrank(governor);
        _expect(C.Committees_Unknown.selector, 5);
        committees.setPower(flags, 5, WAIT);
        _expect(C.Committees_BadDelay.selector, 0);
        committees.setPower(flags, 1, 0);
        _expect(C.Committees_BadDelay.selector, 31 days);
        committees.setPower(flags, 1, 31 days);
    }

    function test_SS15_appMiningPaysInProportionToVotes() public {
        _mintSpon(address(mining), 1500e18);
        vm.prank(stranger);
        bytes32 other = book.create("other", 1, 0);
        uint256 round = _mine(other);
        _expect(IAppMining.AppMining_TooEarly.selector);
        mining.open();
        assertEq(IPool(address(mining)).free(), 500e18);
        mining.pay(round, id);
        _expect(IAppMining.AppMining_NothingToPay.selector);
        mining.pay(round, id);
        mining.pay(round, other);
        assertTrue(spon.balanceOf(author) == 600e18 && spon.balanceOf(stranger) == 400e18);
        skip(24 days);
        assertEq(mining.pay(_mine(id), id), 500e18);
    }

    function test_aLateRoundDoesNotDoubleTheLimit() public {
        _mintSpon(address(mining), 5 * LIMIT);
        uint256 round = mining.open();
        vm.prank(ann);
        mining.vote(round, id);
        skip(19 days);
        mining.close(round);
        skip(11 days);
        assertEq(mining.dueOf(_mine(id), id), 0);
    }

    function test_aRoundWithoutAMajorityPaysNothing() public {
        _mintSpon(address(mining), 500e18);
        uint256 round = mining.open();
        vm.startPrank(bob);
        _expect(C.Committees_NotPower.selector);
        committees.vote(round, true);
        _expect(IAppMining.AppMining_UnknownFunction.selector);
        mining.vote(round, "unknown");
        mining.vote(round, id);
        skip(5 days);
        mining.close(round);
        assertEq(mining.dueOf(round, id), 0);
        assertEq(IPool(address(mining)).free(), 500e18);
    }

    /// @dev Ann votes for the first function.
    function _mine(bytes32 ofBob) private returns (uint256 round) {
        round = mining.open();
        vm.prank(ann);
        mining.vote(round, id);
        skip(4 days);
        vm.prank(bob);
        mining.vote(round, ofBob);
        skip(1 days + WAIT - 1);
        _expect(C.Committees_Undecided.selector, round);
        mining.close(round);
        skip(1);
        mining.close(round);
    }

    function _open() private returns (uint256) {
        return IComplaints(complaints).complain(1, 0, "", 0, "evidence");
    }
}
