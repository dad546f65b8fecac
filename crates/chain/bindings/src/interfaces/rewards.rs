// Made from contracts/src/interfaces by `make bindings`; do not edit.

//! The rules and records of eras, with the rewards and penalties that follow.
use super::shared;
alloy::sol! {
    #![sol(all_derives)]
    // The macro needs these fields to compute selectors. The Rust types are those of the module `shared`.
    #[cfg(false)]
    library shared {
        struct Quorum {
            uint32 era;
            uint32 point;
            bytes key;
            bytes signature;
            bytes nonSigners;
        }
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct ClassPots {
        uint128[4] tokens;
        uint32[4] members;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct ClassStanding {
        uint32 era;
        uint8 classes;
        uint112 vpnCredit;
        uint112 rentCredit;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct EmissionStep {
        uint32 fromEra;
        uint96 perEra;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct EraRules {
        uint64 hourlyGwei;
        uint32 stakePerUnit;
        uint32 reporterCap;
        uint16 reporterBp;
        uint16 maxPenaltyBp;
        uint16 bonusBp;
        uint16 complianceBp;
        uint16[4] split;
        uint16[4] streaks;
        uint16[7] uptime;
        uint16[7] completion;
        uint16[7] responseMs;
        uint16[7] rating;
        uint16[7] trust;
        uint16[3] compute;
        uint16[3] disk;
        uint16[10] gpu;
        uint16[4] connectivity;
        uint16[6] accuracy;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct EraSummary {
        uint32 era;
        uint64 lastSlot;
        uint32 records;
        bytes32 root;
        uint128[3] totals;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct Harm {
        uint64 lease;
        uint32 secs;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct LicenseEra {
        uint32 license;
        address owner;
        uint16 accuracy;
        uint64 work;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct ProviderEra {
        uint32 provider;
        uint8 tier;
        uint16 attributes;
        uint32 capacity;
        uint32 stake;
        uint8 rewardedHours;
        uint16 uptime;
        uint16 completion;
        uint16 responseMs;
        uint16 rating;
        uint128 fees;
        uint8 outages;
        uint8 deployedDownHours;
        uint128 lostFees;
        uint128 seized;
        Harm[] harms;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct SplitStep {
        uint32 fromEra;
        uint16[4] split;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct TierProgress {
        uint32 era;
        uint8 tier;
        uint16 above;
        uint16 below;
    }
    #[sol(rpc)]
    interface IClassRewards {
        error ClassRewards_NotEligible(uint256 provider, uint256 era);
        error ClassRewards_NotFunded();
        error ClassRewards_NotItsExit(address exit, uint256 provider);
        error ClassRewards_Reserved(uint256 free);
        event BudgetSet(uint256 perEra);
        event ClassesEntered(uint256 indexed provider, uint256 indexed era, uint256 classes);
        event ClassesPaid(uint256 indexed provider, uint256 indexed era, uint256[4] tokens);
        event ExitNamed(address indexed exit, uint256 indexed provider);
        event FeesCounted(uint256 indexed provider, uint256 vpnCredit, uint256 rentCredit);
        function claim(uint256 provider) external;
        function countFees(uint256 provider, address exit, uint256 token) external;
        function enter(uint256 provider) external;
        function multicall(bytes[] memory calls) external returns (bytes[] memory results);
        function nameProvider(uint256 provider) external;
        function perEra() external view returns (uint96);
        function potsOf(uint256 era) external view returns (ClassPots memory);
        function providerOf(address exit) external view returns (uint256);
        function reserved() external view returns (uint256);
        function setBudget(uint96 perEra) external;
        function standingOf(uint256 provider) external view returns (ClassStanding memory);
        function withdraw(address to, uint256 tokens) external;
    }
    #[sol(rpc)]
    interface IEraManager {
        error EraManager_BadProof(uint256 era);
        error EraManager_Closed(uint256 era, uint256 latest);
        error EraManager_EraNotOver(uint256 era, uint256 current);
        error EraManager_NotPenalties(address caller);
        error EraManager_RecordsPending(uint256 era, uint256 records, uint256 until);
        error EraManager_TooLate(uint256 era, uint256 current);
        error EraManager_WrongSet(uint256 era, uint256 setEra);
        event EraClosed(uint256 indexed era, EraSummary summary, uint128[3] funds, uint256 foundation, uint256 minted, uint256 burnt);
        event KeeperPaid(address indexed keeper, uint256 indexed era, uint256 tokens);
        event LicenseEraApplied(uint256 indexed license, uint256 indexed era, address indexed owner, uint256 accuracy, uint256 reward, uint256 tier);
        event ProviderEraApplied(uint256 indexed provider, uint256 indexed era, ProviderEra record, uint256 liveness, uint256 bonus, uint256 penalty, uint256 tier);
        function addReporterShare(uint256 tokens) external;
        function applyLicenses(LicenseEra[] memory records, bytes32[][] memory proofs) external;
        function applyProviders(ProviderEra[] memory records, bytes32[][] memory proofs) external;
        function carried(uint256 class) external view returns (uint128);
        function close(EraSummary memory summary, shared.Quorum memory quorum) external;
        function exemptsUnrated() external pure returns (bool);
        function latest() external view returns (EraSummary memory summary, uint128[3] memory funds, uint128[3] memory left, uint256 pending);
        function licenseProgress(uint256 license) external view returns (TierProgress memory);
        function providerProgress(uint256 provider) external view returns (TierProgress memory);
        function reporterShares() external view returns (uint256);
        function summaryDigest(EraSummary memory summary) external view returns (bytes32);
        function tip() external view returns (uint256);
    }
    #[sol(rpc)]
    interface ILicenseRewards {
        error LicenseRewards_NotEraManager(address caller);
        event LicenseRewardsClaimed(address indexed owner, uint256 paid, uint256 provider, uint256 delegated);
        event ProviderChosen(address indexed owner, uint256 provider);
        function choose(uint256 provider) external;
        function claim(address owner) external;
        function credit(address owner, uint256 tokens) external;
        function earningsOf(address owner) external view returns (uint112 liquid, uint112 toDelegate, uint32 provider);
    }
    #[sol(rpc)]
    interface IMintLimit {
        error SPON_MintLimit(uint256 amount, uint256 mintable);
        event MintLimitSet(uint256 tokens, uint256 from);
        function mintLimit() external view returns (uint256 tokens, uint256 nextTokens, uint256 from);
        function mintable() external view returns (uint256);
        function setMintLimit(uint256 tokens) external;
    }
    #[sol(rpc)]
    interface IPenalties {
        error Penalties_BadShare(uint256 bp);
        error Penalties_NotEraManager(address caller);
        error Penalties_OtherClaims(uint256 seizure);
        error Penalties_TooManyHarms(uint256 harms, uint256 limit);
        event ClaimsFiled(uint256 indexed seizure, address reporter, Harm[] harms);
        event Compensated(uint256 indexed lease, address indexed tenant, uint256 secs, uint256 tokens);
        event Punished(uint256 indexed provider, uint256 slashed, address reporter, uint256 share, string evidence);
        event ReporterPaid(uint256 indexed seizure, address indexed reporter, uint256 tokens);
        function claimsOf(uint256 seizure) external view returns (bytes32);
        function compensated(uint256 lease) external view returns (uint256);
        function punish(uint256 provider, uint256 bp, address reporter, Harm[] memory harms, string memory evidence) external;
        function release(uint256 seizure, address reporter, Harm[] memory harms) external;
        function settleEra(uint256 provider, uint256 penalty, uint256 seized, Harm[] memory harms) external returns (uint256 taken, uint256 share);
    }
    #[sol(rpc)]
    interface IRewardRules {
        error RewardRules_OutOfBounds(string what);
        event Attested(uint256 indexed provider, uint256 attributes);
        event EmissionSet(EmissionStep[] steps);
        event MinVersionSet(uint256 indexed fromEra, uint32 version);
        event RulesSet(uint256 indexed fromEra, EraRules rules);
        event SplitsSet(SplitStep[] steps);
        function attest(uint256 provider, uint16 attributes) external;
        function attested(uint256 provider) external view returns (uint16 attributes);
        function emission() external view returns (EmissionStep[] memory);
        function emissionAt(uint256 era) external view returns (uint256);
        function minVersion() external view returns (uint256 present, uint256 next, uint256 fromEra);
        function rulesAt(uint256 era) external view returns (EraRules memory);
        function setEmission(EmissionStep[] memory steps) external;
        function setMinVersion(uint32 version) external;
        function setRules(EraRules memory rules) external;
        function setSplits(SplitStep[] memory steps) external;
        function splitAt(uint256 era) external view returns (uint16[4] memory);
        function splits() external view returns (SplitStep[] memory);
    }
    #[sol(rpc)]
    interface IStakeRewards {
        error StakeRewards_BadCommission(uint256 bp);
        error StakeRewards_NotEraManager(address caller);
        error StakeRewards_NotOwner(uint256 provider, address caller);
        event AutoClaimSet(uint256 indexed provider, address indexed staker, uint8 mode);
        event CommissionSet(uint256 indexed provider, uint256 fromEra, uint256 bp);
        event RewardsClaimed(uint256 indexed provider, address indexed staker, uint256 tokens, bool restaked);
        event RewardsShared(uint256 indexed provider, uint256 indexed era, address owner, uint256 commission, uint256 tokens, uint256 shares, uint256 nonce);
        function autoClaimOf(uint256 provider, address staker) external view returns (uint8);
        function claim(uint256 provider, address staker) external returns (uint256 tokens);
        function claimable(uint256 provider, address staker) external view returns (uint256 tokens, bool more);
        function commissionAt(uint256 provider, uint256 era) external view returns (uint256 bp);
        function commissionsAfter(uint256 provider, uint256 era) external view returns (uint256[] memory fromEras, uint256[] memory bps);
        function setAutoClaim(uint256 provider, uint8 mode) external;
        function setCommission(uint256 provider, uint256 bp) external;
        function share(uint256 provider, uint256 era, uint256 tokens) external;
    }
}
