// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.20;

import {CallStatus, IFunctionReceiver, MAX_CALL_BYTES} from "../../interfaces/IFunctionBook.sol";

/// @title  MockFunctionBook: stands for FunctionBook in Foundry tests of a FunctionClient or TriggerReceiver
/// @notice It needs no budget and no nodes. Unlike the book, it reverts when a callback does, so a test shows why.
contract MockFunctionBook {
    struct Request {
        bytes32 id;
        address caller;
        bytes input;
    }

    uint256 public callbackGas = 300_000;
    bytes32 public lastCall;
    mapping(bytes32 call => Request) public requests;

    error MockFunctionBook_NotOpen(bytes32 call);
    error MockFunctionBook_TooLong(uint256 length);

    function setCallbackGas(uint256 gas) external {
        callbackGas = gas;
    }

    function request(bytes32 id, address, bytes32, bytes calldata input) external returns (bytes32 call) {
        call = _nextCall(input);
        requests[call] = Request(id, msg.sender, input);
    }

    /// @notice Answers a request, once.
    function fulfil(bytes32 call, CallStatus status, bytes calldata output) external {
        address caller = requests[call].caller;
        if (caller == address(0)) revert MockFunctionBook_NotOpen(call);
        _requireShort(output);
        delete requests[call];
        IFunctionReceiver(caller).handleResult{gas: callbackGas}(call, status, output);
    }

    /// @notice Delivers the result of a trigger.
    function trigger(bytes32 id, address receiver, CallStatus status, bytes calldata output) external {
        IFunctionReceiver(receiver).handleTrigger{gas: callbackGas}(id, _nextCall(output), status, output);
    }

    function _nextCall(bytes calldata data) private returns (bytes32) {
        _requireShort(data);
        return lastCall = keccak256(abi.encode(lastCall));
    }

    function _requireShort(bytes calldata data) private pure {
        if (data.length > MAX_CALL_BYTES) revert MockFunctionBook_TooLong(data.length);
    }
}
