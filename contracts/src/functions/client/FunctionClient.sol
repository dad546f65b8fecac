// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.20;

import {CallStatus, IFunctionBook} from "../../interfaces/IFunctionBook.sol";

/// @title  FunctionClient: inherit it to call functions from a contract
/// @notice Call `request`, and implement `onResult`. docs/guides/functions.md has an example.
abstract contract FunctionClient {
    IFunctionBook public immutable FUNCTION_BOOK;
    /// @notice The account whose budget for this contract pays.
    address public immutable PAYER;

    error FunctionClient_NotBook(address caller);

    constructor(IFunctionBook book, address payer) {
        (FUNCTION_BOOK, PAYER) = (book, payer);
    }

    /// @notice FunctionBook only.
    function handleResult(bytes32 call, CallStatus status, bytes calldata output) external {
        if (msg.sender != address(FUNCTION_BOOK)) revert FunctionClient_NotBook(msg.sender);
        onResult(call, status, output);
    }

    /// @notice Calls the function's current version.
    function request(bytes32 id, bytes memory input) internal returns (bytes32 call) {
        return request(id, 0, input);
    }

    /// @notice Reverts if another version is the current one.
    function request(bytes32 id, bytes32 version, bytes memory input) internal returns (bytes32 call) {
        return FUNCTION_BOOK.request(id, PAYER, version, input);
    }

    /// @notice Called at most once for each request, and not again if it reverts. Results may come in any order.
    ///         Anyone can deliver one, also from within a call that this contract makes. So do not put it behind a
    ///         reentrancy guard: whoever dislikes a result could make it revert.
    function onResult(bytes32 call, CallStatus status, bytes calldata output) internal virtual;
}
