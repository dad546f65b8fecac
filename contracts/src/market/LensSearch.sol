// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Found} from "../interfaces/IMarketLens.sol";

/// @title  LensSearch: one page of a search through ascending ids, see `Found`
library LensSearch {
    uint256 private constant MAX_SEARCHED = 10_000;
    uint256 private constant MAX_FOUND = 512;
    /// Enough to search one id and to return a full page.
    uint256 private constant MIN_GAS = 300_000;

    function start(uint256 from) internal pure returns (Found memory) {
        return Found(new uint256[](0), from == 0 ? 1 : from, false);
    }

    /// @notice Whether this page searches `found.next`. Otherwise it is complete.
    /// @param exists whether there is a record with that id
    function continues(Found memory found, uint256 from, bool exists) internal view returns (bool) {
        found.more = exists;
        return exists && found.next - from < MAX_SEARCHED && found.ids.length < MAX_FOUND && gasleft() > MIN_GAS;
    }

    /// @notice Goes to the next id, and keeps the present one if it matches.
    function advance(Found memory found, bool matches) internal pure {
        if (matches) {
            uint256[] memory ids = found.ids;
            uint256 length = ids.length;
            if (length == 0) found.ids = ids = new uint256[](MAX_FOUND);
            // The array has room for MAX_FOUND ids; its length is the number that are used.
            assembly ("memory-safe") {
                mstore(ids, add(length, 1))
            }
            ids[length] = found.next;
        }
        ++found.next;
    }
}
