// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {VestingWallet} from "@openzeppelin/contracts/finance/VestingWallet.sol";

/// @title  VestingLock: an allocation of SPON that is released evenly, from its start on (SB-5)
/// @notice Its owner can transfer, and so sell, the right to what it will release.
contract VestingLock is VestingWallet {
    /// @param cliff seconds from now until the release begins
    /// @param duration_ seconds for which it goes on; 0 releases all at once
    constructor(address beneficiary, uint64 cliff, uint64 duration_)
        VestingWallet(beneficiary, uint64(block.timestamp) + cliff, duration_)
    {}
}
