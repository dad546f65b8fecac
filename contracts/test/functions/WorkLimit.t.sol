// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {BudgetKey, CallKind, IFunctionBook as Book} from "../../src/interfaces/IFunctionBook.sol";
import {FunctionBase} from "./FunctionBase.sol";

/// @title  WorkLimit: what a new version can charge for a signed call
contract FunctionWorkLimitTest is FunctionBase {
    /// A bill of 1,000 and a share of 100 for each of four nodes, and a tenth of that for the owner.
    uint96 private constant WORK_PRICE = 4840;
    uint96 private constant PRICE_LIMIT = 2 * MAX_PRICE;

    function setUp() public override {
        super.setUp();
        _limit(_signedCalls());
    }

    function test_aShareNeedsAValidator() public {
        terms.validators = 0;
        _expect(Book.FunctionBook_BadTerms.selector);
        _publish(nodeLeases);
        terms.validationShare = 0;
        _publish(nodeLeases);
    }

    function test_aDepositLimitsWorkInProportion() public {
        assertEq(book.workLimitOf(_signedCalls()), 2 * WORK_PRICE);
        terms.maxBill = 2100;
        _start(4);
        assertEq(_shownLimit(), PRICE_LIMIT);
        terms.ownerFee += 1;
        _start(4);
        assertEq(_shownLimit(), 0);
    }

    function test_theAllowanceForGasDoesNotPayForWork() public {
        terms.gasCap = 0;
        terms.maxBill = GAS_CAP / 4;
        version = _publish(nodeLeases);
        _join(version, 0, 4);
        assertLt(book.versionOf(version).maxPrice, PRICE_LIMIT);
        _limit(_signedCalls());
        assertEq(book.workLimitOf(_signedCalls()), 2 * WORK_PRICE, "a waiting version raises no limit");
        assertEq(_shownLimit(), PRICE_LIMIT, "a waiting version stops no calls");
        vm.warp(book.versionOf(version).startsAt);
        assertEq(_shownLimit(), 0);
        assertEq(book.budgetOf(_requests(user)).priceLimit, type(uint96).max, "requests have one limit");

        book.deposit(_signedCalls(), 0, PRICE_LIMIT);
        assertEq(_shownLimit(), 0, "a stranger accepts nothing");
        _limit(_signedCalls());
        assertEq(_shownLimit(), PRICE_LIMIT);
    }

    function test_theShareOfOneValidatorCountsForEveryNode() public {
        terms.validators = 1;
        terms.validationShare = 1201;
        _start(4);
        assertEq(_shownLimit(), 0);
    }

    function test_onlyThePayerNamesBothLimits() public {
        _expect(Book.FunctionBook_NotOwner.selector);
        book.depositWithLimits(_signedCalls(), 0, 9, WORK_PRICE);
        dollar.mint(payer, 7);
        vm.startPrank(payer);
        dollar.approve(address(book), 7);
        book.depositWithLimits(_signedCalls(), 7, 9, WORK_PRICE);
        assertEq(_balance(_signedCalls()), FUNDS + 7);
        assertEq(_shownLimit(), 9);
        assertEq(book.workLimitOf(_signedCalls()), WORK_PRICE);
    }

    function test_theOwnersDepositAcceptsItsOwnPrices() public {
        BudgetKey memory own = BudgetKey(id, author, author, CallKind.Signed);
        _limit(own);
        assertEq(book.workLimitOf(own), type(uint128).max);
    }

    function test_beforeTheFirstVersionBothLimitsAreEqual() public {
        id = book.create("other", uint16(DOLLAR), 0);
        _limit(_signedCalls());
        assertEq(book.workLimitOf(_signedCalls()), PRICE_LIMIT);
        assertEq(_shownLimit(), PRICE_LIMIT);
    }

    function _limit(BudgetKey memory key) private {
        vm.prank(key.payer);
        book.deposit(key, 0, PRICE_LIMIT);
    }

    function _shownLimit() private view returns (uint256) {
        return book.budgetOf(_signedCalls()).priceLimit;
    }
}
