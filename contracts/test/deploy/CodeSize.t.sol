// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Test} from "forge-std/Test.sol";
import {VmSafe} from "forge-std/Vm.sol";

/// @title  CodeSize: every contract leaves room for a correction
contract CodeSizeTest is Test {
    /// EIP-170.
    uint256 private constant MAX_CODE_BYTES = 24_576;
    uint256 private constant ROOM_BYTES = 1000;
    uint64 private constant FOLDER_DEPTH = 5;

    function test_everyContractHasAThousandBytesOfRoom() public {
        VmSafe.DirEntry[] memory entries = vm.readDir("contracts/src", FOLDER_DEPTH);
        uint256 measured;
        for (uint256 i; i < entries.length; ++i) {
            if (entries[i].isDir || !vm.contains(vm.readFile(entries[i].path), "\ncontract ")) continue;
            string memory name = _contractName(entries[i].path);
            bytes memory code = vm.getDeployedCode(string.concat("out/", name, ".sol/", name, ".json"));
            assertLe(code.length + ROOM_BYTES, MAX_CODE_BYTES, name);
            ++measured;
        }
        assertGt(measured, 50, "the contracts were not found");
    }

    function _contractName(string memory path) private pure returns (string memory) {
        string[] memory parts = vm.split(path, "/");
        return vm.replace(parts[parts.length - 1], ".sol", "");
    }
}
