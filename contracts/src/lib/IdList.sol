// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {SafeCast} from "@openzeppelin/contracts/utils/math/SafeCast.sol";

/// @title  IdList: a list of ids that only grows, so that clients need not search all ids
library IdList {
    /// Cell 0 has the length. It shares a slot with the first five ids, so a short list needs only one.
    struct List {
        uint40[2 ** 40] cells;
    }

    uint256 private constant PAGE = 512;

    function add(List storage list, uint256 id) internal {
        uint256 length = ++list.cells[0];
        list.cells[length] = SafeCast.toUint40(id);
    }

    /// @param from position of the first id to return, from 0
    function page(List storage list, uint256 from) internal view returns (uint256[] memory ids) {
        uint256 left = Math.saturatingSub(list.cells[0], from);
        ids = new uint256[](Math.min(left, PAGE));
        for (uint256 i; i < ids.length; ++i) {
            ids[i] = list.cells[from + i + 1];
        }
    }
}
