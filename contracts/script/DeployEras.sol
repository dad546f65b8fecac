// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {TimelockController} from "@openzeppelin/contracts/governance/TimelockController.sol";

import {Guardian} from "../src/governance/Guardian.sol";
import {NetworkGovernor} from "../src/governance/NetworkGovernor.sol";
import {IArbiter} from "../src/interfaces/IArbiter.sol";
import {IEntryPause} from "../src/interfaces/IEntryPause.sol";
import {IEraManager} from "../src/interfaces/IEraManager.sol";
import {IPenalties} from "../src/interfaces/IPenalties.sol";
import {IProviderRegistry} from "../src/interfaces/IProviderRegistry.sol";
import {ISlarkRegistry} from "../src/interfaces/ISlarkRegistry.sol";
import {ClassRewards} from "../src/rewards/ClassRewards.sol";
import {EraManager} from "../src/rewards/EraManager.sol";
import {LicenseRewards} from "../src/rewards/LicenseRewards.sol";
import {Penalties} from "../src/rewards/Penalties.sol";
import {RewardRules} from "../src/rewards/RewardRules.sol";
import {StakeRewards} from "../src/rewards/StakeRewards.sol";
import {SPON} from "../src/token/SPON.sol";
import {DeployRoles} from "./DeployRoles.sol";

/// @title  DeployEras: the contracts of rewards, penalties and votes, and their roles
abstract contract DeployEras is DeployRoles {
    /// @dev Does nothing in a market without challenges. EraManager is deployed last, so that an interrupted deployment
    ///      sets up its roles when it is repeated.
    function _deployRewards() internal {
        address eras = _addr("EraManager");
        if (eras.code.length != 0 || _addr("ChallengeManager").code.length == 0) return;
        address authority = _addr("AccessManager");
        _deployOnce("RewardRules", type(RewardRules).name, abi.encode(authority, _addr("EraClock"), emission()));
        _deployOnce(
            "StakeRewards",
            type(StakeRewards).name,
            abi.encode(_addr("EraClock"), _addr("Spon"), _addr("StakingManager"), _addr("ProviderRegistry"), eras)
        );
        _deployOnce(
            "LicenseRewards", type(LicenseRewards).name, abi.encode(_addr("Spon"), _addr("StakingManager"), eras)
        );
        _deployOnce("Penalties", type(Penalties).name, abi.encode(authority, _penaltyWiring()));
        if (!_isRehearsal) _empowerRewards();
        _deployOnce("EraManager", type(EraManager).name, abi.encode(_eraWiring()));
    }

    function _empowerRewards() internal {
        address eras = _addr("EraManager");
        _appoint("Penalties");
        _createRole(MINTER, eras);
        _allow(MINTER, "Spon", SPON.mint.selector);
        _createRole(TIER_SETTER, eras);
        _allow(TIER_SETTER, "ProviderRegistry", IProviderRegistry.setTrustTier.selector);
        _allow(TIER_SETTER, "SlarkRegistry", ISlarkRegistry.setTier.selector);
    }

    /// @dev It needs no role, and does nothing until somebody sends it SPON.
    function _deployClassRewards() internal {
        if (_addr("EraManager").code.length == 0) return;
        bytes memory market = abi.encode(_addr("AccessManager"), _addr("EraClock"), _addr("Escrow"));
        bytes memory rewards = abi.encode(_addr("PaymentTokens"), _addr("RewardRules"), _addr("EraManager"));
        _deployOnce("ClassRewards", type(ClassRewards).name, bytes.concat(market, rewards));
    }

    /// @dev The timelock has no rights until the administrator hands them over.
    function _deployGovernance() internal {
        if (_addr("Guardian").code.length != 0) return;
        address[] memory governor = new address[](1);
        governor[0] = _addr("NetworkGovernor");
        _deployOnce(
            "Timelock", type(TimelockController).name, abi.encode(timelockDelay(), governor, governor, address(0))
        );
        _deployOnce(
            "NetworkGovernor",
            type(NetworkGovernor).name,
            abi.encode(_addr("Spon"), _addr("StakingManager"), _addr("EraClock"), _addr("Timelock"), voting())
        );
        _createRole(PAUSER, _addr("Guardian"));
        _allow(PAUSER, "PaymentTokens", IEntryPause.setEntryPaused.selector);
        _allow(PAUSER, "ProviderRegistry", IEntryPause.setEntryPaused.selector);
        _allow(PAUSER, "Arbiter", IArbiter.setFrozen.selector);
        bytes memory paused = abi.encode(_addr("AccessManager"), _addr("PaymentTokens"), _addr("ProviderRegistry"));
        _deployOnce(
            "Guardian", type(Guardian).name, bytes.concat(paused, abi.encode(guardian(_deployer), _addr("Arbiter")))
        );
    }

    function _penaltyWiring() private view returns (IPenalties.Wiring memory) {
        return IPenalties.Wiring({
            clock: _addr("EraClock"),
            token: _addr("Spon"),
            arbiter: _addr("Arbiter"),
            staking: _addr("StakingManager"),
            leases: _addr("LeaseBook"),
            escrow: _addr("Escrow"),
            paymentTokens: _addr("PaymentTokens"),
            rules: _addr("RewardRules"),
            eras: _addr("EraManager")
        });
    }

    function _eraWiring() private view returns (IEraManager.Wiring memory) {
        return IEraManager.Wiring({
            clock: _addr("EraClock"),
            token: _addr("Spon"),
            rules: _addr("RewardRules"),
            registry: _addr("ProviderRegistry"),
            staking: _addr("StakingManager"),
            operators: _addr("SlarkRegistry"),
            stakeRewards: _addr("StakeRewards"),
            licenseRewards: _addr("LicenseRewards"),
            penalties: _addr("Penalties"),
            escrow: _addr("Escrow")
        });
    }
}
