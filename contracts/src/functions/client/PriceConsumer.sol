// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.20;

import {CallStatus, IFunctionBook} from "../../interfaces/IFunctionBook.sol";
import {FunctionClient} from "./FunctionClient.sol";

/// @title  PriceConsumer: an example that asks a function for a price, and keeps the answers
contract PriceConsumer is FunctionClient {
    bytes32 private immutable FUNCTION;

    mapping(bytes32 call => int256) public prices;

    error PriceConsumer_NotPayer(address caller);

    constructor(IFunctionBook book, bytes32 id) FunctionClient(book, msg.sender) {
        FUNCTION = id;
    }

    function ask(string calldata symbol) external returns (bytes32 call) {
        if (msg.sender != PAYER) revert PriceConsumer_NotPayer(msg.sender);
        return request(FUNCTION, bytes(symbol));
    }

    function onResult(bytes32 call, CallStatus status, bytes calldata output) internal override {
        if (status == CallStatus.Ok) prices[call] = abi.decode(output, (int256));
    }
}
