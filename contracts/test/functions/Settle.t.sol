// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {BudgetKey, FunctionCall, IFunctionBook as Book} from "../../src/interfaces/IFunctionBook.sol";
import {FunctionBase} from "./FunctionBase.sol";

/// @title  Settle: payment for calls without a transaction
contract FunctionSettleTest is FunctionBase {
    FunctionCall private call;

    function setUp() public override {
        super.setUp();
        call = _call(_signedCalls(), "nonce");
    }

    function test_aTotalIsPaidOnce() public {
        vm.expectEmit(address(book));
        emit Book.CallsSettled(id, version, keccak256(abi.encode(_signedCalls())), 3, 1000);
        _settle(call, 3, 1000, 9000);
        _settle(call, 3, 1000, 9000);
        call.nonce = "another call";
        _settle(call, 3, 3000, 9000);
        _settle(call, 3, 2000, 9000);
        assertTrue(_earned(3) == 3000 && book.settledOf(call, 3) == 3000 && book.settledOf(call, 2) == 0);
        assertEq(book.functionOf(id).earned, 300);
        assertEq(_balance(_signedCalls()), FUNDS - 3300);
    }

    function test_aQuorumGetsAtMostTheCap() public {
        _settle(call, 0, type(uint128).max, 700);
        _settle(call, 0, type(uint128).max, 600);
        assertEq(_earned(0), 700);
    }

    function test_theCallerSignsTheCap() public {
        _expect(Book.FunctionBook_BadSignature.selector);
        book.settle(call, 0, 9, _signTotal(call, 0, 9, QUORUM), 9, _signCap(call, 8));
        _expect(Book.FunctionBook_BadSignature.selector);
        book.settle(call, 0, 9, _signTotal(call, 0, 9, QUORUM), 9, "");
        call.caller = address(0);
        _expect(Book.FunctionBook_BadSignature.selector);
        book.settle(call, 0, 9, _signTotal(call, 0, 9, QUORUM), 9, new bytes(65));
    }

    function test_aCapServesOneVersion() public {
        bytes memory signature = _signCap(call, 9);
        _start(4);
        call.version = version;
        _expect(Book.FunctionBook_BadSignature.selector);
        book.settle(call, 0, 9, _signTotal(call, 0, 9, QUORUM), 9, signature);
    }

    function test_aQuorumSignsTheTotalOfOneNode() public {
        _expect(Book.FunctionBook_NoQuorum.selector);
        book.settle(call, 0, 9, _signTotal(call, 0, 9, 0x3), 9, _signCap(call, 9));
        _expect(Book.FunctionBook_BadSignature.selector);
        book.settle(call, 0, 9, _signTotal(call, 1, 9, QUORUM), 9, _signCap(call, 9));
        _expect(Book.FunctionBook_BadSignature.selector);
        book.settle(call, 0, 9, _signTotal(call, 0, 8, QUORUM), 9, _signCap(call, 9));
        _assertNotOpen(4);
    }

    function test_theRestIsPaidAfterADeposit() public {
        _settle(call, 0, FUNDS, FUNDS);
        assertEq(_earned(0), FUNDS * 10 / 11);
        _fund(_signedCalls(), FUNDS);
        _settle(call, 0, FUNDS, FUNDS);
        assertEq(_earned(0), FUNDS);
    }

    function test_thePayerAndTheOwnerCannotStopASettlement() public {
        vm.startPrank(payer);
        book.deposit(_signedCalls(), 0, 0);
        book.giveNotice(_signedCalls());
        vm.stopPrank();
        vm.prank(author);
        book.close(id);
        skip(1 days);
        _settle(call, 0, 9, 9);
        assertEq(_earned(0), 9);
    }

    function test_nodesLoseNothingByAHaltOfADayAndAnAbsenceOfADay() public {
        FunctionCall memory trigger = _call(_triggers(), 0);
        vm.prank(payer);
        book.giveNotice(_signedCalls());
        vm.startPrank(author);
        book.giveNotice(_triggers());
        book.close(id);
        skip(TIMEOUT + 2 days);
        _expect(Book.FunctionBook_TooEarly.selector);
        book.withdraw(_triggers(), author);
        vm.stopPrank();
        _expect(Book.FunctionBook_TooEarly.selector);
        vm.prank(payer);
        book.withdraw(_signedCalls(), payer);

        _settle(call, 0, 9, 9);
        _settle(trigger, 0, 5, 0);
        assertEq(_earned(0), 14);
    }

    function test_aWithdrawalEndsAllTotals() public {
        _settle(call, 0, 5, 9);
        _empty(_signedCalls());
        _fund(_signedCalls(), FUNDS);
        _assertNotOpen(0);
        call.epoch = 1;
        _settle(call, 0, 5, 9);
        assertEq(_earned(0), 10);
    }

    /// Its earnings would have no payee, and `join` would overwrite them.
    function test_nobodyIsPaidBeforeAllHaveJoined() public {
        call.version = _publish(nodeLeases);
        _join(call.version, 0, 3);
        _assertNotOpen(3);
    }

    function test_aBudgetOfRequestsIsNeverSettled() public {
        call = _request(user);
        _assertNotOpen(0);
    }

    function test_replacedNodesSettleTriggersForThreeDays() public {
        call = _call(_triggers(), 0);
        _settle(call, 0, 5, 0);
        _start(4);
        skip(3 days);
        _settle(call, 0, 9, 0);
        assertEq(book.settledOf(call, 0), 9);
        skip(1);
        _expect(Book.FunctionBook_TooLate.selector, vm.getBlockTimestamp() - 1);
        _settle(call, 0, 10, 0);
    }

    function test_aWaitingVersionSettlesNoTriggers() public {
        call = _call(_triggers(), 0);
        call.version = _publish(nodeLeases);
        _join(call.version, 0, 4);
        _expect(Book.FunctionBook_WrongVersion.selector);
        _settle(call, 0, 9, 0);
    }

    function test_aSettlementReservesEightTimesItsAmountForEachNode() public {
        _settle(call, 0, 1000, FUNDS);
        _assertReserved(_signedCalls(), 32_000, version);
        _settle(call, 1, 1, FUNDS);
        _assertReserved(_signedCalls(), 32_000, version);
        _settle(call, 2, 10e6, FUNDS);
        _assertReserved(_signedCalls(), _balance(_signedCalls()) / 2, version);
        _settle(call, 3, FUNDS, FUNDS);
        assertLe(_balance(_signedCalls()), 1);
    }

    function test_anOwnerWithANodeCannotTakeTheReserveByAFee() public {
        call = _call(_triggers(), 0);
        _settle(call, 0, 1000, 0);
        terms.joinFee = uint96(book.budgetOf(_triggers()).balance);
        bytes32 own = _publish(nodeLeases);
        _join(own, 0, 1);
        _expect(Book.FunctionBook_Insufficient.selector);
        vm.prank(_node(1));
        book.join(own, 1);
        _settle(call, 1, 7000, 0);
        assertEq(_earned(1), 7000);
    }

    function test_neitherAnEarlierNorALaterVersionTakesTheReserve() public {
        FunctionCall memory earlier = call;
        _start(4);
        call.version = version;
        _settle(call, 0, 1000, FUNDS);
        FunctionCall memory later = call;
        later.version = _publish(nodeLeases);
        _join(later.version, 0, 4);
        _settle(earlier, 0, FUNDS, FUNDS);
        _settle(later, 0, FUNDS, FUNDS);
        vm.warp(book.versionOf(later.version).startsAt + 3 days);
        _settle(later, 1, FUNDS, FUNDS);
        _assertReserved(_signedCalls(), 32_000, version);
        _settle(call, 1, 7000, FUNDS);
        assertEq(_earned(1), 7000);
    }

    function test_theReservePassesOnThreeDaysAfterItsVersion() public {
        _settle(call, 0, 1000, FUNDS);
        _start(4);
        skip(3 days + 1);
        _assertReserved(_signedCalls(), 32_000, 0);
        _settle(call, 1, 5, FUNDS);
        _assertReserved(_signedCalls(), 0, 0);
        call.version = version;
        _settle(call, 0, 10, FUNDS);
        _assertReserved(_signedCalls(), 320, version);
        _empty(_signedCalls());
        _assertReserved(_signedCalls(), 0, 0);
    }

    function _assertReserved(BudgetKey memory key, uint256 amount, bytes32 holder) private view {
        assertEq(book.budgetOf(key).reserved, amount);
        assertEq(book.budgetOf(key).reservedFor, holder);
    }

    function _assertNotOpen(uint8 node) private {
        _expect(Book.FunctionBook_NotOpen.selector);
        _settle(call, node, 9, 9);
    }
}
