// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {SafeCast} from "@openzeppelin/contracts/utils/math/SafeCast.sol";

/// @title  BlockTime: measures the usual time of a block, since an upgrade of the chain can change it
library BlockTime {
    using SafeCast for uint256;

    struct Measurement {
        /// The usual time of a block. It is 0, and stays so, on a chain that makes blocks only for transactions.
        uint64 milliseconds;
        /// The time and the number of the block with which the present sample began.
        uint40 sampleTime;
        uint40 sampleBlock;
    }

    /// Over this time, neither some missing blocks nor a builder's choice of a timestamp matter.
    uint256 private constant MIN_SAMPLE = 1 hours;
    /// A sample with an outage looks like slow blocks. If it counted in full, it would hide the next outage.
    uint256 private constant MAX_RISE_PERCENT = 50;

    /// @notice Sets the block time, and begins a sample with this block.
    function set(Measurement storage self, uint256 milliseconds) internal {
        self.milliseconds = milliseconds.toUint64();
        self.sampleTime = block.timestamp.toUint40();
        self.sampleBlock = block.number.toUint40();
    }

    /// @notice Takes the block time from the present sample, if that is long enough.
    function update(Measurement storage self) internal {
        uint256 usual = self.milliseconds;
        uint256 sampleSeconds = block.timestamp - self.sampleTime;
        if (usual == 0 || sampleSeconds < MIN_SAMPLE) return;
        uint256 blocks = Math.max(block.number - self.sampleBlock, 1);
        // Rounding up keeps the result above 0, which would end the measuring.
        uint256 measured = Math.ceilDiv(sampleSeconds * 1000, blocks);
        uint256 highest = usual + Math.ceilDiv(usual * MAX_RISE_PERCENT, 100);
        set(self, Math.min(measured, highest));
    }
}
