// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.20;

import {CallStatus} from "../../interfaces/IFunctionBook.sol";

/// @title  TriggerReceiver: inherit it to get the results of one function's triggers
abstract contract TriggerReceiver {
    address public immutable TRIGGER_BOOK;
    bytes32 public immutable TRIGGER_FUNCTION;

    error TriggerReceiver_WrongSource(address caller, bytes32 id);

    constructor(address book, bytes32 id) {
        (TRIGGER_BOOK, TRIGGER_FUNCTION) = (book, id);
    }

    /// @notice FunctionBook only.
    function handleTrigger(bytes32 id, bytes32 call, CallStatus status, bytes calldata output) external {
        if (msg.sender != TRIGGER_BOOK || id != TRIGGER_FUNCTION) revert TriggerReceiver_WrongSource(msg.sender, id);
        onTrigger(call, status, output);
    }

    /// @notice Called at most once for each tick or log. Results may come in any order. As for
    ///         `FunctionClient.onResult`, do not put it behind a reentrancy guard.
    function onTrigger(bytes32 call, CallStatus status, bytes calldata output) internal virtual;
}
