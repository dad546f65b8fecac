// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {EIP712} from "@openzeppelin/contracts/utils/cryptography/EIP712.sol";

import {IEventBlocks} from "../interfaces/IEventBlocks.sol";
import {IMeasurements} from "../interfaces/IMeasurements.sol";
import {IOperatorSets, Quorum} from "../interfaces/IOperatorSets.sol";
import {EventBlocks} from "../lib/EventBlocks.sol";
import {EraClock} from "../staking/EraClock.sol";

/// @title  Measurements: speeds of GPUs and response times of operators, signed by a quorum of Slark operators
///         (SP-41, SP-46, ST-2)
/// @notice See IMeasurements. A report's content is in its event; only its hash is stored.
contract Measurements is IMeasurements, IEventBlocks, EIP712 {
    uint256 private constant GPU_BYTES = 40;
    uint256 private constant RESPONSE_BYTES = 6;
    uint256 private constant SLOTS_PER_ERA = 24;
    bytes32 private constant REPORT_TYPEHASH = keccak256("SlotMeasurements(uint256 slot,bytes gpus,bytes responses)");

    IOperatorSets private immutable OPERATORS;
    uint256 private immutable GENESIS;
    uint256 private immutable SLOT_LENGTH;

    /// @inheritdoc IMeasurements
    mapping(uint256 slot => bytes32 digest) public reportOf;
    EventBlocks.Index private _eventBlocks;

    /// @param clock whose eras have a multiple of 24 seconds
    constructor(EraClock clock, IOperatorSets operators) EIP712("Ionosphere Measurements", "1") {
        (OPERATORS, GENESIS, SLOT_LENGTH) = (operators, clock.GENESIS(), clock.LENGTH() / SLOTS_PER_ERA);
    }

    /// @inheritdoc IMeasurements
    function report(uint256 slot, bytes calldata gpus, bytes calldata responses, Quorum calldata quorum) external {
        uint256 current = block.timestamp / SLOT_LENGTH;
        if (slot >= current) revert Measurements_SlotNotOver(slot, current);
        if (reportOf[slot] != 0) revert Measurements_Reported(slot);
        if (quorum.era != _eraOf(slot)) revert Measurements_WrongSet(_eraOf(slot), quorum.era);
        if (gpus.length % GPU_BYTES != 0 || responses.length % RESPONSE_BYTES != 0) revert Measurements_BadLength();
        bytes32 digest = reportDigest(slot, gpus, responses);
        OPERATORS.checkQuorum(digest, quorum);
        reportOf[slot] = digest;
        emit Measured(slot, gpus, responses);
        EventBlocks.add(_eventBlocks, slot / SLOTS_PER_ERA);
    }

    /// @inheritdoc IMeasurements
    function reportDigest(uint256 slot, bytes calldata gpus, bytes calldata responses) public view returns (bytes32) {
        return _hashTypedDataV4(keccak256(abi.encode(REPORT_TYPEHASH, slot, keccak256(gpus), keccak256(responses))));
    }

    /// @inheritdoc IEventBlocks
    function eventBlocks(uint256 subject, uint256 from) external view returns (uint256[] memory) {
        return EventBlocks.page(_eventBlocks, subject, from);
    }

    /// @dev The era in which the slot starts; 0 before the first.
    function _eraOf(uint256 slot) private view returns (uint256) {
        uint256 start = slot * SLOT_LENGTH;
        return start < GENESIS ? 0 : (start - GENESIS) / (SLOT_LENGTH * SLOTS_PER_ERA) + 1;
    }
}
