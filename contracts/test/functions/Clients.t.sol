// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {FunctionClient} from "../../src/functions/client/FunctionClient.sol";
import {MockFunctionBook} from "../../src/functions/client/MockFunctionBook.sol";
import {PriceConsumer} from "../../src/functions/client/PriceConsumer.sol";
import {IReportReceiver, ReportAdapter} from "../../src/functions/client/ReportAdapter.sol";
import {TriggerReceiver} from "../../src/functions/client/TriggerReceiver.sol";
import {CallStatus, FunctionCall, IFunctionBook} from "../../src/interfaces/IFunctionBook.sol";
import {Built} from "../Built.sol";
import {FunctionBase} from "./FunctionBase.sol";

contract PinningClient is FunctionClient {
    constructor(IFunctionBook book, address payer) FunctionClient(book, payer) {}

    function ask(bytes32 id, bytes32 version) external {
        request(id, version, "");
    }

    function onResult(bytes32, CallStatus, bytes calldata) internal override {}
}

/// @title  Clients: the contracts that users inherit or deploy, with the book and with its mock
contract FunctionClientsTest is FunctionBase, IReportReceiver {
    MockFunctionBook private mock;
    bytes private reported;

    function setUp() public override {
        super.setUp();
        mock = MockFunctionBook(Built.make("MockFunctionBook", ""));
    }

    function onReport(bytes calldata metadata, bytes calldata report) external {
        reported = bytes.concat(reported, metadata, report);
    }

    function test_SS3_aConsumerGetsAPrice() public {
        payer = address(this);
        PriceConsumer consumer = _consumer(address(book));
        _fund(_requests(address(consumer)), FUNDS);
        bytes32 callId = consumer.ask("ETH");
        _fulfil(_latestRequest(address(consumer)));
        assertEq(consumer.prices(callId), int256(uint256(OUTPUT)));
    }

    function test_othersCannotSpendOrAnswer() public {
        PriceConsumer consumer = _consumer(address(book));
        vm.startPrank(stranger);
        _expect(PriceConsumer.PriceConsumer_NotPayer.selector);
        consumer.ask("ETH");
        _expect(FunctionClient.FunctionClient_NotBook.selector);
        consumer.handleResult(0, CallStatus.Ok, abi.encode(1));
    }

    function test_aClientPinsAVersion() public {
        PinningClient client = new PinningClient(book, payer);
        _fund(_requests(address(client)), FUNDS);
        client.ask(id, version);
        _expect(IFunctionBook.FunctionBook_WrongVersion.selector);
        client.ask(id, "other");
    }

    function test_theAdapterPassesOnATrigger() public {
        terms.receiver = address(_adapter(address(book)));
        _start(4);
        FunctionCall memory call = _call(_triggers(), "tick");
        _fulfil(call);
        assertEq(reported, abi.encode(id, _idOf(call), OUTPUT));
    }

    function test_aReceiverTakesOneFunctionOfOneBook() public {
        ReportAdapter adapter = _adapter(address(mock));
        _expect(TriggerReceiver.TriggerReceiver_WrongSource.selector);
        adapter.handleTrigger(id, 0, CallStatus.Ok, "");
        _expect(TriggerReceiver.TriggerReceiver_WrongSource.selector);
        mock.trigger("other", address(adapter), CallStatus.Ok, "");
        mock.trigger(id, address(adapter), CallStatus.Failed, "error");
        assertEq(reported, "");
        mock.trigger(id, address(adapter), CallStatus.Ok, abi.encode(7));
        assertEq(reported, abi.encode(id, mock.lastCall(), 7));
    }

    function test_theMockAnswersOnce() public {
        PriceConsumer consumer = _consumer(address(mock));
        (bytes32 first, bytes32 second) = (consumer.ask("ETH"), consumer.ask("BTC"));
        (bytes32 asked, address caller, bytes memory input) = mock.requests(mock.lastCall());
        assertEq(abi.encode(asked, caller, input), abi.encode(id, consumer, "BTC"));
        mock.fulfil(first, CallStatus.Ok, abi.encode(-7));
        mock.fulfil(second, CallStatus.Failed, abi.encode(1));
        assertTrue(consumer.prices(first) == -7 && consumer.prices(second) == 0);
        _expect(MockFunctionBook.MockFunctionBook_NotOpen.selector);
        mock.fulfil(first, CallStatus.Ok, abi.encode(1));
    }

    function test_theMockHasTheLimitsOfTheBook() public {
        PriceConsumer consumer = _consumer(address(mock));
        _expect(MockFunctionBook.MockFunctionBook_TooLong.selector, 8193);
        consumer.ask(string(new bytes(8193)));
        bytes32 callId = consumer.ask("ETH");
        _expect(MockFunctionBook.MockFunctionBook_TooLong.selector, 8193);
        mock.fulfil(callId, CallStatus.Ok, new bytes(8193));
        mock.setCallbackGas(10_000);
        vm.expectRevert();
        mock.fulfil(callId, CallStatus.Ok, abi.encode(1));
    }

    function _consumer(address source) private returns (PriceConsumer) {
        return PriceConsumer(Built.make("PriceConsumer", abi.encode(source, id)));
    }

    function _adapter(address source) private returns (ReportAdapter) {
        return ReportAdapter(Built.make("ReportAdapter", abi.encode(source, id, this)));
    }
}
