// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {CallBudget, FunctionVersion} from "../../src/interfaces/IFunctionBook.sol";
import {FunctionBase} from "../functions/FunctionBase.sol";
import {FunctionHandler} from "./FunctionHandler.sol";

/// @title  FunctionInvariants: invariants of trusted functions under random deposits, versions, calls and settlements
/// @notice F1 deposits = withdrawals + ledgers + the book's wallet, which holds exactly the budgets and earnings
///         F2 a budget's reserve is the highest price of its open requests
///         F3 a request or a tick is delivered and paid at most once
///         F4 a call costs at most its version's highest price, and an expired one at most the cap on gas
///         F5 a node's settlements are at most its highest total and the caller's cap, and never from requests' budgets
///         F6 versions take calls one after the other
///         F7 no exit is blocked: an open request can be ended, and at last payers and payees empty the wallet
///         F8 every other possible call succeeds (fail-on-revert)
///         F9 in a version that a budget accepts, the cap of one signed call takes at most the limit for work
///         F10 after a notice and its version's end, a node is paid though the chain halts a day and it is a day late
contract FunctionInvariants is FunctionBase {
    FunctionHandler private handler;

    function setUp() public override {
        super.setUp();
        _empty(_requests(user));
        handler = new FunctionHandler(book, dollar, [_requests(user), _triggers(), _signedCalls()], nodeLeases);
        handler.deposit(0, type(uint24).max);
        targetContract(address(handler));
        bytes4[] memory actions = new bytes4[](11);
        (actions[0], actions[1], actions[2]) =
        (handler.deposit.selector, handler.exit.selector, handler.publish.selector);
        (actions[3], actions[4], actions[5]) =
        (handler.request.selector, handler.end.selector, handler.trigger.selector);
        (actions[6], actions[7], actions[8]) = (handler.settle.selector, handler.claim.selector, handler.pass.selector);
        actions[9] = handler.callOverHttp.selector;
        actions[10] = handler.collectLate.selector;
        targetSelector(FuzzSelector(address(handler), actions));
    }

    /// forge-config: default.invariant.fail-on-revert = true
    function invariant_functions() public view {
        assertEq(handler.broken(), "");
        CallBudget memory requests = book.budgetOf(_requests(address(handler)));
        assertEq(requests.reserved, handler.openPrices(), "F2");
        uint256 owed = requests.balance + requests.reserved + _balance(_triggers()) + _balance(_signedCalls());
        uint256 held = escrow.balanceOf(book.wallet(), DOLLAR);
        assertEq(held, owed + book.functionOf(id).earned + _checkVersions(), "F1");
        uint256 claimed = _net(uint160(author)) + _fee(uint160(author));
        for (uint256 provider = 1; provider <= 4; ++provider) {
            claimed += _net(provider) + _fee(provider);
        }
        assertEq(2 * FUNDS + handler.deposited(), handler.withdrawn() + claimed + held, "F1");
        assertEq(dollar.balanceOf(address(book)), 0, "F1");
    }

    function afterInvariant() public {
        _empty(_requests(address(handler)));
        _empty(_triggers());
        _empty(_signedCalls());
        bytes32[] memory versions = handler.versions();
        for (uint256 i; i < versions.length * 4; ++i) {
            book.claim(versions[i / 4], i % 4);
        }
        book.claimFees(id);
        assertEq(escrow.balanceOf(book.wallet(), DOLLAR), 0, "F7");
    }

    function _checkVersions() private view returns (uint256 earned) {
        bytes32[] memory versions = handler.versions();
        uint256 busyUntil;
        for (uint256 i; i < versions.length; ++i) {
            FunctionVersion memory v = book.versionOf(versions[i]);
            earned += v.nodes[0].earned + v.nodes[1].earned + v.nodes[2].earned + v.nodes[3].earned;
            if (v.startsAt == 0 || v.startsAt > (v.endsAt == 0 ? vm.getBlockTimestamp() : v.endsAt)) continue;
            assertGe(v.startsAt, busyUntil, "F6");
            busyUntil = v.endsAt == 0 ? type(uint256).max : v.endsAt;
        }
    }
}
