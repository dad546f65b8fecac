// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {SafeERC20} from "@openzeppelin/contracts/token/ERC20/utils/SafeERC20.sol";
import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {SafeCast} from "@openzeppelin/contracts/utils/math/SafeCast.sol";

import {IEraManager, LicenseEra, ProviderEra, TierProgress} from "../interfaces/IEraManager.sol";
import {IEventBlocks} from "../interfaces/IEventBlocks.sol";
import {ILicenseRewards} from "../interfaces/ILicenseRewards.sol";
import {IPenalties} from "../interfaces/IPenalties.sol";
import {IProviderRegistry} from "../interfaces/IProviderRegistry.sol";
import {EraRules} from "../interfaces/IRewardRules.sol";
import {ISlarkRegistry} from "../interfaces/ISlarkRegistry.sol";
import {IStakeRewards} from "../interfaces/IStakeRewards.sol";
import {IStakingManager} from "../interfaces/IStakingManager.sol";
import {EventBlocks} from "../lib/EventBlocks.sol";
import {Guarded} from "../lib/Guarded.sol";
import {ProfileWord} from "../lib/ProfileWord.sol";
import {Profile} from "../lib/Types.sol";
import {SPON} from "../token/SPON.sol";
import {EraBudgets} from "./EraBudgets.sol";
import {RewardMath} from "./RewardMath.sol";

/// @title  EraManager: turns the records of an era into rewards, penalties and tiers (SP-7, SP-46 to SP-50)
/// @notice See IEraManager. Immutable code, wired by constructor. Changes of tiers are guarded: a license without consent
///         or without a free place, or a role that governance withdrew, stops no reward.
contract EraManager is IEventBlocks, EraBudgets {
    using ProfileWord for Profile;
    using RewardMath for EraRules;
    using SafeCast for uint256;
    using SafeERC20 for SPON;

    uint256 private constant WORST_TRUST_TIER = 7;
    uint256 private constant BEST_LICENSE_TIER = 6;
    /// Indices of `EraRules.streaks`.
    uint256 private constant PROVIDER_PROMOTION = 0;
    uint256 private constant PROVIDER_DEMOTION = 1;
    uint256 private constant LICENSE_PROMOTION = 2;
    uint256 private constant LICENSE_DEMOTION = 3;

    IProviderRegistry private immutable REGISTRY;
    IStakingManager private immutable STAKING;
    IStakeRewards private immutable STAKE_REWARDS;
    ILicenseRewards private immutable LICENSE_REWARDS;
    IPenalties private immutable PENALTIES;

    mapping(uint256 provider => TierProgress) private _providers;
    mapping(uint256 license => TierProgress) private _licenses;
    EventBlocks.Index private _eventBlocks;

    constructor(Wiring memory w) EraBudgets(w) {
        (REGISTRY, STAKING) = (IProviderRegistry(w.registry), IStakingManager(w.staking));
        (STAKE_REWARDS, LICENSE_REWARDS) = (IStakeRewards(w.stakeRewards), ILicenseRewards(w.licenseRewards));
        PENALTIES = IPenalties(w.penalties);
    }

    /// @inheritdoc IEraManager
    // slither-disable-next-line reentrancy-no-eth
    function applyProviders(ProviderEra[] calldata records, bytes32[][] calldata proofs) external {
        uint256 era = _summary.era;
        EraRules memory rules = RULES.rulesAt(era);
        uint256 applied;
        for (uint256 i; i < records.length; ++i) {
            if (_providers[records[i].provider].era == era) continue;
            _accept(abi.encode(records[i]), proofs[i]);
            _applyProvider(rules, records[i]);
            ++applied;
        }
        if (applied != 0) _addEventBlock(era);
        _payTips(applied);
    }

    /// @inheritdoc IEraManager
    // slither-disable-next-line reentrancy-no-eth
    function applyLicenses(LicenseEra[] calldata records, bytes32[][] calldata proofs) external {
        uint256 era = _summary.era;
        EraRules memory rules = RULES.rulesAt(era);
        uint256 applied;
        for (uint256 i; i < records.length; ++i) {
            if (_licenses[records[i].license].era == era) continue;
            _accept(abi.encode(records[i]), proofs[i]);
            _applyLicense(rules, records[i]);
            ++applied;
        }
        if (applied != 0) _addEventBlock(era);
        _payTips(applied);
    }

    /// @inheritdoc IEraManager
    function addReporterShare(uint256 tokens) external {
        if (msg.sender != address(PENALTIES)) revert EraManager_NotPenalties(msg.sender);
        reporterShares += tokens;
    }

    /// @inheritdoc IEraManager
    function providerProgress(uint256 provider) external view returns (TierProgress memory) {
        return _providers[provider];
    }

    /// @inheritdoc IEraManager
    function licenseProgress(uint256 license) external view returns (TierProgress memory) {
        return _licenses[license];
    }

    /// @inheritdoc IEventBlocks
    function eventBlocks(uint256 subject, uint256 from) external view returns (uint256[] memory) {
        return EventBlocks.page(_eventBlocks, subject, from);
    }

    /// @inheritdoc IEraManager
    function exemptsUnrated() external pure returns (bool) {
        return true;
    }

    function _addEventBlock(uint256 era) internal override {
        EventBlocks.add(_eventBlocks, era);
    }

    function _applyProvider(EraRules memory rules, ProviderEra calldata r) private {
        uint256 hour = rules.hourly(r);
        uint256 liveness = _spend(LIVENESS, hour * r.rewardedHours);
        uint256 bonus = _spend(BONUS, rules.bonus(r));
        uint256 penalty = rules.penalty(r, _scaled(LIVENESS, hour), STAKING.slashableOf(r.provider));
        if (penalty != 0 || r.seized != 0) (penalty,) = PENALTIES.settleEra(r.provider, penalty, r.seized, r.harms);
        if (liveness + bonus != 0) {
            TOKEN.safeTransfer(address(STAKE_REWARDS), liveness + bonus);
            STAKE_REWARDS.share(r.provider, _summary.era, liveness + bonus);
        }
        // Delegations of the era count from now on.
        STAKING.sync(r.provider);
        emit ProviderEraApplied(r.provider, _summary.era, r, liveness, bonus, penalty, _updateTrustTier(rules, r));
    }

    function _applyLicense(EraRules memory rules, LicenseEra calldata r) private {
        uint256 reward = _spend(LICENSES, r.work);
        emit LicenseEraApplied(r.license, _summary.era, r.owner, r.accuracy, reward, _updateLicenseTier(rules, r));
        TOKEN.safeTransfer(address(LICENSE_REWARDS), reward);
        LICENSE_REWARDS.credit(r.owner, reward);
    }

    /// @dev Moves only into a tier whose stake the provider has, so that it can still bid.
    function _updateTrustTier(EraRules memory rules, ProviderEra calldata r) private returns (uint256 tier) {
        Profile profile = REGISTRY.profile(r.provider);
        tier = profile.trustTier();
        TierProgress storage p = _providers[r.provider];
        _countProvider(rules, r, tier, profile.rating() == 0);
        uint256 next = p.above >= rules.streaks[PROVIDER_PROMOTION]
            ? tier - 1
            : p.below >= rules.streaks[PROVIDER_DEMOTION] ? tier + 1 : tier;
        if (next == tier) return tier;
        (, uint256 stake) = STAKING.stakeOf(r.provider);
        if (stake < STAKING.tierStake(next)) return tier;
        return _move(p, next, address(REGISTRY), abi.encodeCall(IProviderRegistry.setTrustTier, (r.provider, next)));
    }

    function _countProvider(EraRules memory rules, ProviderEra calldata r, uint256 tier, bool isUnrated) private {
        bool isAbove = tier > 1 && rules.meets(r, tier - 1, isUnrated);
        bool isBelow = tier < WORST_TRUST_TIER && !rules.meets(r, tier, isUnrated);
        _count(_providers[r.provider], tier, isAbove, isBelow);
    }

    function _updateLicenseTier(EraRules memory rules, LicenseEra calldata r) private returns (uint256 tier) {
        tier = ISlarkRegistry(OPERATORS).tierOf(r.license);
        TierProgress storage p = _licenses[r.license];
        bool isAbove = tier < BEST_LICENSE_TIER && r.accuracy > rules.accuracy[tier];
        _count(p, tier, isAbove, tier > 1 && r.accuracy <= rules.accuracy[tier - 1]);
        uint256 next = p.above >= rules.streaks[LICENSE_PROMOTION]
            ? tier + 1
            : p.below >= rules.streaks[LICENSE_DEMOTION] ? tier - 1 : tier;
        if (next == tier) return tier;
        return _move(p, next, OPERATORS, abi.encodeCall(ISlarkRegistry.setTier, (r.license, next)));
    }

    /// @dev Counting begins again after a closed era without a record, and after somebody else changed the tier.
    function _count(TierProgress storage p, uint256 tier, bool isAbove, bool isBelow) private {
        if (p.era != _previousEra || p.tier != tier) (p.above, p.below) = (0, 0);
        (p.era, p.tier) = (_summary.era, tier.toUint8());
        (p.above, p.below) = (isAbove ? _increment(p.above) : 0, isBelow ? _increment(p.below) : 0);
    }

    /// @return the tier afterwards
    function _move(TierProgress storage p, uint256 tier, address registry, bytes memory call)
        private
        returns (uint256)
    {
        if (Guarded.tryCall(registry, Guarded.GAS, call)) {
            (p.tier, p.above, p.below) = (tier.toUint8(), 0, 0);
        }
        return p.tier;
    }

    function _increment(uint256 eras) private pure returns (uint16) {
        return Math.min(eras + 1, type(uint16).max).toUint16();
    }
}
