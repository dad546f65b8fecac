// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Quorum} from "./IOperatorSets.sol";
import {Harm} from "./IPenalties.sol";

/// @notice What an era showed about a provider. An hour is a slot with a report. Amounts in wei of SPON.
struct ProviderEra {
    uint32 provider;
    uint8 tier; // trust tier
    uint16 attributes; // measured or attested; layout in Types.sol
    uint32 capacity; // proven, in thousandths of a unit: a core with 4 GiB
    uint32 stake; // whole SPON
    uint8 rewardedHours;
    uint16 uptime; // bp
    uint16 completion; // bp of the leases that ended
    uint16 responseMs;
    uint16 rating; // hundredths of a star
    uint128 fees; // that its leases paid to the market
    uint8 outages; // without leases, longer than an hour
    uint8 deployedDownHours; // offline with leases
    uint128 lostFees; // price of its leases in these hours
    uint128 seized; // by ChallengeManager
    Harm[] harms; // leases that ran in the slots for which that was
}

/// @notice What an era showed about a Slark license.
struct LicenseEra {
    uint32 license;
    address owner; // in that era
    uint16 accuracy; // bp of its operator's seats that agreed with the majority
    uint64 work; // its part of these seats, in millionths
}

/// @notice An era's records as the Slark operators sign them.
struct EraSummary {
    uint32 era;
    uint64 lastSlot; // the last one whose report is counted
    uint32 records;
    bytes32 root; // of a Merkle tree with sorted pairs; a leaf is keccak256(abi.encode(record))
    uint128[3] totals; // over all records: liveness rewards and bonuses before the budget's limit, and work
}

/// @notice Eras in a row in which a provider or a license met the next tier, or missed its own.
struct TierProgress {
    uint32 era; // of the latest record
    uint8 tier; // after that record
    uint16 above;
    uint16 below;
}

/// @title  EraManager: closes eras, and turns their records into rewards, penalties and tiers (SP-7, SP-46 to SP-50)
/// @notice The records follow from the chain's logs. A quorum of Slark operators signs their summary (EIP-712, domain
///         "Ionosphere EraManager" "1"), and `close` mints what they earn, at most the era's budget. Then anyone applies
///         each record with its proof. Where a class of rewards exceeds its budget, all get the same part. The budget of
///         a class in which nobody earned is carried over, up to seven budgets (ST-12). The sender of the closing and
///         of each record gets a tip from the licenses' budget.
interface IEraManager {
    /// @notice Cannot be changed after deployment.
    struct Wiring {
        address clock;
        address token;
        address rules;
        address registry; // ProviderRegistry
        address staking;
        address operators; // SlarkRegistry
        address stakeRewards;
        address licenseRewards;
        address penalties;
        address escrow; // names the foundation
    }

    /// @param funds wei for liveness, bonuses and licenses; the last includes the reporters' shares of penalties
    /// @param minted wei, the foundation's included
    /// @param burnt wei of the era before that were not paid: remainders of divisions, and expired records
    event EraClosed(
        uint256 indexed era, EraSummary summary, uint128[3] funds, uint256 foundation, uint256 minted, uint256 burnt
    );
    /// @param tier the trust tier afterwards
    event ProviderEraApplied(
        uint256 indexed provider,
        uint256 indexed era,
        ProviderEra record,
        uint256 liveness,
        uint256 bonus,
        uint256 penalty,
        uint256 tier
    );
    event LicenseEraApplied(
        uint256 indexed license,
        uint256 indexed era,
        address indexed owner,
        uint256 accuracy,
        uint256 reward,
        uint256 tier
    );
    event KeeperPaid(address indexed keeper, uint256 indexed era, uint256 tokens);

    error EraManager_NotPenalties(address caller);
    /// More than seven eras have begun since.
    error EraManager_TooLate(uint256 era, uint256 current);
    error EraManager_EraNotOver(uint256 era, uint256 current);
    /// This era or a later one is closed.
    error EraManager_Closed(uint256 era, uint256 latest);
    error EraManager_RecordsPending(uint256 era, uint256 records, uint256 until);
    /// The set that signed is older than the era.
    error EraManager_WrongSet(uint256 era, uint256 setEra);
    /// The record is not one of the latest closed era.
    error EraManager_BadProof(uint256 era);

    /// @notice Anyone may call. Needs all records of the era before to be applied, or an era's time since its closing.
    function close(EraSummary calldata summary, Quorum calldata quorum) external;
    /// @notice Anyone may call. Records that were applied before are skipped.
    function applyProviders(ProviderEra[] calldata records, bytes32[][] calldata proofs) external;
    function applyLicenses(LicenseEra[] calldata records, bytes32[][] calldata proofs) external;
    /// @notice Penalties only, after it transferred the tokens.
    function addReporterShare(uint256 tokens) external;

    /// @return wei for each record of the latest closed era
    function tip() external view returns (uint256);
    function summaryDigest(EraSummary calldata summary) external view returns (bytes32);
    /// @return summary of the latest closed era
    /// @return funds as in `EraClosed`
    /// @return left wei of them that are not paid yet
    /// @return pending records that are not applied yet
    function latest()
        external
        view
        returns (EraSummary memory summary, uint128[3] memory funds, uint128[3] memory left, uint256 pending);
    /// @return wei of a class's earlier budgets that the next era may use
    function carried(uint256 class) external view returns (uint128);
    /// @return wei from penalties that the licenses get with the next era
    function reporterShares() external view returns (uint256);
    function providerProgress(uint256 provider) external view returns (TierProgress memory);
    function licenseProgress(uint256 license) external view returns (TierProgress memory);
    /// @notice Tells clients that tiers ask for no rating of a provider that has none. Older markets lack the function.
    function exemptsUnrated() external pure returns (bool);
}
