// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IChallengeManager, Outcome} from "../interfaces/IChallengeManager.sol";

/// A provider's 16 bytes of `results`.
type SlotResult is uint256;

using SlotResults for SlotResult global;

/// @title  SlotResults: reads and checks the results and votes of a report (formats in IChallengeManager)
/// @notice Reads them directly from the calldata, so that a report about 1,000 providers needs little gas.
library SlotResults {
    uint256 internal constant RESULT_BYTES = 16;
    uint256 private constant VOTES_BYTES = 8;
    uint256 private constant MIN_SEATS = 5;

    function provider(SlotResult r) internal pure returns (uint256) {
        return SlotResult.unwrap(r) >> 96;
    }

    /// @dev The result must have been checked: the number is not checked again.
    function outcome(SlotResult r) internal pure returns (Outcome value) {
        assembly ("memory-safe") {
            value := and(shr(92, r), 15)
        }
    }

    function seats(SlotResult r) internal pure returns (uint256) {
        return (SlotResult.unwrap(r) >> 80) & 0xff;
    }

    /// @return mask of the resources that the provider had to prove: 1 CPU, 2 memory, 4 disk, 8 GPU
    function proven(SlotResult r) internal pure returns (uint256 mask) {
        for (uint256 i; i < 4; ++i) {
            if ((SlotResult.unwrap(r) >> (65 - 7 * i)) & 127 != 0) mask |= 1 << i;
        }
    }

    /// @return r the result at this position, in bytes
    function read(bytes calldata results, uint256 from) internal pure returns (SlotResult r) {
        assembly ("memory-safe") {
            r := shr(128, calldataload(add(results.offset, from)))
        }
    }

    /// @dev Reverts unless all results are well-formed and sorted.
    function check(bytes calldata results) internal pure {
        if (results.length % RESULT_BYTES != 0) revert IChallengeManager.ChallengeManager_BadResults("length");
        uint256 previous;
        // Only numbers below 2^32. The differences wrap around on purpose.
        unchecked {
            for (uint256 from; from < results.length; from += RESULT_BYTES) {
                SlotResult r = read(results, from);
                if (r.provider() <= previous) revert IChallengeManager.ChallengeManager_BadResults("order");
                previous = r.provider();
                uint256 kind = (SlotResult.unwrap(r) >> 92) & 15;
                if (kind - 1 >= uint256(type(Outcome).max)) {
                    revert IChallengeManager.ChallengeManager_BadResults("outcome");
                }
                uint256 agreeing = (SlotResult.unwrap(r) >> 72) & 0xff;
                if (r.seats() < MIN_SEATS || r.seats() - agreeing >= agreeing) {
                    revert IChallengeManager.ChallengeManager_BadResults("seats");
                }
            }
        }
    }

    /// @dev Reverts unless all votes are well-formed and sorted.
    function checkVotes(bytes calldata votes) internal pure {
        if (votes.length % VOTES_BYTES != 0) revert IChallengeManager.ChallengeManager_BadResults("votes: length");
        uint256 previous;
        for (uint256 from; from < votes.length; from += VOTES_BYTES) {
            uint256 word;
            assembly ("memory-safe") {
                word := shr(192, calldataload(add(votes.offset, from)))
            }
            if (word >> 32 <= previous) revert IChallengeManager.ChallengeManager_BadResults("votes: order");
            previous = word >> 32;
            uint256 drawn = (word >> 16) & 0xffff;
            if (drawn == 0 || word & 0xffff > drawn) {
                revert IChallengeManager.ChallengeManager_BadResults("votes: seats");
            }
        }
    }
}
