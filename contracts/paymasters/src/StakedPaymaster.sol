// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Ownable} from "@openzeppelin/contracts/access/Ownable.sol";

/// @notice A user operation, as version 0.8 of ERC-4337's EntryPoint passes it to a paymaster.
struct PackedUserOperation {
    address sender;
    uint256 nonce;
    bytes initCode;
    bytes callData;
    bytes32 accountGasLimits;
    uint256 preVerificationGas;
    /// @dev The priority fee in the high half, and the maximum fee in the low half.
    bytes32 gasFees;
    /// @dev The paymaster's address, its gas limits for validation and for `postOp` in 16 bytes each, and its data.
    bytes paymasterAndData;
    bytes signature;
}

/// @notice The EntryPoint's functions for the ether of a paymaster.
interface IStakeManager {
    function depositTo(address account) external payable;
    function withdrawTo(address to, uint256 amount) external;
    function addStake(uint32 unstakeDelay) external payable;
    function unlockStake() external;
    function withdrawStake(address to) external;
}

/// @title  StakedPaymaster: what the paymasters have in common
/// @notice A paymaster has two sums of ether in the EntryPoint. Its deposit pays for gas. Its stake is never spent:
///         under ERC-7562, bundlers let only a staked paymaster use its own storage while it validates.
abstract contract StakedPaymaster is Ownable {
    /// @notice Version 0.8 of the EntryPoint, which has this address on every chain.
    IStakeManager public constant ENTRY_POINT = IStakeManager(0x4337084D9E255Ff0702461CF8895CE9E3b5Ff108);

    uint256 private constant POST_OP_GAS_OFFSET = 36;
    uint256 private constant DATA_OFFSET = 52;

    error Paymaster_NotEntryPoint(address caller);
    error Paymaster_MalformedData();

    modifier onlyEntryPoint() {
        _requireEntryPoint();
        _;
    }

    /// @notice Adds the ether to the deposit. Anyone may do that.
    receive() external payable {
        ENTRY_POINT.depositTo{value: msg.value}(address(this));
    }

    /// @notice Takes ether out of the deposit.
    /// @param amount wei
    function withdraw(address to, uint256 amount) external onlyOwner {
        ENTRY_POINT.withdrawTo(to, amount);
    }

    /// @notice Adds the ether to the stake, and locks it.
    /// @param unstakeDelay seconds between `unlockStake` and `withdrawStake`
    function addStake(uint32 unstakeDelay) external payable onlyOwner {
        ENTRY_POINT.addStake{value: msg.value}(unstakeDelay);
    }

    /// @notice Starts the delay after which the stake can be withdrawn. Bundlers refuse the paymaster from now on.
    function unlockStake() external onlyOwner {
        ENTRY_POINT.unlockStake();
    }

    /// @notice Takes out the whole stake, once its delay has passed.
    function withdrawStake(address to) external onlyOwner {
        ENTRY_POINT.withdrawStake(to);
    }

    function _requireEntryPoint() private view {
        require(msg.sender == address(ENTRY_POINT), Paymaster_NotEntryPoint(msg.sender));
    }

    function _postOpGasLimit(PackedUserOperation calldata operation) internal pure returns (uint256) {
        return uint128(bytes16(operation.paymasterAndData[POST_OP_GAS_OFFSET:DATA_OFFSET]));
    }

    function _paymasterData(PackedUserOperation calldata operation) internal pure returns (bytes calldata) {
        return operation.paymasterAndData[DATA_OFFSET:];
    }
}
