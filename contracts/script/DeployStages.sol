// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {LibString} from "solady/utils/LibString.sol";

import {Deployer} from "./Deployer.sol";
import {Parameters} from "./Parameters.sol";

/// @title  DeployStages: which stages a run deploys, and which a market lacks
/// @notice `Stage` in crates/chain/bindings has the same names.
abstract contract DeployStages is Deployer, Parameters {
    using LibString for string;

    /// @dev The stages after "leases", in the order in which a launch deploys them.
    function _laterStages() internal pure returns (string[6] memory) {
        return ["slark", "quorum", "keys", "usage", "functions", "subnets"];
    }

    /// @dev Whether this run deploys a stage. After a launch in stages only governance adds one.
    function _launches(string memory stage) internal view returns (bool) {
        return !_isStaged() || (!_exists("Guardian") && _isNamed(stage));
    }

    function _checkStages() internal view {
        if (!_isStaged()) return;
        require(_isNamed("leases"), "this launch is one in stages, and STAGES has to name leases");
        string[6] memory later = _laterStages();
        uint256 known = 1;
        for (uint256 i; i < later.length; ++i) {
            if (_isNamed(later[i])) ++known;
        }
        require(known == launchedStages().length, "STAGES names a stage twice, or one that does not exist");
        require(
            !_isNamed("functions") || (_isNamed("slark") && _isNamed("keys") && _isNamed("usage")),
            "the stage functions needs slark, keys and usage"
        );
    }

    function _missingStages() internal view returns (string[] memory) {
        string[6] memory stages = _laterStages();
        string[6] memory lastContracts =
            ["ClassRewards", "MatchTaskManager", "SpendingKeys", "NominalPrice", "FunctionJudge", "SubnetGovernor"];
        string memory missing;
        for (uint256 i; i < stages.length; ++i) {
            if (!_exists(lastContracts[i])) missing = string.concat(missing, ",", stages[i]);
        }
        return bytes(missing).length == 0 ? new string[](0) : vm.split(missing.slice(1), ",");
    }

    function _isNamed(string memory stage) private view returns (bool) {
        string[] memory named = launchedStages();
        for (uint256 i; i < named.length; ++i) {
            if (named[i].eq(stage)) return true;
        }
        return false;
    }
}
