// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {SafeCast} from "@openzeppelin/contracts/utils/math/SafeCast.sol";
import {Checkpoints} from "@openzeppelin/contracts/utils/structs/Checkpoints.sol";

/// @title  RecentSum: a sum of amounts that expire, and that can be cleared at once however many they are
library RecentSum {
    using Checkpoints for Checkpoints.Trace208;
    using SafeCast for uint256;

    struct Sum {
        Checkpoints.Trace208 totals; // all that was ever added, by unix seconds
        uint208 cleared; // the total at the latest clearing
    }

    function add(Sum storage self, uint208 amount) internal {
        self.totals.push(block.timestamp.toUint48(), self.totals.latest() + amount);
    }

    function clear(Sum storage self) internal {
        self.cleared = self.totals.latest();
    }

    /// @return the sum of the amounts that were added less than `age` seconds ago, and after the latest clearing
    function youngerThan(Sum storage self, uint256 age) internal view returns (uint256) {
        uint256 expired = self.totals.upperLookupRecent(Math.saturatingSub(block.timestamp, age).toUint48());
        return self.totals.latest() - Math.max(expired, self.cleared);
    }
}
