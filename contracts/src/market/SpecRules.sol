// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IOrderBook} from "../interfaces/IOrderBook.sol";
import {MAX_GPU_TIER, MAX_STORAGE_CLASS, ResourcesWord, SIXTIETHS, ceilDiv} from "../lib/ResourcesWord.sol";
import {Resources, Spec} from "../lib/Types.sol";

/// @title  SpecRules: validates a spec when an order is created and when a lease is updated (SP-10)
/// @notice The totals must equal the sums of the groups, because deposit brackets and capacity use the totals, while
///         providers place the groups on nodes.
library SpecRules {
    using ResourcesWord for Resources;

    uint256 internal constant GROUP_LENGTH = 16; // bytes
    uint256 internal constant MAX_GROUPS_LENGTH = 12 * GROUP_LENGTH;
    uint256 internal constant MAX_UNITS = type(uint16).max;

    /// @return units size of the spec in capacity units
    /// @return unused sixtieths of the last unit that it does not need
    /// @return gpus number of GPUs
    function check(Spec calldata spec) internal pure returns (uint256 units, uint256 unused, uint256 gpus) {
        Resources r = spec.resources;
        uint256 sixtieths = r.sixtieths();
        units = ceilDiv(sixtieths, SIXTIETHS);
        unchecked {
            unused = units * SIXTIETHS - sixtieths;
        }
        if (units > MAX_UNITS) revert IOrderBook.OrderBook_BadTerms("resources: too large");
        gpus = r.gpus();
        if (gpus == 0 ? r.gpuTier() != 0 : r.gpuTier() == 0 || r.gpuTier() > MAX_GPU_TIER) {
            revert IOrderBook.OrderBook_BadTerms("resources: gpu tier");
        }
        if (r.storageClass() > MAX_STORAGE_CLASS) revert IOrderBook.OrderBook_BadTerms("resources: storage class");
        _checkGroups(spec.groups, r);
    }

    function _checkGroups(bytes calldata groups, Resources r) private pure {
        uint256 length = groups.length;
        if (length == 0 || length > MAX_GROUPS_LENGTH || length % GROUP_LENGTH != 0) {
            revert IOrderBook.OrderBook_BadTerms("groups: length");
        }
        uint256 cpu;
        uint256 memoryMib;
        uint256 storageMib;
        uint256 gpus;
        unchecked {
            for (uint256 i; i < length; i += GROUP_LENGTH) {
                uint256 group = uint128(bytes16(groups[i:i + GROUP_LENGTH]));
                uint256 count = group >> 112;
                if (count == 0) revert IOrderBook.OrderBook_BadTerms("groups: count");
                cpu += count * ((group >> 88) & 0xffffff);
                memoryMib += count * ((group >> 64) & 0xffffff);
                storageMib += count * (((group >> 40) & 0xffffff) + ((group >> 16) & 0xffffff));
                gpus += count * ((group >> 8) & 0xff);
            }
        }
        if (cpu != r.cpu() || memoryMib != r.memoryMib() || storageMib != r.storageMib() || gpus != r.gpus()) {
            revert IOrderBook.OrderBook_BadTerms("groups: do not sum to the resources");
        }
    }
}
