// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IEscrow} from "../../src/interfaces/IEscrow.sol";
import {BudgetKey, FunctionCall, IFunctionBook as Book} from "../../src/interfaces/IFunctionBook.sol";
import {FunctionBase} from "./FunctionBase.sol";

/// @title  Budgets: deposits, withdrawals and claims
contract FunctionBudgetsTest is FunctionBase {
    function test_anyoneDepositsAndOnlyThePayerSetsTheLimit() public {
        dollar.mint(address(this), 7);
        dollar.approve(address(book), 7);
        book.deposit(_requests(user), 7, 1);
        assertEq(_balance(_requests(user)), FUNDS + 7);
        assertEq(escrow.balanceOf(book.wallet(), DOLLAR), 3 * FUNDS + 7);
        assertEq(book.budgetOf(_requests(user)).priceLimit, type(uint96).max);
        vm.prank(payer);
        book.deposit(_requests(user), 0, 1);
        assertEq(book.budgetOf(_requests(user)).priceLimit, 1);
    }

    function test_aBudgetNeedsAFunction() public {
        BudgetKey memory key = _requests(user);
        key.id = "none";
        _expect(Book.FunctionBook_UnknownFunction.selector);
        book.deposit(key, 0, 0);
    }

    function test_depositFromAWallet() public {
        uint256 free = _free();
        vm.startPrank(tenant);
        _expect(IEscrow.Escrow_NotAllowed.selector);
        book.depositFrom(wallet, _triggers(), 7, 0);
        escrow.allowBook(wallet, address(book), DOLLAR, 14);
        book.depositFrom(wallet, _triggers(), 7, 0);
        vm.stopPrank();
        assertEq(_free(), free - 7);
        assertEq(_balance(_triggers()), FUNDS + 7);
        assertEq(escrow.balanceOf(book.wallet(), DOLLAR), 3 * FUNDS + 7);

        uint256 own = book.wallet();
        _expect(Book.FunctionBook_NotOwner.selector);
        book.depositFrom(wallet, _triggers(), 7, 0);
        _expect(Book.FunctionBook_NotOwner.selector);
        book.depositFrom(own, _triggers(), 7, 0);
    }

    function test_onlyThePayerLeaves() public {
        vm.startPrank(user);
        _expect(Book.FunctionBook_NotOwner.selector);
        book.giveNotice(_requests(user));
        _expect(Book.FunctionBook_NotOwner.selector);
        book.withdraw(_requests(user), user);
    }

    function test_aWithdrawalWaitsForTheNotice() public {
        vm.startPrank(payer);
        _expect(Book.FunctionBook_TooEarly.selector, 0);
        book.withdraw(_requests(user), stranger);
        book.giveNotice(_requests(user));
        skip(3 days - 1);
        book.giveNotice(_requests(user));
        _expect(Book.FunctionBook_TooEarly.selector, vm.getBlockTimestamp() + 1);
        book.withdraw(_requests(user), stranger);
        skip(1);
        book.withdraw(_requests(user), stranger);
        assertEq(dollar.balanceOf(stranger), FUNDS);
        _expect(Book.FunctionBook_TooEarly.selector, 0);
        book.withdraw(_requests(user), stranger);
    }

    function test_theLongestCallIsPaidBeforeTheNoticeEnds() public {
        terms.timeout = 1 hours - 1;
        _start(4);
        FunctionCall memory call = _request(user);
        vm.prank(payer);
        book.giveNotice(_requests(user));
        _expect(Book.FunctionBook_Closing.selector);
        vm.prank(user);
        book.request(id, payer, 0, "");
        skip(1 hours - 1);
        _fulfil(call);
        assertEq(_balance(_requests(user)), FUNDS - PRICE);
    }

    function test_aWithdrawnReserveDoesNotReturnAgain() public {
        FunctionCall memory call = _request(user);
        _empty(_requests(user));
        assertEq(dollar.balanceOf(payer), FUNDS);
        _fund(_requests(user), FUNDS);
        _request(user);
        vm.txGasPrice(1 gwei);
        vm.prank(_node(0));
        book.expire(call);
        assertEq(_balance(_requests(user)), FUNDS - MAX_PRICE);
        assertEq(book.budgetOf(_requests(user)).reserved, MAX_PRICE);
        assertEq(_earned(0), 0);
    }

    function test_anEmptyBudgetCanBeClosed() public {
        _empty(_requests(stranger));
        assertEq(book.budgetOf(_requests(stranger)).epoch, 1);
    }

    function test_claimsPayHalfAPercentRoundedUp() public {
        _settle(_call(_signedCalls(), 0), 1, 10_001, 10_001);
        for (uint256 i; i < 2; ++i) {
            book.claim(version, 1);
            book.claimFees(id);
            assertTrue(_net(2) == 9950 && _fee(2) == 51);
            assertTrue(_net(uint160(author)) == 995 && _fee(uint160(author)) == 5);
        }
    }

    function test_exitsNeedNoMarket() public {
        _fulfil(_request(user));
        FunctionCall memory call = _request(user);
        vm.etch(address(leases), hex"fe");
        vm.etch(address(registry), hex"fe");
        vm.etch(address(tokens), hex"fe");
        // A report would now have to read leases and stakes again. An open request ends without them.
        skip(1 days);
        book.expire(call);
        book.claim(version, 0);
        book.claimFees(id);
        _empty(_requests(user));
        assertEq(dollar.balanceOf(payer), FUNDS - PRICE);
    }
}
