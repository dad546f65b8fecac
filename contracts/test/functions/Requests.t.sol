// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {
    CallKind,
    CallReport,
    CallStatus,
    FunctionCall,
    IFunctionBook as Book
} from "../../src/interfaces/IFunctionBook.sol";
import {FunctionBase} from "./FunctionBase.sol";

/// @title  Requests: what a request reserves, and who is paid at its end
contract FunctionRequestsTest is FunctionBase {
    function test_aRequestReservesTheHighestPrice() public {
        FunctionCall memory first = _request(user);
        assertTrue(book.isOpen(first));
        assertEq(_balance(_requests(user)), FUNDS - MAX_PRICE);
        assertEq(book.budgetOf(_requests(user)).reserved, MAX_PRICE);

        bytes32 nonce = keccak256(abi.encode(first.nonce, first.input, first.time)) << 48 | bytes32(uint256(2));
        FunctionCall memory second = _call(_requests(user), nonce);
        vm.expectEmit(address(book));
        emit Book.Requested(id, _idOf(second), second, "ETH");
        _request(user);
    }

    function test_aBudgetServesOneCaller() public {
        vm.expectRevert(abi.encodeWithSelector(Book.FunctionBook_Insufficient.selector, 0, MAX_PRICE));
        book.request(id, payer, 0, "");
        _fund(_requests(stranger), MAX_PRICE);
        _request(stranger);
        _expect(Book.FunctionBook_Insufficient.selector);
        vm.prank(stranger);
        book.request(id, payer, 0, "");
    }

    function test_theOwnerCannotRaiseThePriceAboveTheLimit() public {
        vm.prank(payer);
        book.deposit(_requests(user), 0, MAX_PRICE);
        _request(user);
        ++terms.gasCap;
        _start(4);
        vm.expectRevert(abi.encodeWithSelector(Book.FunctionBook_PriceAboveLimit.selector, MAX_PRICE + 1, MAX_PRICE));
        vm.prank(user);
        book.request(id, payer, 0, "");
    }

    function test_aPinnedVersion() public {
        bytes32 pinned = version;
        vm.prank(user);
        book.request(id, payer, pinned, "");
        _start(4);
        _expect(Book.FunctionBook_WrongVersion.selector, uint256(version));
        vm.prank(user);
        book.request(id, payer, pinned, "");
    }

    function test_allowedCallers() public {
        terms.allowedOnly = true;
        _start(4);
        assertTrue(book.isAllowed(id, author));
        vm.prank(author);
        book.allow(id, user, true);
        _request(user);
        vm.prank(author);
        book.allow(id, user, false);
        _expect(Book.FunctionBook_NotAllowed.selector);
        vm.prank(user);
        book.request(id, payer, 0, "");
    }

    function test_limitsOfInputAndOutput() public {
        vm.startPrank(user);
        book.request(id, payer, 0, new bytes(8192));
        _expect(Book.FunctionBook_TooLong.selector, 8193);
        book.request(id, payer, 0, new bytes(8193));
        vm.stopPrank();
        (FunctionCall memory call, CallReport memory report) = (_request(user), _ok());
        report.output = new bytes(8193);
        _expect(Book.FunctionBook_TooLong.selector, 8193);
        _fulfil(call, report);
        report.output = new bytes(8192);
        _fulfil(call, report);
    }

    function test_SS6_billSharesAndFeeArePaidOnce() public {
        FunctionCall memory call = _request(user);
        vm.expectEmit(address(book));
        emit Book.CallEnded(id, _idOf(call), version, _ok(), PRICE, true);
        _fulfil(call);
        uint256 first = uint256(_idOf(call)) % 4;
        for (uint256 i; i < 4; ++i) {
            assertEq(_earned((first + i) % 4), i < 2 ? 600 : 500);
        }
        assertEq(book.functionOf(id).earned, 220);
        assertEq(_balance(_requests(user)), FUNDS - PRICE);
        assertEq(book.budgetOf(_requests(user)).reserved, 0);
        assertFalse(book.isOpen(call));
        _expect(Book.FunctionBook_NotOpen.selector);
        _fulfil(call);
        skip(TIMEOUT + 1);
        _expect(Book.FunctionBook_NotOpen.selector);
        book.expire(call);
    }

    function test_theShareOfAnUnpaidNodeReturns() public {
        (FunctionCall memory call, CallReport memory report) = (_request(user), _ok());
        uint256 validator = uint256(_idOf(call)) % 4;
        report.paid = ~uint16(1 << validator);
        _fulfil(call, report);
        assertEq(_earned(validator), 0);
        assertEq(_balance(_requests(user)), FUNDS - PRICE + 660);
    }

    function test_errorsAndDisagreementArePaid() public {
        CallReport memory report = _ok();
        report.status = CallStatus.Failed;
        _fulfil(_request(user), report);
        report.status = CallStatus.Disagreed;
        _fulfil(_request(user), report);
        assertEq(_balance(_requests(user)), FUNDS - 2 * PRICE);
    }

    function test_theHighestBillAndGasUseTheWholeReserve() public {
        _fund(_requests(stranger), MAX_PRICE);
        (FunctionCall memory call, CallReport memory report) = (_request(stranger), _ok());
        report.bill = 1000;
        vm.txGasPrice(1000 gwei);
        vm.prank(_node(3));
        _fulfil(call, report);
        assertEq(_balance(_requests(stranger)), 0);
        assertApproxEqAbs(_earned(3), GAS_CAP + 1050, 50);
    }

    function test_onlyANodeIsRepaidItsGas() public {
        vm.txGasPrice(1 gwei);
        _fulfil(_request(user));
        assertEq(_balance(_requests(user)), FUNDS - PRICE);
    }

    function test_theDeadlineDividesFulfilFromExpire() public {
        (FunctionCall memory call, FunctionCall memory late) = (_request(user), _request(user));
        skip(TIMEOUT);
        _expect(Book.FunctionBook_TooEarly.selector, call.time + TIMEOUT + 1);
        book.expire(call);
        _fulfil(call);
        skip(1);
        _expect(Book.FunctionBook_TooLate.selector, call.time + TIMEOUT);
        _fulfil(late);
        book.expire(late);
        assertEq(_balance(_requests(user)), FUNDS - PRICE);
        _expect(Book.FunctionBook_NotOpen.selector);
        book.expire(late);
    }

    function test_aQuorumCannotInventARequest() public {
        FunctionCall memory call = _request(user);
        call.input = "after a re-org";
        _expect(Book.FunctionBook_NotOpen.selector);
        _fulfil(call);
        call.kind = CallKind.Signed;
        _expect(Book.FunctionBook_NotOpen.selector);
        _fulfil(call);
    }

    function test_postOnlyEmits() public {
        vm.expectEmit(address(book));
        emit Book.Posted(id, "call", "messages");
        book.post(id, "call", "messages");
    }
}
