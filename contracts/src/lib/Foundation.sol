// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {SafeCast} from "@openzeppelin/contracts/utils/math/SafeCast.sol";

import {IEscrow} from "../interfaces/IEscrow.sol";

/// @notice The foundation's account. Only Escrow stores it, so that one call replaces it for the whole market.
function foundationOf(IEscrow escrow) view returns (address) {
    return address(SafeCast.toUint160(escrow.foundation()));
}
