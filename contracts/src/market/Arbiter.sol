// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {AccessManaged} from "@openzeppelin/contracts/access/manager/AccessManaged.sol";
import {Address} from "@openzeppelin/contracts/utils/Address.sol";

import {IArbiter} from "../interfaces/IArbiter.sol";

/// @title  Arbiter: the address that may pause and refund leases and punish providers for proven faults
/// @notice See IArbiter. Immutable code: the contracts that accept its calls have a fixed address for it, and nobody
///         can change the code there.
contract Arbiter is IArbiter, AccessManaged {
    address private immutable LEASE_BOOK;
    address private immutable STAKING;
    address private immutable REGISTRY;
    /// @inheritdoc IArbiter
    uint256 public immutable delay;

    /// @inheritdoc IArbiter
    mapping(address judge => uint256) public judgeFrom;

    constructor(address authority, address leaseBook, address staking, address registry, uint256 delay_)
        AccessManaged(authority)
    {
        (LEASE_BOOK, STAKING, REGISTRY, delay) = (leaseBook, staking, registry, delay_);
    }

    /// @inheritdoc IArbiter
    function appoint(address judge) external restricted {
        // A second appointment does not interrupt the judge: tokens that it has seized would not be released.
        if (judgeFrom[judge] == 0) judgeFrom[judge] = block.timestamp + delay;
        emit JudgeAppointed(judge, judgeFrom[judge]);
    }

    /// @inheritdoc IArbiter
    function dismiss(address judge) external restricted {
        delete judgeFrom[judge];
        emit JudgeDismissed(judge);
    }

    /// @inheritdoc IArbiter
    function execute(address target, bytes calldata call) external returns (bytes memory result) {
        uint256 from = judgeFrom[msg.sender];
        if (from == 0 || block.timestamp < from) revert Arbiter_NotJudge(msg.sender, from);
        if (target != LEASE_BOOK && target != STAKING && target != REGISTRY) revert Arbiter_BadTarget(target);
        return Address.functionCall(target, call);
    }
}
