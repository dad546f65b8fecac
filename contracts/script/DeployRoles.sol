// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {AccessManager} from "@openzeppelin/contracts/access/manager/AccessManager.sol";
import {console} from "forge-std/console.sol";

import {IArbiter} from "../src/interfaces/IArbiter.sol";
import {IGuardian} from "../src/interfaces/IGuardian.sol";
import {DeployStages} from "./DeployStages.sol";

/// @title  DeployRoles: creates the roles of the AccessManager, and moves the deployer's to ADMIN
abstract contract DeployRoles is DeployStages {
    /// `ROLES` in crates/clients/client has the same numbers and names.
    uint64 private constant ADMINISTRATOR = 0;
    /// Suspends and bars providers, and sets their measured attributes.
    uint64 internal constant VERIFIER = 1;
    uint64 internal constant MINTER = 2;
    uint64 internal constant TIER_SETTER = 3;
    uint64 internal constant PAUSER = 4;

    /// @dev Governance keeps the same rights. They go to ADMIN last, since it may change while a launch is interrupted.
    function _createRole(uint64 role, address holder) internal {
        AccessManager manager = _manager();
        manager.labelRole(role, _nameOf(role));
        manager.grantRole(role, holder, 0);
        manager.grantRole(role, _deployer, 0);
    }

    /// @dev Where the deployer has given its role away, governance appoints the judge.
    function _appoint(string memory judge) internal {
        if (_governs()) IArbiter(_addr("Arbiter")).appoint(_addr(judge));
    }

    function _allow(uint64 role, string memory target, bytes4 selector) internal {
        bytes4[] memory selectors = new bytes4[](1);
        selectors[0] = selector;
        _manager().setTargetFunctionRole(_addr(target), selectors, role);
    }

    /// @dev Does nothing unless ADMIN or GUARDIAN is another account. The administrator's role moves last, so that an interrupted
    ///      deployment can be repeated. A deployer that gave up only that role earlier gives up the others now.
    function _transferRoles() internal {
        address successor = admin(_deployer);
        bool governs = _governs();
        if (governs && _guardian() == _deployer && guardian(_deployer) != _deployer) {
            IGuardian(_addr("Guardian")).setGuardian(guardian(_deployer));
        }
        if (successor == _deployer) return;
        AccessManager manager = _manager();
        for (uint64 i; i <= PAUSER; ++i) {
            uint64 role = PAUSER - i;
            if (!_has(role, _deployer)) continue;
            if (governs) manager.grantRole(role, successor, 0);
            manager.renounceRole(role, _deployer);
        }
    }

    /// @dev `iono admin deploy` shows the lines that begin with "role". The AccessManager cannot list its members, so
    ///      accounts that governance added are missing.
    function _printRoles() internal view {
        string[5] memory contracts = ["Timelock", "Amendments", "Arbiter", "EraManager", "Guardian"];
        for (uint64 role; role <= PAUSER; ++role) {
            string memory line = string.concat("role ", _nameOf(role), ":");
            if (_has(role, _deployer)) line = string.concat(line, " ", _describe(_deployer));
            address successor = admin(_deployer);
            if (successor != _deployer && _has(role, successor)) line = string.concat(line, " ", _describe(successor));
            for (uint256 i; i < contracts.length; ++i) {
                if (_has(role, _addr(contracts[i]))) line = string.concat(line, " ", contracts[i]);
            }
            console.log(line);
        }
        if (_guardian() != address(0)) console.log("role guardian:", _describe(_guardian()));
    }

    function _describe(address account) private view returns (string memory) {
        return string.concat(vm.toString(account), account == _deployer ? " (the deployer)" : "");
    }

    /// @return zero in a market without a guardian
    function _guardian() private view returns (address) {
        address deployed = _addr("Guardian");
        return deployed.code.length == 0 ? address(0) : IGuardian(deployed).guardian();
    }

    function _governs() internal view returns (bool) {
        return !_isRehearsal && _has(ADMINISTRATOR, _deployer);
    }

    function _has(uint64 role, address account) internal view returns (bool held) {
        (held,) = _manager().hasRole(role, account);
    }

    function _manager() internal view returns (AccessManager) {
        return AccessManager(_addr("AccessManager"));
    }

    function _nameOf(uint64 role) private pure returns (string memory) {
        return ["administrator", "verifier", "minter", "tier setter", "pauser"][role];
    }
}
