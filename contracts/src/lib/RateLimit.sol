// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {SafeCast} from "@openzeppelin/contracts/utils/math/SafeCast.sol";

/// @notice A limit in parts of `RateLimit.WHOLE`, and the value that replaces it.
struct Limit {
    uint32 earlier;
    uint32 later;
    uint40 from; // unix seconds from which `later` counts
}

/// Parts that were used in each seventh of a window: 8 fields of 27 bits, the newest lowest | number of the newest 40.
type Usage is uint256;

using RateLimit for Usage global;

/// @title  RateLimit: limits the sum of amounts in any sliding window
/// @notice An amount counts for at least the window, and for at most a seventh longer. A lower limit counts at once,
///         a higher one after a window.
library RateLimit {
    using SafeCast for uint256;

    uint256 internal constant WHOLE = 1e8;
    uint256 private constant BITS = 27;
    uint256 private constant FIELDS = 8;
    uint256 private constant NUMBER = BITS * FIELDS;

    /// @dev Replaces a raise that does not count yet.
    /// @return from unix seconds from which it counts
    function set(Limit storage self, uint256 parts, uint256 window) internal returns (uint256 from) {
        uint256 earlier = present(self);
        from = parts > earlier ? block.timestamp + window : block.timestamp;
        (self.earlier, self.later, self.from) = (earlier.toUint32(), parts.toUint32(), from.toUint40());
    }

    function present(Limit storage self) internal view returns (uint256) {
        return block.timestamp < self.from ? self.earlier : self.later;
    }

    /// @return parts that may be used now
    function left(Usage usage, uint256 limit, uint256 window) internal view returns (uint256 parts) {
        uint256 used;
        for (uint256 fields = _fieldsAt(usage, _number(window)); fields != 0; fields >>= BITS) {
            used += fields & ((1 << BITS) - 1);
        }
        return Math.saturatingSub(limit, used);
    }

    /// @param parts at most what is `left`
    function add(Usage usage, uint256 parts, uint256 window) internal view returns (Usage) {
        uint256 number = _number(window);
        return Usage.wrap((number << NUMBER) | (_fieldsAt(usage, number) + parts));
    }

    /// @return seconds after which no amount counts any more
    function longestAge(uint256 window) internal pure returns (uint256) {
        return FIELDS * Math.ceilDiv(window, FIELDS - 1);
    }

    function _number(uint256 window) private view returns (uint256) {
        return block.timestamp / Math.ceilDiv(window, FIELDS - 1);
    }

    function _fieldsAt(Usage usage, uint256 number) private pure returns (uint256) {
        uint256 age = number - (Usage.unwrap(usage) >> NUMBER);
        return (Usage.unwrap(usage) << (BITS * age)) & ((1 << NUMBER) - 1);
    }
}
