// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {MessageHashUtils} from "@openzeppelin/contracts/utils/cryptography/MessageHashUtils.sol";
import {ECDSA} from "solady/utils/ECDSA.sol";

/// @title  FunctionSignatures: the EIP-712 domain of FunctionBook, which FunctionJudge shares
library FunctionSignatures {
    bytes32 private constant DOMAIN_TYPE =
        keccak256("EIP712Domain(string name,string version,uint256 chainId,address verifyingContract)");

    function digest(address book, bytes32 structHash) internal view returns (bytes32) {
        bytes32 domain = keccak256(
            abi.encode(DOMAIN_TYPE, keccak256("Ionosphere FunctionBook"), keccak256("1"), block.chainid, book)
        );
        return MessageHashUtils.toTypedDataHash(domain, structHash);
    }

    /// @dev Only keys sign: a contract's signature could be withdrawn after the work is done. A signature has
    ///      several forms, so none may serve as an id.
    function isBy(address key, bytes32 hash, bytes calldata signature) internal view returns (bool) {
        return key != address(0) && ECDSA.tryRecoverCalldata(hash, signature) == key;
    }
}
