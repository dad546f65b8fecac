// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IAccessManager} from "@openzeppelin/contracts/access/manager/IAccessManager.sol";

import {SPON} from "./SPON.sol";

/// @title  FirstBalances: mints the SPON with which a market begins
/// @notice It has no functions. Its address can be used once, so a repeated deployment mints nothing twice, whatever an RPC
///         says about the first.
contract FirstBalances {
    /// @param role that lets it mint; it gives that up
    constructor(SPON spon, uint64 role, address[] memory accounts, uint256[] memory amounts) {
        for (uint256 i; i < accounts.length; ++i) {
            spon.mint(accounts[i], amounts[i]);
        }
        IAccessManager(spon.authority()).renounceRole(role, address(this));
    }
}
