// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {PackedUserOperation} from "../src/StakedPaymaster.sol";

// These tests call the paymasters as the EntryPoint would. The tests in Rust use the real one, behind a bundler.
address constant ENTRY_POINT = 0x4337084D9E255Ff0702461CF8895CE9E3b5Ff108;
uint128 constant MAX_FEE = 2 gwei;

/// @dev An operation with the fields that a paymaster reads.
function operationOf(address sender, uint128 postOpGasLimit, bytes memory data)
    pure
    returns (PackedUserOperation memory operation)
{
    operation.sender = sender;
    operation.gasFees = bytes32(abi.encodePacked(uint128(1 gwei), MAX_FEE));
    operation.paymasterAndData = abi.encodePacked(address(0), uint128(100_000), postOpGasLimit, data);
}
