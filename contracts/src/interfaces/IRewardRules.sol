// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

/// @notice The tables and parameters of an era. Tables begin with tier 1; multipliers are in hundredths.
struct EraRules {
    uint64 hourlyGwei; // liveness reward for a unit of capacity and an hour, before multipliers
    uint32 stakePerUnit; // whole SPON that each rewarded unit needs
    uint32 reporterCap; // whole SPON that the reporters of one penalty get at most
    uint16 reporterBp; // their part of it
    uint16 maxPenaltyBp; // part of a provider's stake that the downtime of one era costs at most
    uint16 bonusBp; // part of the market's fees from a provider's leases that it gets as a bonus
    uint16 complianceBp; // added to that for each attested standard
    uint16[4] split; // bp of the emission: liveness, bonus, Slark licenses, foundation
    uint16[4] streaks; // eras in a row for a promotion and a demotion of providers, then of licenses
    uint16[7] uptime; // bp that a trust tier must exceed
    uint16[7] completion; // bp that it must exceed
    uint16[7] responseMs; // that it must stay below
    uint16[7] rating; // hundredths of a star that it must exceed
    uint16[7] trust; // multipliers; a tier with 0 earns nothing at all
    uint16[3] compute; // multipliers of attribute tiers
    uint16[3] disk;
    uint16[10] gpu;
    uint16[4] connectivity;
    uint16[6] accuracy; // bp that a tier of licenses must exceed
}

/// @notice Wei of SPON that may be minted for each era, until the next step.
struct EmissionStep {
    uint32 fromEra;
    uint96 perEra;
}

/// @notice Replaces `EraRules.split` until the next step. With all parts zero, that of the rules counts again.
struct SplitStep {
    uint32 fromEra;
    uint16[4] split;
}

/// @title  RewardRules: tables of tiers, parameters of rewards, and the emission schedule (SP-5, SP-6, SP-46, SP-49)
/// @notice Governance changes them from the next era on, so the rules of an era are known when it begins.
interface IRewardRules {
    event RulesSet(uint256 indexed fromEra, EraRules rules);
    event EmissionSet(EmissionStep[] steps);
    event SplitsSet(SplitStep[] steps);
    event Attested(uint256 indexed provider, uint256 attributes);
    event MinVersionSet(uint256 indexed fromEra, uint32 version);

    error RewardRules_OutOfBounds(string what);

    /// @notice Governance only.
    function setRules(EraRules calldata rules) external;
    /// @notice Governance only: replaces the steps that have not begun. At most 64, sorted, all in later eras.
    function setEmission(EmissionStep[] calldata steps) external;
    /// @notice Governance only: the same for the split of the emission (ST-10).
    function setSplits(SplitStep[] calldata steps) external;
    /// @notice Governance only: attribute tiers that an audit has shown and Slark nodes cannot measure (layout in
    ///         Types.sol). Trust tier 1 needs an attested standard of compliance.
    function attest(uint256 provider, uint16 attributes) external;
    /// @notice Governance only: after 14 eras, providers that have announced a lower version of the software
    ///         are penalised (SP-50).
    function setMinVersion(uint32 version) external;

    /// @return present in this era; 0 for none
    /// @return next the one that was set last
    /// @return fromEra in which that begins to count
    function minVersion() external view returns (uint256 present, uint256 next, uint256 fromEra);
    function rulesAt(uint256 era) external view returns (EraRules memory);
    /// @return wei
    function emissionAt(uint256 era) external view returns (uint256);
    function emission() external view returns (EmissionStep[] memory);
    /// @return bp of the emission: liveness, bonus, Slark licenses, foundation
    function splitAt(uint256 era) external view returns (uint16[4] memory);
    function splits() external view returns (SplitStep[] memory);
    function attested(uint256 provider) external view returns (uint16 attributes);
}
