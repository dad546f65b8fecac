// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Address} from "@openzeppelin/contracts/utils/Address.sol";

import {IAmendments} from "../interfaces/IAmendments.sol";
import {Remedies} from "./Remedies.sol";

/// @title  Amendments: calls that need four votes of the network (SS-13)
/// @notice See IAmendments.
contract Amendments is IAmendments {
    struct Progress {
        uint8 step;
        uint40 time; // unix seconds
    }

    uint8 private constant STEPS = 4;

    address private immutable TIMELOCK;
    /// @inheritdoc IAmendments
    uint256 public immutable period;

    mapping(bytes32 amendment => Progress) private _progress;

    constructor(address timelock, uint256 period_) {
        (TIMELOCK, period) = (timelock, period_);
    }

    /// @inheritdoc IAmendments
    function approve(uint8 step, address[] calldata targets, bytes[] calldata calls) external {
        if (msg.sender != TIMELOCK) revert Amendments_NotTimelock(msg.sender);
        if (targets.length == 0 || targets.length != calls.length) revert Amendments_BadCalls();
        (uint8 next, uint256 from) = nextOf(targets, calls);
        if (step != next) revert Amendments_WrongStep(next);
        if (block.timestamp < from) revert Amendments_TooEarly(from);
        bytes32 amendment = keccak256(abi.encode(targets, calls));
        _progress[amendment] = Progress(step % STEPS, uint40(block.timestamp));
        emit AmendmentApproved(amendment, step);
        if (step != STEPS) return;
        for (uint256 i; i < targets.length; ++i) {
            Address.functionCall(targets[i], calls[i]);
        }
    }

    /// @inheritdoc IAmendments
    function nextOf(address[] calldata targets, bytes[] calldata calls) public view returns (uint8, uint256) {
        if (Remedies.areAll(calls)) return (STEPS, 0);
        Progress memory last = _progress[keccak256(abi.encode(targets, calls))];
        if (last.step == 0 || block.timestamp > last.time + 2 * period) return (1, 0);
        return (last.step + 1, last.time + period);
    }
}
