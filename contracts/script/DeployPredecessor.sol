// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IPaymentTokens} from "../src/interfaces/IPaymentTokens.sol";
import {SPON} from "../src/token/SPON.sol";
import {DeployRoles} from "./DeployRoles.sol";

/// @title  DeployPredecessor: lets a market use the SPON of an earlier one
/// @notice This market's roles count for SPON only after the predecessor's handover (src/governance/Successions.sol).
abstract contract DeployPredecessor is DeployRoles {
    /// @dev Before anything is deployed. A market that has its payment tokens keeps their SPON, also without a plan.
    function _chooseSpon() internal {
        if (_exists("PaymentTokens")) _spon = _sponOf(_origin);
        if (predecessor() == address(0) || _exists("Guardian")) return;
        require(_addressIn(predecessor(), "Guardian").code.length != 0, "PREDECESSOR has launched no market");
        address inherited = _sponOf(predecessor());
        require(!_exists("Spon") || _spon == inherited, "this key has begun a market with another SPON");
        _spon = inherited;
    }

    /// @dev The predecessor's EraManager mints whenever it closes an era, so its last leases need that role.
    function _keepPredecessorMinting() internal {
        if (predecessor() == address(0) || _exists("Guardian")) return;
        address eras = _addressIn(predecessor(), "EraManager");
        if (eras.code.length == 0) return;
        _createRole(MINTER, eras);
        _allow(MINTER, "Spon", SPON.mint.selector);
    }

    function _sponOf(address origin) private view returns (address) {
        return IPaymentTokens(_addressIn(origin, "PaymentTokens")).assetOf(0);
    }
}
