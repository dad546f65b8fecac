// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {
    BudgetKey,
    CallKind,
    CallReport,
    CallStatus,
    FunctionCall,
    IFunctionBook as Book
} from "../../src/interfaces/IFunctionBook.sol";
import {Callback} from "./Callback.sol";
import {FunctionBase} from "./FunctionBase.sol";

/// @title  Triggers: calls that nobody requested, paid by the function's owner
contract FunctionTriggersTest is FunctionBase {
    function test_aTickIsDeliveredOnceInAllVersions() public {
        Callback receiver = new Callback();
        terms.receiver = address(receiver);
        _start(4);
        FunctionCall memory call = _call(_triggers(), "tick");
        assertTrue(book.isOpen(call));
        _fulfil(call);
        assertEq(receiver.got(), keccak256(abi.encode(_idOf(call), CallStatus.Ok, _ok().output)));
        assertEq(_balance(_triggers()), FUNDS - PRICE);
        assertFalse(book.isOpen(call));
        _assertRefused(call, Book.FunctionBook_NotOpen.selector);
        _start(4);
        _assertRefused(_call(_triggers(), "tick"), Book.FunctionBook_NotOpen.selector);
    }

    function test_aTickWithoutAnOutputIsNotPaidByATransaction() public {
        (FunctionCall memory call, CallReport memory report) = (_call(_triggers(), "tick"), _ok());
        report.output = "";
        _expect(Book.FunctionBook_BadReport.selector);
        _fulfil(call, report);
        report.status = CallStatus.Disagreed;
        _fulfil(call, report);
        assertFalse(book.isOpen(call));
    }

    function test_onlyTheOwnersBudgetOfTriggersPays() public {
        BudgetKey memory key = BudgetKey(id, payer, address(0), CallKind.Trigger);
        _fund(key, FUNDS);
        _assertRefused(_call(key, "tick"), Book.FunctionBook_NotOpen.selector);
        _assertRefused(_call(_signedCalls(), "tick"), Book.FunctionBook_NotOpen.selector);
    }

    function test_anEmptyBudgetDeliversNothing() public {
        _empty(_triggers());
        FunctionCall memory call = _call(_triggers(), "tick");
        _assertRefused(call, Book.FunctionBook_Insufficient.selector);
        _fund(_triggers(), PRICE + 1);
        call.epoch = 0;
        _assertRefused(call, Book.FunctionBook_NotOpen.selector);

        // Gas is repaid as far as the budget lasts.
        call.epoch = 1;
        vm.txGasPrice(1 gwei);
        vm.prank(_node(0));
        _fulfil(call);
        assertEq(_balance(_triggers()), 0);
        assertEq(_earned(0) % 100, 1);
    }

    function test_aTickIsNeitherEarlyNorLate() public {
        FunctionCall memory call = _call(_triggers(), "tick");
        ++call.time;
        _assertRefused(call, Book.FunctionBook_WrongVersion.selector);
        skip(TIMEOUT + 2);
        _assertRefused(call, Book.FunctionBook_TooLate.selector);
        _expect(Book.FunctionBook_NotOpen.selector);
        book.expire(call);
    }

    function test_replacedNodesFinishOnlyEarlierTicks() public {
        FunctionCall memory call = _call(_triggers(), "tick");
        _start(4);
        skip(1);
        call.time += DELAY + 1;
        _assertRefused(call, Book.FunctionBook_WrongVersion.selector);
        --call.time;
        _fulfil(call);
    }

    function _assertRefused(FunctionCall memory call, bytes4 reason) private {
        _expect(reason);
        _fulfil(call);
    }
}
