// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {SafeCast} from "@openzeppelin/contracts/utils/math/SafeCast.sol";

/// @notice Sum of the rewards per share up to an era.
struct IndexPoint {
    uint32 era;
    uint224 sum;
}

/// @title  RewardIndex: running sum of a pool's rewards per share, so that any range of eras takes two lookups
library RewardIndex {
    using SafeCast for uint256;

    /// Binary places of a sum.
    uint256 internal constant PRECISION = 96;

    /// @param era later than all before
    function add(IndexPoint[] storage points, uint256 era, uint256 reward, uint256 shares) internal {
        uint256 sum = sumAt(points, era) + (reward << PRECISION) / shares;
        points.push(IndexPoint(era.toUint32(), sum.toUint224()));
    }

    /// @dev A binary search that begins where the era is if all later ones have a point, as is usual.
    function sumAt(IndexPoint[] storage points, uint256 era) internal view returns (uint256) {
        if (points.length == 0) return 0;
        uint256 high = points.length - 1;
        if (points[high].era <= era) return points[high].sum;
        // Looks for the first point after the era, which is between `low` and `high`.
        uint256 later = points[high].era - era;
        uint256 low = later > high ? 0 : high + 1 - later;
        for (uint256 probe = low; low < high; probe = (low + high) / 2) {
            if (points[probe].era > era) high = probe;
            else low = probe + 1;
        }
        return low == 0 ? 0 : points[low - 1].sum;
    }
}
