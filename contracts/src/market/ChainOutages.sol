// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IAggregatorV3} from "../interfaces/IAggregatorV3.sol";
import {ILeaseBook} from "../interfaces/ILeaseBook.sol";
import {Guarded} from "../lib/Guarded.sol";

/// @title  ChainOutages: tells an outage of the chain from a provider's silence
/// @notice Most chains lack blocks after an outage. A rollup of the OP stack does not, since its sequencer makes the
///         missing ones afterwards, with their past times. There only a feed shows the outage.
abstract contract ChainOutages is ILeaseBook {
    /// A feed that is abandoned while it says "down" must not excuse providers for ever.
    uint256 private constant LONGEST_OUTAGE = 7 days;

    /// Chainlink's uptime feed. It answers 0 while the sequencer is up and 1 while it is down.
    address private immutable SEQUENCER_FEED;

    /// @param sequencerFeed zero for none
    constructor(address sequencerFeed) {
        SEQUENCER_FEED = sequencerFeed;
        if (sequencerFeed == address(0)) return;
        // The address cannot be corrected later. A price feed has the same function, and answers a price.
        (, int256 status,,,) = IAggregatorV3(sequencerFeed).latestRoundData();
        require(status == 0, "SEQUENCER_FEED must be an uptime feed that reports the sequencer as up");
    }

    /// @inheritdoc ILeaseBook
    function wasSequencerDown(uint256 since) external view returns (bool) {
        if (SEQUENCER_FEED == address(0)) return false;
        (, int256 status, uint256 changedAt,,) = IAggregatorV3(SEQUENCER_FEED).latestRoundData();
        return changedAt >= since || (status != 0 && block.timestamp <= changedAt + LONGEST_OUTAGE);
    }

    /// @dev Whether the chain had an outage after the block with this time and number. Missing blocks count while they
    ///      are more than half of all, so an outage is followed by a grace of about its own length. A match after
    ///      a long outage can shorten that to about half, since LeaseBook then measures blocks as half again as slow.
    /// @param usualMilliseconds the usual time of a block; 0 if missing blocks say nothing
    function _hadOutage(uint256 since, uint256 sinceBlock, uint256 usualMilliseconds) internal view returns (bool) {
        uint256 coveredMilliseconds = (block.number - sinceBlock) * usualMilliseconds;
        uint256 passedMilliseconds = (block.timestamp - since) * 1000;
        if (usualMilliseconds != 0 && 2 * coveredMilliseconds < passedMilliseconds) return true;
        // A broken feed must not keep a tenant from its money.
        bytes memory call = abi.encodeCall(ILeaseBook.wasSequencerDown, (since));
        (bool ok, uint256 answer) = Guarded.tryView(address(this), Guarded.INNER_GAS, call);
        return ok && answer != 0;
    }
}
