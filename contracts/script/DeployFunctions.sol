// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IAccessManager} from "@openzeppelin/contracts/access/manager/IAccessManager.sol";

import {FunctionBook} from "../src/functions/FunctionBook.sol";
import {FunctionJudge} from "../src/functions/FunctionJudge.sol";
import {Arbiter} from "../src/market/Arbiter.sol";
import {Deployer} from "./Deployer.sol";

/// @title  DeployFunctions: the contracts of trusted functions
abstract contract DeployFunctions is Deployer {
    /// @dev The judge is appointed only when it is deployed, so that a repetition does not undo a dismissal. Where the
    ///      deployer has given its role away, governance appoints it.
    function _deployFunctions() internal {
        if (_addr("UsageBook").code.length == 0) return;
        (address registry, address judge) = (_addr("ProviderRegistry"), _addr("FunctionJudge"));
        _deployOnce("FunctionBook", type(FunctionBook).name, abi.encode(_addr("Escrow"), _addr("LeaseBook"), registry));
        if (judge.code.length != 0) return;
        (address authority, address arbiter) = (_addr("AccessManager"), _addr("Arbiter"));
        (bool mayAppoint,) = IAccessManager(authority).canCall(_deployer, arbiter, Arbiter.appoint.selector);
        if (mayAppoint) Arbiter(arbiter).appoint(judge);
        bytes memory wiring = abi.encode(
            authority, _addr("FunctionBook"), arbiter, _addr("StakingManager"), registry, _addr("Penalties")
        );
        _deployOnce("FunctionJudge", type(FunctionJudge).name, wiring);
    }
}
