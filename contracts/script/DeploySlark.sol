// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {SafeCast} from "@openzeppelin/contracts/utils/math/SafeCast.sol";

import {IChallengeManager} from "../src/interfaces/IChallengeManager.sol";
import {ISlarkRegistry} from "../src/interfaces/ISlarkRegistry.sol";
import {ChallengeManager} from "../src/slark/ChallengeManager.sol";
import {ChallengeRules} from "../src/slark/ChallengeRules.sol";
import {Measurements} from "../src/slark/Measurements.sol";
import {SlarkLicense} from "../src/slark/SlarkLicense.sol";
import {SlarkRegistry} from "../src/slark/SlarkRegistry.sol";
import {Slots} from "../src/slark/Slots.sol";
import {EraClock} from "../src/staking/EraClock.sol";
import {DeployRoles} from "./DeployRoles.sol";

/// @title  DeploySlark: the contracts by which Slark operators check providers
abstract contract DeploySlark is DeployRoles {
    uint32 private constant RULES_VERSION = 3;

    /// @dev Does nothing in a market without slots. ChallengeManager is appointed as a judge only when it is deployed,
    ///      so that a repetition does not undo a dismissal. It is deployed last, so that an interrupted deployment
    ///      appoints it when it is repeated.
    function _deploySlark(address authority) internal {
        address manager = _addr("ChallengeManager");
        if (Slots.lengthFor(_addr("EraClock"), _addr("LeaseBook")) == 0) return;
        // Operators of a running market need time to upgrade, so governance schedules its next rules.
        _deployRules(authority, manager.code.length == 0 ? RULES_VERSION : 0);
        if (manager.code.length != 0) return;
        if (_governs() && requiresSpeed()) _requireSpeed();
        _deployOnce(
            "SlarkLicense",
            type(SlarkLicense).name,
            abi.encode(authority, _addr("Escrow"), slarkLock(), _addr("SlarkRegistry"))
        );
        _deployOnce(
            "SlarkRegistry",
            type(SlarkRegistry).name,
            abi.encode(
                authority,
                ISlarkRegistry.Wiring({
                    clock: _addr("EraClock"),
                    licenses: _addr("SlarkLicense"),
                    responseEras: responseEras(),
                    capacity: slarkCapacity()
                }),
                slarkMinOperators(),
                slarkMinWeight()
            )
        );
        _appoint("ChallengeManager");
        _deployOnce("ChallengeManager", type(ChallengeManager).name, abi.encode(_challengeWiring()));
    }

    function _deployRules(address authority, uint32 version) private {
        (address clock, address operators) = (_addr("EraClock"), _addr("SlarkRegistry"));
        bytes memory wiring = abi.encode(authority, clock, _addr("ProviderRegistry"), operators, version);
        _deployOnce("ChallengeRules", type(ChallengeRules).name, wiring);
        _deployOnce("Measurements", type(Measurements).name, abi.encode(clock, operators));
    }

    /// @dev The rule can only begin in a future era. No set of operators checks providers before the next one.
    function _requireSpeed() private {
        ChallengeRules rules = ChallengeRules(_addr("ChallengeRules"));
        if (rules.speedRequiredFrom() != 0) return;
        uint256 nextEra = EraClock(_addr("EraClock")).current() + 1;
        rules.requireSpeed(SafeCast.toUint32(nextEra));
    }

    function _challengeWiring() private view returns (IChallengeManager.Wiring memory) {
        return IChallengeManager.Wiring({
            clock: _addr("EraClock"),
            operators: _addr("SlarkRegistry"),
            arbiter: _addr("Arbiter"),
            leases: _addr("LeaseBook"),
            registry: _addr("ProviderRegistry"),
            staking: _addr("StakingManager"),
            randomness: _addr("Randomness"),
            slashBp: slashBp(),
            repeatBp: repeatBp()
        });
    }
}
