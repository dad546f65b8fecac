// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IEscrow} from "../../src/interfaces/IEscrow.sol";
import {ChannelKey, Fund, FundSettings, IUsageBook, USAGE_NOTICE} from "../../src/interfaces/IUsageBook.sol";
import {UsageBase} from "./UsageBase.sol";

/// @title  Funds: money, the daily limit, and the standby
contract FundsTest is UsageBase {
    FundSettings private nobody;

    function test_create_opensAWalletOfTheBook() public view {
        Fund memory f = book.fundOf(fund);
        assertEq(fund, keccak256(abi.encode(payer, DOLLAR, bytes32("salt"))));
        assertEq(abi.encode(f.owner, f.token, f.salt, f.free), abi.encode(payer, DOLLAR, bytes32("salt"), 1000e6));
        assertEq(abi.encode(f.settings), abi.encode(indexer, standby, DAILY));
        assertEq(escrow.ownerOf(f.wallet), address(book));
        assertEq(dollar.balanceOf(address(book)), 0);
        assertEq(book.fundOf(0).owner, address(0));
    }

    function test_create_refusesAnUnknownTokenAndAUsedSalt() public {
        vm.startPrank(payer);
        vm.expectRevert(abi.encodeWithSelector(IUsageBook.UsageBook_UnknownToken.selector, 2));
        book.create(2, 0, nobody);
        vm.expectRevert(abi.encodeWithSelector(IUsageBook.UsageBook_FundExists.selector, fund));
        book.create(DOLLAR, "salt", nobody);
    }

    function test_fundsOf_hasPages() public {
        vm.startPrank(payer);
        bytes32 last;
        for (uint256 i; i < 100; ++i) {
            last = book.create(DOLLAR, bytes32(i), nobody);
        }
        assertEq(book.fundsOf(payer, 0).length, 100);
        assertEq(book.fundsOf(payer, 0)[0], fund);
        assertEq(book.fundsOf(payer, 100)[0], last);
        assertEq(book.fundsOf(payer, 200).length, 0);
    }

    function test_deposit_needsAFundAndAnEnabledToken() public {
        vm.expectRevert(abi.encodeWithSelector(IUsageBook.UsageBook_UnknownFund.selector, 0));
        book.deposit(0, 1);
        vm.prank(governor);
        tokens.disableToken(DOLLAR);
        vm.expectRevert(abi.encodeWithSelector(IEscrow.Escrow_TokenDisabled.selector, DOLLAR));
        book.deposit(fund, 0);
    }

    function test_withdraw_leavesWhatIsReserved() public {
        _open(1, 300e6);
        vm.prank(governor);
        tokens.disableToken(DOLLAR);
        vm.startPrank(payer);
        vm.expectRevert(abi.encodeWithSelector(IUsageBook.UsageBook_Insufficient.selector, fund, 700e6, 700e6 + 1));
        book.withdraw(fund, DOLLAR, 700e6 + 1, stranger);
        book.withdraw(fund, DOLLAR, 700e6, stranger);
        assertEq(dollar.balanceOf(stranger), 700e6);
    }

    function test_withdraw_returnsAnotherToken() public {
        _open(1, 1000e6);
        vm.startPrank(governor);
        spon.approve(address(escrow), 5);
        escrow.depositTo(address(book), book.fundOf(fund).wallet, 0, 5);
        vm.startPrank(payer);
        book.withdraw(fund, 0, 5, stranger);
        assertEq(spon.balanceOf(stranger), 5);
    }

    function test_onlyTheOwnerWithdrawsAndConfigures() public {
        bytes memory refusal = abi.encodeWithSelector(IUsageBook.UsageBook_NotOwner.selector, fund, indexer);
        vm.startPrank(indexer);
        vm.expectRevert(refusal);
        book.withdraw(fund, DOLLAR, 1, indexer);
        vm.expectRevert(refusal);
        book.configure(fund, nobody);
    }

    function test_dailyLimit_bindsTheManagerAlone() public {
        ChannelKey memory key = _open(1, 500e6);
        vm.startPrank(indexer);
        book.open(ChannelKey(fund, 2, 0), indexer, 60e6);
        vm.expectRevert(abi.encodeWithSelector(IUsageBook.UsageBook_DailyLimit.selector, fund, 40e6, 40e6 + 1));
        book.raise(key, 540e6 + 1);
        book.raise(key, 540e6);
        assertEq(book.fundOf(fund).reservedToday, DAILY);
        skip(1 days);
        assertEq(book.fundOf(fund).reservedToday, 0);
        book.raise(key, 640e6);

        vm.startPrank(payer);
        book.configure(fund, FundSettings(indexer, standby, 1));
        vm.startPrank(indexer);
        vm.expectRevert(abi.encodeWithSelector(IUsageBook.UsageBook_DailyLimit.selector, fund, 0, 1));
        book.raise(key, 640e6 + 1);
    }

    function test_takeOver_afterSilence() public {
        skip(1 days);
        vm.prank(indexer);
        book.ping();
        uint256 due = vm.getBlockTimestamp() + USAGE_NOTICE;
        _expectNoTakeOverBefore(due);
        vm.expectRevert(abi.encodeWithSelector(IUsageBook.UsageBook_NotStandby.selector, fund, address(this)));
        book.takeOver(fund);
        vm.prank(standby);
        book.takeOver(fund);
        assertEq(abi.encode(book.fundOf(fund).settings), abi.encode(standby, address(0), DAILY));
        vm.expectRevert(abi.encodeWithSelector(IUsageBook.UsageBook_NotManager.selector, fund, indexer));
        vm.prank(indexer);
        book.open(ChannelKey(fund, 1, 0), indexer, 1);
    }

    /// Its pings and its own fee are no answer.
    function test_takeOver_fromAManagerThatPaysNoRent() public {
        uint256 due = vm.getBlockTimestamp() + USAGE_NOTICE;
        vm.prank(standby);
        book.requestRent(fund);
        skip(2 days);
        vm.prank(indexer);
        book.ping();
        _pay(_open(uint160(indexer), 1e6), 1e6, 0);
        _expectNoTakeOverBefore(due);
        vm.prank(standby);
        book.takeOver(fund);
        assertEq(book.fundOf(fund).takeOverAt, due + USAGE_NOTICE);
    }

    function test_requestRent_isAnsweredByAPayment() public {
        uint256 due = vm.getBlockTimestamp() + USAGE_NOTICE;
        vm.prank(standby);
        book.requestRent(fund);
        skip(2 days);
        vm.prank(indexer);
        book.ping();
        _pay(_open(1, 1e6), 1, 0);
        vm.expectRevert(abi.encodeWithSelector(IUsageBook.UsageBook_TooEarly.selector, due));
        vm.prank(standby);
        book.requestRent(fund);
        _expectNoTakeOverBefore(due + 2 days);
    }

    function test_configure_givesOnlyANewManagerTime() public {
        uint256 due = book.fundOf(fund).takeOverAt;
        vm.prank(standby);
        book.requestRent(fund);
        skip(2 days);
        vm.startPrank(payer);
        book.configure(fund, FundSettings(indexer, standby, 1));
        assertEq(book.fundOf(fund).takeOverAt, due);
        book.configure(fund, FundSettings(stranger, standby, 1));
        assertEq(book.fundOf(fund).takeOverAt, due + 2 days);
    }

    /// @dev Ends at `due`.
    function _expectNoTakeOverBefore(uint256 due) private {
        vm.warp(due - 1);
        vm.expectRevert(abi.encodeWithSelector(IUsageBook.UsageBook_TooEarly.selector, due));
        vm.prank(standby);
        book.takeOver(fund);
        vm.warp(due);
    }
}
