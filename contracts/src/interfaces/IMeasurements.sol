// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Quorum} from "./IOperatorSets.sol";

/// @title  Measurements: speeds of GPUs and response times of operators, signed by a quorum of Slark operators
///         (SP-41, SP-46, ST-2)
/// @notice It only publishes: it has no rights in other contracts, so no measurement can cost stake. A slot has one
///         report at most (EIP-712, domain "Ionosphere Measurements" "1"):
///
///         SlotMeasurements(uint256 slot,bytes gpus,bytes responses)
///
///         `gpus`, 40 bytes for each provider, big-endian:
///         provider 32 | result 8 (1 measured, 2 wrong, 3 unknown) | cards 8 | version of the puzzle 8 | seats 8 |
///         model 128 (as in the provider's capacity) | products per second 64 | steps of walks per second 64.
///         `responses`, 6 bytes for each operator: operator 32 | milliseconds 16.
interface IMeasurements {
    event Measured(uint256 indexed slot, bytes gpus, bytes responses);

    error Measurements_SlotNotOver(uint256 slot, uint256 current);
    error Measurements_Reported(uint256 slot);
    /// The set that signed is not the one of the slot's era.
    error Measurements_WrongSet(uint256 era, uint256 setEra);
    /// `gpus` or `responses` ends within an entry.
    error Measurements_BadLength();

    /// @notice Publishes a slot's measurements; anyone may call.
    function report(uint256 slot, bytes calldata gpus, bytes calldata responses, Quorum calldata quorum) external;

    function reportDigest(uint256 slot, bytes calldata gpus, bytes calldata responses) external view returns (bytes32);
    /// @return digest that the operators signed for the slot; 0 when it has no report
    function reportOf(uint256 slot) external view returns (bytes32 digest);
}
