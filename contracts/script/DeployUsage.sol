// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IEscrow} from "../src/interfaces/IEscrow.sol";
import {NominalPrice} from "../src/usage/NominalPrice.sol";
import {TrafficPool} from "../src/usage/TrafficPool.sol";
import {UsageBook} from "../src/usage/UsageBook.sol";
import {Deployer} from "./Deployer.sol";

/// @title  DeployUsage: the contracts for billing by use
abstract contract DeployUsage is Deployer {
    /// @dev They need no role, so they can be added to a running market. Does nothing if its Escrow has no `charge`.
    function _deployUsage() internal {
        address escrow = _addr("Escrow");
        (bool canCharge,) = escrow.staticcall(abi.encodeCall(IEscrow.allowanceOf, (0, address(0), 0)));
        if (!canCharge) return;
        (address authority, address pool) = (_addr("AccessManager"), _addr("TrafficPool"));
        _deployOnce("TrafficPool", type(TrafficPool).name, abi.encode(authority, escrow, _addr("UsageBook")));
        _deployOnce("UsageBook", type(UsageBook).name, abi.encode(authority, escrow, _addr("ProviderRegistry"), pool));
        _deployOnce("NominalPrice", type(NominalPrice).name, abi.encode(authority));
    }
}
