// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";

import {ProviderEra} from "../interfaces/IEraManager.sol";
import {EraRules} from "../interfaces/IRewardRules.sol";
import {BP} from "../lib/Bill.sol";

/// @title  RewardMath: rewards and penalties of a provider's era, in wei (SP-5, SP-6, SP-8, SP-49, SP-50)
/// @notice `crates/slark/rewards/src/math.rs` computes the same; a test compares them on random records.
library RewardMath {
    /// Fields of a provider's attributes (layout in Types.sol).
    uint256 private constant COMPUTE_MASK = 0x3;
    uint256 private constant DISK_SHIFT = 2;
    uint256 private constant DISK_MASK = 0x3;
    uint256 private constant GPU_SHIFT = 4;
    uint256 private constant GPU_MASK = 0xf;
    uint256 private constant CONNECTIVITY_SHIFT = 8;
    uint256 private constant CONNECTIVITY_MASK = 0x7;
    uint256 private constant SOC2_BIT = 11;
    uint256 private constant HIPAA_BIT = 12;
    uint256 private constant GDPR_BIT = 13;
    /// The rating that Slark nodes of all releases record for a provider without any.
    uint256 private constant UNRATED = 300;

    /// @notice Liveness reward of an hour. It is linear in capacity and stake, so splitting a machine gains nothing.
    function hourly(EraRules memory rules, ProviderEra calldata r) internal pure returns (uint256) {
        uint256 trust = rules.trust[r.tier - 1];
        if (trust == 0) return 0;
        uint256 capacity = Math.min(r.capacity, uint256(r.stake) * 1000 / rules.stakePerUnit);
        // Thousandths of a unit, hundredths of a multiplier, and gwei.
        return capacity * (trust + _attributeMultiplier(rules, r.attributes)) * rules.hourlyGwei * 1e4;
    }

    function bonus(EraRules memory rules, ProviderEra calldata r) internal pure returns (uint256) {
        if (rules.trust[r.tier - 1] == 0) return 0;
        return r.fees * (rules.bonusBp + _standards(r.attributes) * rules.complianceBp) / BP;
    }

    /// @param hour liveness reward of an hour, within the era's budget
    /// @param slashable the provider's stake and unclaimed rewards
    function penalty(EraRules memory rules, ProviderEra calldata r, uint256 hour, uint256 slashable)
        internal
        pure
        returns (uint256)
    {
        uint256 tokens = hour * r.outages + Math.max(hour * r.deployedDownHours, r.lostFees);
        return Math.min(tokens, slashable * rules.maxPenaltyBp / BP);
    }

    /// @notice Whether the era meets all that a trust tier asks for, but for the stake.
    /// @param isUnrated whether the registry has no rating, which a record cannot tell from three stars
    function meets(EraRules memory rules, ProviderEra calldata r, uint256 tier, bool isUnrated)
        internal
        pure
        returns (bool)
    {
        uint256 i = tier - 1;
        if (tier == 1 && _standards(r.attributes) == 0) return false;
        return r.uptime > rules.uptime[i] && r.completion > rules.completion[i] && r.responseMs < rules.responseMs[i]
            && (r.rating > rules.rating[i] || (isUnrated && r.rating == UNRATED));
    }

    function _attributeMultiplier(EraRules memory rules, uint256 attributes) private pure returns (uint256 sum) {
        uint256 tier = attributes & COMPUTE_MASK;
        if (tier != 0) sum += rules.compute[tier - 1];
        tier = (attributes >> DISK_SHIFT) & DISK_MASK;
        if (tier != 0) sum += rules.disk[tier - 1];
        tier = (attributes >> GPU_SHIFT) & GPU_MASK;
        if (tier != 0) sum += rules.gpu[tier - 1];
        tier = (attributes >> CONNECTIVITY_SHIFT) & CONNECTIVITY_MASK;
        if (tier != 0) sum += rules.connectivity[tier - 1];
    }

    function _standards(uint256 attributes) private pure returns (uint256) {
        return ((attributes >> SOC2_BIT) & 1) + ((attributes >> HIPAA_BIT) & 1) + ((attributes >> GDPR_BIT) & 1);
    }
}
