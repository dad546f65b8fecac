// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {CallStatus, IFunctionReceiver} from "../../src/interfaces/IFunctionBook.sol";

/// @title  Callback: a receiver that records what it gets, or misbehaves as it is told
contract Callback is IFunctionReceiver {
    enum Mode {
        Record,
        Revert,
        Burn,
        HugeReturn,
        HugeRevert,
        Reenter
    }

    Mode private _mode;
    bytes private _inner;

    uint256 public count;
    uint256 public gasGiven;
    /// Hash of call, status and output.
    bytes32 public got;
    /// Selector of the error of the call back into the book; zero if it succeeded.
    bytes4 public innerError;

    function set(Mode mode, bytes calldata inner) external {
        (_mode, _inner) = (mode, inner);
    }

    function handleResult(bytes32 call, CallStatus status, bytes calldata output) public {
        gasGiven = gasleft();
        got = keccak256(abi.encode(call, status, output));
        ++count;
        Mode mode = _mode;
        assembly {
            switch mode
            case 1 { revert(0, 0) }
            case 2 { invalid() }
            case 3 { return(0, 250000) }
            case 4 { revert(0, 250000) }
        }
        if (mode != Mode.Reenter) return;
        (bool ok, bytes memory reason) = msg.sender.call(_inner);
        if (!ok) innerError = bytes4(reason);
    }

    function handleTrigger(bytes32, bytes32 call, CallStatus status, bytes calldata output) external {
        handleResult(call, status, output);
    }
}
