// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.20;

import {CallStatus} from "../../interfaces/IFunctionBook.sol";
import {TriggerReceiver} from "./TriggerReceiver.sol";

/// @notice A receiver as Chainlink's forwarder calls it.
interface IReportReceiver {
    function onReport(bytes calldata metadata, bytes calldata report) external;
}

/// @title  ReportAdapter: passes the outputs of a function's triggers to `onReport`
/// @notice Name it as the function's receiver, and as the target's forwarder. The metadata are the function's id, which
///         stands where a workflow's id would, and the call's id. Failures are not passed on.
contract ReportAdapter is TriggerReceiver {
    IReportReceiver public immutable TARGET;

    constructor(address book, bytes32 id, IReportReceiver target) TriggerReceiver(book, id) {
        TARGET = target;
    }

    function onTrigger(bytes32 call, CallStatus status, bytes calldata output) internal override {
        if (status == CallStatus.Ok) TARGET.onReport(abi.encode(TRIGGER_FUNCTION, call), output);
    }
}
