// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {ICases, IPool} from "../../src/interfaces/ICases.sol";
import {Motion} from "../../src/interfaces/ICommittees.sol";
import {CommitteeBase} from "../economy/CommitteeBase.sol";
import {CommitteeHandler} from "./CommitteeHandler.sol";

/// @title  CommitteeInvariants: invariants of committees under random delegations, cases and votes
/// @notice C1 Committees holds exactly the delegations, and each contract of cases its deposits and fees
///         C2 no token counts twice: a motion's votes are at most its total, and stay in its committee while it is open
///         C3 no exit is blocked: at last every case closes, and all delegations, deposits and fees leave
///         C4 every other possible call succeeds (fail-on-revert)
///         C5 a delegation is locked only in the five days after its holder's own vote
contract CommitteeInvariants is CommitteeBase {
    CommitteeHandler private handler;

    function setUp() public override {
        super.setUp();
        handler = new CommitteeHandler(spon, committees, [insurance, complaints, address(mining)], [ann, bob], id);
        _mintSpon(address(handler), 1000 * DEPOSIT);
        _mintSpon(insurance, 2 * LIMIT + 1);
        _mintSpon(address(mining), LIMIT + 1);
        vm.prank(governor);
        committees.setPower(address(handler), 2, WAIT);
        targetContract(address(handler));
        bytes4[] memory actions = new bytes4[](7);
        (actions[0], actions[1], actions[2]) = (handler.move.selector, handler.file.selector, handler.vote.selector);
        (actions[3], actions[4]) = (handler.close.selector, handler.pass.selector);
        actions[5] = handler.voteInAnothersName.selector;
        actions[6] = handler.halt.selector;
        targetSelector(FuzzSelector(address(handler), actions));
    }

    /// forge-config: default.invariant.fail-on-revert = true
    function invariant_committees() public view {
        uint256 delegated;
        for (uint256 committee = 1; committee <= 4; ++committee) {
            assertEq(committees.committeeOf(committee).tokens, _held(committee, ann) + _held(committee, bob), "C1");
            _assertOwnLock(committee, ann);
            _assertOwnLock(committee, bob);
            delegated += committees.committeeOf(committee).tokens;
        }
        assertEq(spon.balanceOf(address(committees)), delegated, "C1");
        assertEq(spon.balanceOf(complaints), ICases(complaints).held(), "C1");
        assertGe(spon.balanceOf(insurance), ICases(insurance).held(), "C1");
        for (uint256 motion = committees.motionCount(); motion != 0; --motion) {
            Motion memory m = committees.motionOf(motion);
            assertLe(m.yes + m.no, m.total, "C2");
            if (vm.getBlockTimestamp() >= m.endsAt) break;
            assertGe(_held(m.committee, ann), committees.votesOf(motion, ann), "C2");
            assertGe(_held(m.committee, bob), committees.votesOf(motion, bob), "C2");
        }
    }

    function afterInvariant() public {
        skip(5 days + WAIT);
        handler.close();
        skip(14 days);
        handler.close();
        for (uint256 i; i < 8; ++i) {
            address holder = i < 4 ? ann : bob;
            uint256 held = _held(i % 4 + 1, holder);
            vm.prank(holder);
            committees.withdraw(i % 4 + 1, held);
        }
        assertEq(spon.balanceOf(address(committees)) + spon.balanceOf(complaints) + ICases(insurance).held(), 0, "C3");
        assertEq(IPool(address(mining)).free(), spon.balanceOf(address(mining)), "C3");
    }

    function _assertOwnLock(uint256 committee, address holder) private view {
        (, uint256 until) = committees.delegationOf(committee, holder);
        assertLe(until, handler.votedAt(committee, holder) + 5 days, "C5");
    }

    function _held(uint256 committee, address account) private view returns (uint256 tokens_) {
        (tokens_,) = committees.delegationOf(committee, account);
    }
}
