// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Resources} from "./Types.sol";

uint256 constant MAX_GPU_TIER = 10;
uint256 constant MAX_STORAGE_CLASS = 3;
// Leased capacity is counted in sixtieths of a unit, so that tenths and quarters are exact.
uint256 constant SIXTIETHS = 60;

/// @notice a ÷ b, rounded up, for numbers much smaller than 2^256. Cheaper than OpenZeppelin's.
function ceilDiv(uint256 a, uint256 b) pure returns (uint256) {
    unchecked {
        return (a + b - 1) / b;
    }
}

/// @title  ResourcesWord: reads and packs the resources of a lease or of a provider's capacity (layout in Types.sol)
library ResourcesWord {
    uint256 internal constant UNIT_CPU = 1000; // millicores
    uint256 internal constant UNIT_MEMORY = 4096; // MiB
    uint256 internal constant UNIT_STORAGE = 65_536; // MiB

    /// @return millicores
    function cpu(Resources r) internal pure returns (uint256) {
        return Resources.unwrap(r) & 0xffffffff;
    }

    /// @return MiB
    function memoryMib(Resources r) internal pure returns (uint256) {
        return (Resources.unwrap(r) >> 32) & 0xffffffff;
    }

    /// @return MiB
    function storageMib(Resources r) internal pure returns (uint256) {
        return (Resources.unwrap(r) >> 64) & 0xffffffff;
    }

    function gpus(Resources r) internal pure returns (uint256) {
        return (Resources.unwrap(r) >> 96) & 0xff;
    }

    /// @return 0 for none, else 1–10
    function gpuTier(Resources r) internal pure returns (uint256) {
        return (Resources.unwrap(r) >> 104) & 0xff;
    }

    /// @return 0 for any, 1 HDD, 2 SSD, 3 NVMe
    function storageClass(Resources r) internal pure returns (uint256) {
        return (Resources.unwrap(r) >> 112) & 0xff;
    }

    /// @notice Size in capacity units, the coarse measure that contracts use: the largest of the units needed for CPU,
    ///         memory and storage, at least 1.
    function units(Resources r) internal pure returns (uint256) {
        return ceilDiv(sixtieths(r), SIXTIETHS);
    }

    /// @notice Size in sixtieths of a unit, rounded up, at least 1.
    function sixtieths(Resources r) internal pure returns (uint256 n) {
        // Fields have 32 bits.
        unchecked {
            n = ceilDiv(cpu(r) * SIXTIETHS, UNIT_CPU);
            uint256 other = ceilDiv(memoryMib(r) * SIXTIETHS, UNIT_MEMORY);
            if (other > n) n = other;
            other = ceilDiv(storageMib(r) * SIXTIETHS, UNIT_STORAGE);
            if (other > n) n = other;
        }
        if (n == 0) n = 1;
    }

    /// @notice Whether `r` has more CPU, memory, storage or GPUs than `other`.
    function exceeds(Resources r, Resources other) internal pure returns (bool) {
        return cpu(r) > cpu(other) || memoryMib(r) > memoryMib(other) || storageMib(r) > storageMib(other)
            || gpus(r) > gpus(other);
    }

    function pack(
        uint256 cpu_,
        uint256 memory_,
        uint256 storage_,
        uint256 gpus_,
        uint256 gpuTier_,
        uint256 storageClass_,
        uint256 endpoints_,
        bytes16 gpuModel_
    ) internal pure returns (Resources) {
        return Resources.wrap(
            (cpu_ & 0xffffffff) | ((memory_ & 0xffffffff) << 32) | ((storage_ & 0xffffffff) << 64)
                | ((gpus_ & 0xff) << 96) | ((gpuTier_ & 0xff) << 104) | ((storageClass_ & 0xff) << 112)
                | ((endpoints_ & 0xff) << 120) | (uint256(uint128(gpuModel_)) << 128)
        );
    }
}
