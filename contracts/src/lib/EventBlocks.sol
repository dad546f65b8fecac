// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {SafeCast} from "@openzeppelin/contracts/utils/math/SafeCast.sol";

/// @title  EventBlocks: lists of block numbers by subject, see IEventBlocks
library EventBlocks {
    struct Index {
        mapping(uint256 subject => uint40[]) blocks;
    }

    uint256 private constant PAGE = 512;

    /// @notice Adds the present block, unless it is listed.
    function add(Index storage index, uint256 subject) internal {
        uint40[] storage blocks = index.blocks[subject];
        uint256 length = blocks.length;
        if (length == 0 || blocks[length - 1] < block.number) blocks.push(SafeCast.toUint40(block.number));
    }

    function page(Index storage index, uint256 subject, uint256 from) internal view returns (uint256[] memory found) {
        uint40[] storage blocks = index.blocks[subject];
        found = new uint256[](Math.min(Math.saturatingSub(blocks.length, from), PAGE));
        for (uint256 i; i < found.length; ++i) {
            found[i] = blocks[from + i];
        }
    }
}
