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

/// @title  Callbacks: a caller gets its gas, and cannot get a result without paying
contract FunctionCallbacksTest is FunctionBase {
    Callback private client;
    FunctionCall private call;

    function setUp() public override {
        super.setUp();
        client = new Callback();
        _fund(_requests(address(client)), FUNDS);
        call = _request(address(client));
    }

    function test_SS3_theCallerGetsItsResult() public {
        _assertPaid(true);
        assertEq(client.got(), keccak256(abi.encode(_idOf(call), CallStatus.Ok, _ok().output)));
    }

    function test_theCallerLearnsOfTheExpiry() public {
        skip(TIMEOUT + 1);
        book.expire(call);
        assertEq(client.got(), keccak256(abi.encode(_idOf(call), CallStatus.Expired, "")));
    }

    function test_aCallbackThatRevertsIsPaidFor() public {
        client.set(Callback.Mode.Revert, "");
        _assertPaid(false);
    }

    function test_aCallbackThatBurnsItsGasIsPaidFor() public {
        client.set(Callback.Mode.Burn, "");
        assertLt(_assertPaid(false), 450_000);
    }

    /// A copy would cost another 160,000 gas.
    function test_hugeReturnDataIsNotCopied() public {
        client.set(Callback.Mode.HugeReturn, "");
        assertLt(_assertPaid(true), 380_000);
    }

    function test_hugeRevertDataIsNotCopied() public {
        client.set(Callback.Mode.HugeRevert, "");
        assertLt(_assertPaid(false), 380_000);
    }

    function test_aCallbackCannotBlockTheExpiry() public {
        client.set(Callback.Mode.Burn, "");
        skip(TIMEOUT + 1);
        book.expire(call);
        assertEq(_balance(_requests(address(client))), FUNDS);
    }

    function test_aSenderCannotStarveTheCallback() public {
        bytes memory data = _fulfilment(_ok());
        uint256 gas = _leastGas(data);
        (, bytes memory reason) = address(book).call{gas: gas - 1000}(data);
        assertEq(bytes4(reason), Book.FunctionBook_GasTooLow.selector);
        (bool ok,) = address(book).call{gas: gas}(data);
        assertTrue(ok);
        assertGt(client.gasGiven(), 299_000);
    }

    /// Otherwise the caller would read the output in a transaction that fails.
    function test_anEstimateHoldsWhateverCodeTheCallerGets() public {
        terms.callbackGas = 100_000;
        _start(16);
        call = _request(address(client));
        CallReport memory report = _ok();
        report.output = new bytes(8192);
        bytes memory data = abi.encodeCall(Book.fulfil, (call, report, _signReport(call, report, 0x7ff)));
        vm.txGasPrice(1 gwei);
        vm.etch(address(client), "");
        vm.startPrank(_node(15));
        uint256 gas = _leastGas(data);
        vm.etch(address(client), hex"fe");
        (bool ok,) = address(book).call{gas: gas}(data);
        assertTrue(ok);
    }

    function test_aCallbackCannotEndItsCallAgain() public {
        client.set(Callback.Mode.Reenter, _fulfilment(_ok()));
        _assertPaid(true);
        assertEq(client.innerError(), Book.FunctionBook_NotOpen.selector);
        assertEq(client.count(), 1);
    }

    function test_aCallbackCanRequestAgain() public {
        client.set(Callback.Mode.Reenter, abi.encodeCall(Book.request, (id, payer, 0, "ETH")));
        _fulfil(call);
        assertTrue(book.isOpen(_latestRequest(address(client))));
        assertEq(_balance(_requests(address(client))), FUNDS - PRICE - MAX_PRICE);
    }

    function test_aCallbackCannotWithdrawTheMoneyForGas() public {
        BudgetKey memory key = BudgetKey(id, address(client), address(client), CallKind.Request);
        _fund(key, FUNDS);
        vm.startPrank(address(client));
        book.request(id, address(client), 0, "ETH");
        call = _call(key, book.functionOf(id).log);
        book.giveNotice(key);
        vm.stopPrank();
        client.set(Callback.Mode.Reenter, abi.encodeCall(Book.withdraw, (key, stranger)));
        vm.warp(book.budgetOf(key).closesAt);
        vm.txGasPrice(1 gwei);
        vm.prank(_node(0));
        book.expire(call);
        assertEq(dollar.balanceOf(stranger), FUNDS - GAS_CAP);
        assertGt(_earned(0), 0);
        assertEq(_earned(0) + _balance(key), GAS_CAP);
    }

    function _assertPaid(bool delivered) private returns (uint256 gas) {
        vm.expectEmit(address(book));
        emit Book.CallEnded(id, _idOf(call), version, _ok(), PRICE, delivered);
        _fulfil(call);
        gas = vm.lastCallGas().gasTotalUsed;
        assertEq(_balance(_requests(address(client))), FUNDS - PRICE);
    }

    function _fulfilment(CallReport memory report) private view returns (bytes memory) {
        return abi.encodeCall(Book.fulfil, (call, report, _signReport(call, report, QUORUM)));
    }

    /// @dev As `eth_estimateGas` does.
    function _leastGas(bytes memory data) private returns (uint256 enough) {
        enough = 2_000_000;
        for (uint256 low; enough - low > 1;) {
            uint256 state = vm.snapshotState();
            (bool ok,) = address(book).call{gas: (low + enough) / 2}(data);
            vm.revertToState(state);
            if (ok) enough = (low + enough) / 2;
            else low = (low + enough) / 2;
        }
    }
}
