// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IAccessManaged} from "@openzeppelin/contracts/access/manager/IAccessManaged.sol";

import {IArbiter} from "../../src/interfaces/IArbiter.sol";
import {
    ICases,
    IComplaints,
    IFunctionFlags as Flags,
    IFund,
    IHeldDeposits,
    IPool
} from "../../src/interfaces/ICases.sol";
import {CommitteeBase} from "./CommitteeBase.sol";

/// @title  Cases: complaints, flags and claims, each from filing to payment
contract CasesTest is CommitteeBase {
    bytes private constant WASM = '{"code":{"wasm":{}},"hosts":[],"secrets":[]}';

    /// Each row has Ann's vote (2 for none), and what the filer, insurance, Ann and Bob get of a deposit of 100.
    function test_SS14_theDepositIsSharedAsInThePaper() public {
        uint8[5][3] memory rows = [[1, 80, 0, 12, 8], [0, 0, 80, 12, 8], [2, 100, 0, 0, 0]];
        for (uint256 i; i < rows.length; ++i) {
            uint256 state = vm.snapshotState();
            uint256 motion = _complain(1, "", 0);
            uint256 before = spon.balanceOf(address(this));
            _vote(bob, motion, false);
            if (rows[i][0] != 2) _vote(ann, motion, rows[i][0] == 1);
            skip(5 days);
            ICases(complaints).close(motion);
            if (rows[i][0] != 2) {
                ICases(complaints).collect(motion, ann);
                ICases(complaints).collect(motion, bob);
            }
            skip(14 days);
            if (rows[i][0] == 1) ICases(complaints).collect(motion, address(this));
            _expect(ICases.Cases_NothingToCollect.selector);
            ICases(complaints).collect(motion, bob);
            uint256[4] memory got = [
                spon.balanceOf(address(this)) - before,
                spon.balanceOf(insurance),
                spon.balanceOf(ann),
                spon.balanceOf(bob)
            ];
            for (uint256 j; j < 4; ++j) {
                assertEq(got[j], uint256(rows[i][j + 1]) * 1e18);
            }
            assertEq(IComplaints(complaints).marksOf(1), rows[i][0] % 2);
            assertEq(spon.balanceOf(complaints), 0);
            vm.revertToState(state);
        }
    }

    function test_eachMarkExpiresAfter180Days() public {
        assertEq(IComplaints(complaints).markLife(), 180 days);
        _uphold(complaints, _complain(1, "", 0));
        _uphold(complaints, _complain(1, "", 0));
        skip(180 days - WAIT - 1);
        assertEq(IComplaints(complaints).marksOf(1), 2);
        skip(1);
        assertEq(IComplaints(complaints).marksOf(1), 1);
        skip(WAIT);
        assertEq(IComplaints(complaints).marksOf(1), 0);
    }

    function test_erasedMarksCostTheirDeposits() public {
        _uphold(complaints, _complain(1, "", 0));
        _uphold(complaints, _complain(1, "", 0));
        _uphold(complaints, _complain(2, "", 0));
        _expect(IAccessManaged.AccessManagedUnauthorized.selector);
        vm.prank(ann);
        IComplaints(complaints).eraseMarks(1);
        vm.prank(governor);
        IComplaints(complaints).eraseMarks(1);
        assertEq(IComplaints(complaints).marksOf(1), 0);
        assertEq(IComplaints(complaints).marksOf(2), 1);
        assertEq(IPool(insurance).free(), 160e18);
        _uphold(complaints, _complain(1, "", 0));
        assertEq(IComplaints(complaints).marksOf(1), 1, "later marks count");
    }

    function test_aLiftedFlagCostsItsDepositEvenIfTheCommitteeLiftsItFirst() public {
        uint256 motion = Flags(flags).report(id, "ddos", "evidence");
        _uphold(flags, motion);
        _uphold(flags, Flags(flags).report(id, 0, "never mind"));
        assertEq(spon.balanceOf(address(this)), 99 * DEPOSIT - 20e18, "only the flag's deposit is held");
        skip(14 days - WAIT - 1);
        assertEq(ICases(flags).feeOf(motion, address(this)), 0);
        _lift();
        _lift();
        assertEq(IPool(insurance).free(), 80e18);
        skip(1);
        (,, bool isLost) = IHeldDeposits(flags).heldDepositOf(motion);
        assertTrue(isLost);
        _expect(ICases.Cases_NothingToCollect.selector);
        ICases(flags).collect(motion, address(this));
    }

    function test_aLiftBeforeOrAfterTheHoldingTimeTakesNoDeposit() public {
        uint256 motion = Flags(flags).report(id, "ddos", "evidence");
        _vote(ann, motion, true);
        skip(WAIT);
        _lift();
        ICases(flags).close(motion);
        skip(14 days);
        _lift();
        assertEq(IPool(insurance).free(), 0);
        assertEq(ICases(flags).feeOf(motion, stranger), 0);
        assertEq(ICases(flags).collect(motion, address(this)), 80e18);
        assertEq(ICases(flags).feeOf(motion, address(this)), 0);
        assertEq(ICases(flags).collect(motion, ann), 20e18);
    }

    function test_aFilerThatVotedCollectsItsFeeAndLaterItsDeposit() public {
        _mintSpon(ann, DEPOSIT);
        vm.startPrank(ann);
        spon.approve(complaints, DEPOSIT);
        uint256 motion = _complain(1, "", 0);
        vm.stopPrank();
        _vote(bob, motion, false);
        _uphold(complaints, motion);
        assertEq(ICases(complaints).collect(motion, ann), 12e18);
        skip(14 days);
        assertEq(ICases(complaints).collect(motion, ann), 80e18);
        assertEq(ICases(complaints).collect(motion, bob), 8e18);
        assertEq(ICases(complaints).held(), 0);
    }

    function test_slashesStayWithinTheLimitAndAreHeld() public {
        _startWith(WASM);
        (uint256 first, uint256 second) = (_complain(1, WASM, 1500), _complain(1, WASM, 1500));
        _vote(ann, second, true);
        _uphold(complaints, first);
        ICases(complaints).close(second);
        assertEq(ICases(complaints).caseOf(first).result, 150e18);
        assertApproxEqAbs(staking.slashableOf(1), 805e18, 5e18);
        assertEq(IArbiter(arbiter).seizureOf(1).judge, complaints);
    }

    function test_aFrozenJudgeLeavesOnlyTheMark() public {
        _startWith(WASM);
        uint256 motion = _complain(1, WASM, 500);
        vm.prank(governor);
        IArbiter(arbiter).setFrozen(complaints, true);
        _uphold(complaints, motion);
        assertTrue(staking.slashableOf(1) == 1000e18 && IComplaints(complaints).marksOf(1) == 1);
    }

    function test_onlyWhatAnybodyCanReplayIsSlashed() public {
        bytes[3] memory others = [
            bytes('{"code":{"container":{"image":"\\"code\\":{\\"wasm\\":"}},"hosts":[],"secrets":[]}'),
            '{"code":{"wasm":{}},"hosts":["a.example"],"secrets":[]}',
            '{"code":{"wasm":{}},"hosts":[],"secrets":["KEY"]}'
        ];
        for (uint256 i; i < others.length; ++i) {
            _startWith(others[i]);
            _refuse(1, others[i], 500);
            _refuse(1, WASM, 500);
        }
        _startWith(WASM);
        _refuse(1, WASM, 2001);
        _refuse(_provider(5), WASM, 500);
        _expect(ICases.Cases_UnknownSubject.selector);
        _complain(99, "", 0);
    }

    function test_evidenceIsNeededAndBounded() public {
        _expect(ICases.Cases_BadEvidence.selector);
        IComplaints(complaints).complain(1, 0, "", 0, "");
        _expect(ICases.Cases_BadEvidence.selector);
        IComplaints(complaints).complain(1, 0, "", 0, string(new bytes(501)));
    }

    function test_SS11_insurancePaysWhileItsPoolAndItsLimitLast() public {
        _mintSpon(insurance, 300e18);
        uint256 open = IFund(insurance).claim(stranger, 1, "report", "evidence");
        assertEq(_claim(500e18), 300e18, "the deposits of other cases are not paid out");
        _mintSpon(insurance, 5000e18);
        assertEq(_claim(5000e18), LIMIT - 300e18);
        skip(35 days);
        assertEq(_claim(5000e18), LIMIT);
        ICases(insurance).close(open);
        uint256 free = IPool(insurance).free();
        vm.startPrank(governor);
        _expect(IPool.Pool_TooMuch.selector, free);
        IPool(insurance).withdraw(governor, free + 1);
        IPool(insurance).withdraw(governor, free);
        assertEq(spon.balanceOf(insurance), ICases(insurance).held());
        _expect(ICases.Cases_UnknownSubject.selector);
        IFund(insurance).claim(address(0), 1, 0, "evidence");
    }

    function test_SS11_aFlagTakesTheBondAndLeavesTheBudgets() public {
        _bond();
        vm.prank(author);
        Flags(flags).unbond(id);
        _uphold(flags, Flags(flags).report(id, "ddos", "evidence"));
        _empty(_signedCalls());
        skip(10 days);
        _expect(Flags.FunctionFlags_Flagged.selector);
        vm.prank(author);
        Flags(flags).withdrawBond(id);
        _expect(Flags.FunctionFlags_TooEarly.selector);
        Flags(flags).forfeit(id);
        skip(1 days);
        Flags(flags).forfeit(id);
        assertEq(IPool(insurance).free(), 500e18);
        _expect(Flags.FunctionFlags_Flagged.selector);
        vm.prank(author);
        Flags(flags).bond(id, 1);
        _uphold(flags, Flags(flags).report(id, 0, "mended"));
        assertEq(Flags(flags).standingOf(id).flag, 0);
    }

    function test_governanceLiftsAWrongFlag() public {
        _bond();
        _uphold(flags, Flags(flags).report(id, "ddos", "evidence"));
        _lift();
        _expect(Flags.FunctionFlags_NotOwner.selector);
        Flags(flags).unbond(id);
        vm.startPrank(author);
        _expect(Flags.FunctionFlags_TooEarly.selector, 0);
        Flags(flags).withdrawBond(id);
        Flags(flags).unbond(id);
        skip(14 days);
        _expect(Flags.FunctionFlags_TooEarly.selector, 0);
        Flags(flags).forfeit(id);
        Flags(flags).withdrawBond(id);
        assertEq(spon.balanceOf(author), 500e18);
    }

    function test_theCommitteeListsActivitiesAndAttestsSource() public {
        _expect(Flags.FunctionFlags_NotBanned.selector);
        Flags(flags).report(id, "spam", "evidence");
        _uphold(flags, Flags(flags).proposeBan("spam", true, "why"));
        _uphold(flags, Flags(flags).proposeBan("ddos", false, "why"));
        assertEq(Flags(flags).bannedActivities()[0], "spam");
        _uphold(flags, Flags(flags).claimSource(version, "link"));
        assertTrue(Flags(flags).isOpenSource(keccak256("definition")));
        _expect(ICases.Cases_UnknownSubject.selector);
        Flags(flags).claimSource("unknown", "link");
        _expect(ICases.Cases_UnknownSubject.selector);
        Flags(flags).report("unknown", "spam", "evidence");
        _expect(ICases.Cases_UnknownSubject.selector);
        Flags(flags).proposeBan(0, true, "why");
    }

    function test_SS10_eachProviderOfANodeRatesOnce() public {
        vm.prank(_node(0));
        Flags(flags).rate(version, 0, 1);
        vm.prank(_node(1));
        Flags(flags).rate(version, 1, 4);
        vm.startPrank(_owner(1));
        Flags(flags).rate(version, 0, 5);
        assertTrue(Flags(flags).standingOf(id).ratings == 2 && Flags(flags).standingOf(id).stars == 9);
        _expect(Flags.FunctionFlags_BadStars.selector, 6);
        Flags(flags).rate(version, 0, 6);
        _expect(Flags.FunctionFlags_NotNode.selector);
        Flags(flags).rate(version, 1, 1);
        _expect(Flags.FunctionFlags_NotNode.selector);
        Flags(flags).rate(version, 4, 1);
    }

    function _lift() private {
        vm.prank(governor);
        Flags(flags).lift(id);
    }

    function _bond() private {
        _mintSpon(author, 500e18);
        vm.startPrank(author);
        spon.approve(flags, 500e18);
        Flags(flags).bond(id, 500e18);
        vm.stopPrank();
    }

    function _claim(uint96 amount) private returns (uint256 paid) {
        uint256 before = spon.balanceOf(stranger);
        _uphold(insurance, IFund(insurance).claim(stranger, amount, "damage", "evidence"));
        return spon.balanceOf(stranger) - before;
    }

    function _uphold(address power, uint256 motion) private {
        _vote(ann, motion, true);
        skip(WAIT);
        ICases(power).close(motion);
    }

    function _startWith(bytes memory definition) private {
        vm.prank(author);
        version = book.publish(id, terms, nodeLeases, definition);
        _join(version, 0, 4);
    }

    function _complain(uint256 provider, bytes memory definition, uint16 bp) private returns (uint256) {
        return IComplaints(complaints).complain(provider, version, definition, bp, "evidence");
    }

    function _refuse(uint256 provider, bytes memory definition, uint16 bp) private {
        _expect(IComplaints.Complaints_NotSlashable.selector);
        _complain(provider, definition, bp);
    }
}
