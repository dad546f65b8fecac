// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {CallFees} from "../src/exchange/CallFees.sol";
import {FunctionBook} from "../src/functions/FunctionBook.sol";
import {FunctionJudge} from "../src/functions/FunctionJudge.sol";
import {IProviderRegistry} from "../src/interfaces/IProviderRegistry.sol";
import {DeployRoles} from "./DeployRoles.sol";

/// @title  DeployFunctions: the contracts of trusted functions
abstract contract DeployFunctions is DeployRoles {
    /// @dev The judge is appointed only when it is deployed, so that a repetition does not undo a dismissal.
    function _deployFunctions() internal {
        if (_addr("UsageBook").code.length == 0) return;
        (address registry, address judge) = (_addr("ProviderRegistry"), _addr("FunctionJudge"));
        (address authority, address arbiter) = (_addr("AccessManager"), _addr("Arbiter"));
        // Also without a split: the deployer's key could put any code at an address that has none.
        _deployOnce("CallFees", type(CallFees).name, abi.encode(authority));
        bytes memory market =
            abi.encode(_addr("Escrow"), _addr("LeaseBook"), registry, _addr("CallFees"), _addr("PaymentTokens"));
        _deployOnce("FunctionBook", type(FunctionBook).name, market);
        if (judge.code.length != 0) return;
        // An earlier release may have begun this market, with a registry that forgets replaced keys.
        (bool knowsKeys,) = registry.staticcall(abi.encodeCall(IProviderRegistry.keyReplacedAt, (0, address(0))));
        if (!knowsKeys) return;
        _appoint("FunctionJudge");
        bytes memory wiring = abi.encode(
            authority, _addr("FunctionBook"), arbiter, _addr("StakingManager"), registry, _addr("Penalties")
        );
        _deployOnce("FunctionJudge", type(FunctionJudge).name, wiring);
    }
}
