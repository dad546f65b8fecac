// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {ILeaseBook} from "../interfaces/ILeaseBook.sol";
import {EraClock} from "../staking/EraClock.sol";

/// @title  Slots: the 24 parts of an era, in each of which some providers are challenged
library Slots {
    uint256 private constant PER_ERA = 24;

    /// @return secs length of a slot; 0 when eras do not have 24 equal parts, or when `leases` refunds other periods
    function lengthFor(address clock, address leases) internal view returns (uint256 secs) {
        uint256 era = EraClock(clock).LENGTH();
        if (era % PER_ERA != 0) return 0;
        secs = era / PER_ERA;
        if (ILeaseBook(leases).downtimePeriod() != secs) return 0;
    }
}
