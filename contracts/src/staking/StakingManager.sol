// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IStakeRegistry} from "../interfaces/IStakeRegistry.sol";
import {IStakingManager} from "../interfaces/IStakingManager.sol";
import {ProfileWord} from "../lib/ProfileWord.sol";
import {Profile} from "../lib/Types.sol";
import {SPON} from "../token/SPON.sol";
import {EraClock} from "./EraClock.sol";
import {RewardStream, RewardStreams} from "./RewardStream.sol";
import {SharePool, SharePools} from "./SharePool.sol";
import {SlashRecords} from "./SlashRecords.sol";
import {StakeHistory} from "./StakeHistory.sol";
import {StakingBase} from "./StakingBase.sol";
import {Unbonding} from "./Unbonding.sol";
import {UnclaimedRewards} from "./UnclaimedRewards.sol";
import {AccessManaged} from "@openzeppelin/contracts/access/manager/AccessManaged.sol";
import {SafeERC20} from "@openzeppelin/contracts/token/ERC20/utils/SafeERC20.sol";
import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {SafeCast} from "@openzeppelin/contracts/utils/math/SafeCast.sol";

/// @title  StakingManager: stakes, delegations, unbonding and slashing, of providers or (second instance) operators
/// @notice Every token is either in a provider's active pool, where it counts, or in its thawing pool during the
///         unbonding time. Both are slashed in proportion. Redelegated stake is a thawing request with a target: it can
///         be slashed only at its source until `withdraw` moves it, so no token counts for two providers.
///         The first deposit into an empty pool leaves DEAD_SHARES that belong to nobody, and tokens sent by a plain
///         transfer are not counted. So nobody can raise the price of a share so far that another deposit is rounded to
///         nothing.
contract StakingManager is StakeHistory, Unbonding, UnclaimedRewards, AccessManaged {
    using ProfileWord for Profile;
    using RewardStreams for RewardStream;
    using SafeCast for uint256;
    using SafeERC20 for SPON;
    using SharePools for SharePool;

    struct Pool {
        SharePool active;
        uint112 pending; // active shares delegated in `era`; they count from the next era on
        uint32 era;
        uint112 owed; // wei that the owner must stake until a bar is lifted
    }

    struct Holding {
        uint112 shares;
        uint32 nonce; // of the active pool
        uint112 pending;
        uint32 era;
        uint112 vesting;
    }

    /// @inheritdoc IStakingManager
    /// @dev A thousandth of a SPON. With at most 10^27 wei in total a share never costs more than 10^12 wei, which
    ///      limits rounding losses.
    uint256 public constant DEAD_SHARES = 1e15;
    uint256 private constant TIERS = 7;
    /// Wei that a slash takes at most in addition from a pool, which would be diluted otherwise.
    uint256 private constant DUST = 0.1e18;

    IStakeRegistry private immutable REGISTRY;

    /// @inheritdoc IStakingManager
    mapping(uint256 tier => uint256) public tierStake;

    mapping(uint256 provider => Pool) private _pools;
    mapping(uint256 provider => mapping(address staker => Holding)) private _holdings;
    mapping(uint256 provider => RewardStream) private _rewards;
    /// Rewards received while there were no shares; they are added to the owner's next stake.
    mapping(uint256 provider => uint256) private _waiting;

    /// @param unbondingTime_ seconds, longer than an era
    /// @param slashers LeaseBook and Arbiter, or for operators MatchTaskManager; unused entries are zero
    constructor(
        address authority,
        SPON token,
        IStakeRegistry registry,
        EraClock clock,
        uint256 unbondingTime_,
        address[4] memory slashers
    ) StakingBase(token, clock) Unbonding(unbondingTime_) SlashRecords(slashers) AccessManaged(authority) {
        if (unbondingTime_ <= clock.LENGTH()) {
            revert StakingManager_BadUnbondingTime(unbondingTime_, clock.LENGTH());
        }
        REGISTRY = registry;

        uint256[TIERS] memory defaults = [uint256(500e18), 400e18, 300e18, 200e18, 150e18, 100e18, 50e18]; // SP-6
        for (uint256 i; i < TIERS; ++i) {
            tierStake[i + 1] = defaults[i];
            emit TierStakeSet(i + 1, defaults[i]);
        }
    }

    /// @inheritdoc IStakingManager
    function stake(uint256 provider, uint256 tokens) external returns (uint256 shares) {
        return _stake(provider, tokens);
    }

    /// @inheritdoc IStakingManager
    function permitAndStake(uint256 provider, uint256 tokens, uint256 deadline, uint8 v, bytes32 r, bytes32 s)
        external
        returns (uint256 shares)
    {
        // If somebody else has already used the permit, the allowance exists; otherwise the transfer fails.
        try TOKEN.permit(msg.sender, address(this), tokens, deadline, v, r, s) {} catch {}
        return _stake(provider, tokens);
    }

    /// @inheritdoc IStakingManager
    function delegate(uint256 provider, uint256 tokens, uint256 minShares) external returns (uint256 shares) {
        return delegateFor(provider, msg.sender, tokens, minShares);
    }

    /// @inheritdoc IStakingManager
    function delegateFor(uint256 provider, address staker, uint256 tokens, uint256 minShares)
        public
        returns (uint256 shares)
    {
        _requireKnown(provider);
        if (tokens == 0) revert StakingManager_ZeroAmount();
        TOKEN.safeTransferFrom(msg.sender, address(this), tokens);
        shares = _delegate(provider, staker, tokens);
        if (shares < minShares) revert StakingManager_TooFewShares(shares, minShares);
        _updateRegistry(provider, false);
    }

    /// @inheritdoc IStakingManager
    // slither-disable-next-line reentrancy-no-eth
    function delegateVesting(uint256 provider, address staker, uint256 tokens) external {
        uint256 shares = delegateFor(provider, staker, tokens, 0);
        _holdings[provider][staker].vesting += shares.toUint112();
    }

    /// @inheritdoc IStakingManager
    function unstake(uint256 provider, uint256 shares) external returns (uint256 request) {
        (request,,) = _thaw(provider, shares);
    }

    /// @inheritdoc IStakingManager
    function redelegate(uint256 from, uint256 to, uint256 shares, uint256 minShares)
        external
        returns (uint256 request)
    {
        if (from == to) revert StakingManager_SameProvider(from);
        _requireKnown(to);
        Request storage r;
        uint256 tokens;
        (request, r, tokens) = _thaw(from, shares);
        (r.target, r.minShares) = (to.toUint32(), Math.min(minShares, type(uint112).max).toUint112());
        emit Redelegated(from, to, msg.sender, tokens, r.until);
    }

    /// @inheritdoc IStakingManager
    function withdraw(uint256 request) external returns (uint256 tokens) {
        uint256 target;
        uint256 minShares;
        (tokens, target, minShares) = _endUnbonding(request);
        if (target != 0) _collectRewards(target);
        if (target != 0 && _acceptsDeposit(target, tokens, minShares)) {
            _delegate(target, msg.sender, tokens);
            _updateRegistry(target, false);
        } else {
            TOKEN.safeTransfer(msg.sender, tokens);
        }
    }

    /// @inheritdoc IStakingManager
    function slash(uint256 provider, uint256 tokens, bytes32 reason) external returns (uint256 slashed) {
        slashed = _slash(provider, tokens, reason, 1);
        TOKEN.burn(slashed);
    }

    /// @inheritdoc IStakingManager
    function penalise(uint256 provider, uint256 tokens, bytes32 reason) external returns (uint256 slashed) {
        slashed = _slash(provider, tokens, reason, 0);
        TOKEN.burn(slashed);
    }

    /// @inheritdoc IStakingManager
    function slashForReward(uint256 provider, uint256 tokens, bytes32 reason, uint256 wanted)
        external
        returns (uint256 slashed, uint256 reward)
    {
        slashed = _slash(provider, tokens, reason, 1);
        reward = Math.min(wanted, slashed / 2);
        TOKEN.burn(slashed - reward);
        TOKEN.safeTransfer(msg.sender, reward);
    }

    /// @inheritdoc IStakingManager
    // slither-disable-next-line reentrancy-no-eth
    function seize(uint256 provider, uint256 tokens, bytes32 reason, bool marked) external returns (uint256 slashed) {
        slashed = _slash(provider, tokens, reason, marked ? 1 : 0);
        if (tokens != 0) _addSeized(provider, slashed);
    }

    /// @inheritdoc IStakingManager
    function addReward(uint256 provider, uint256 tokens) external {
        if (tokens == 0) revert StakingManager_ZeroAmount();
        _requireKnown(provider);
        TOKEN.safeTransferFrom(msg.sender, address(this), tokens);
        _collectRewards(provider);
        _checkpointPrice(provider, tokensFor(provider, PRICED_SHARES));
        if (_hasHolders(provider)) _rewards[provider].add(tokens, CLOCK.LENGTH());
        else _waiting[provider] += tokens;
        emit RewardAdded(provider, tokens);
        _updateRegistry(provider, false);
    }

    /// @inheritdoc IStakingManager
    function sync(uint256 provider) external {
        _requireKnown(provider);
        _updateRegistry(provider, false);
    }

    /// @inheritdoc IStakingManager
    function setTierStake(uint256 tier, uint256 tokens) external restricted {
        if (tier == 0 || tier > TIERS) revert StakingManager_UnknownTier(tier);
        tierStake[tier] = tokens;
        emit TierStakeSet(tier, tokens);
    }

    /// @inheritdoc IStakingManager
    function stakeOf(uint256 provider) external view returns (uint256 own, uint256 counted) {
        own = tokensFor(provider, sharesOf(provider, REGISTRY.ownerOf(provider)));
        counted = _countedStake(provider);
    }

    /// @inheritdoc IStakingManager
    function upcomingRewardOf(uint256 provider) external view returns (uint256 tokens) {
        tokens = _waiting[provider] + _rewards[provider].left;
        if (_hasHolders(provider)) tokens -= _rewards[provider].due();
    }

    /// @inheritdoc IStakingManager
    function slashableOf(uint256 provider) external view returns (uint256) {
        return _activeTokens(provider) + _thawing[provider].tokens + _slashableRewards(provider);
    }

    /// @inheritdoc IStakingManager
    function owedOf(uint256 provider) external view returns (uint256) {
        return _pools[provider].owed;
    }

    /// @inheritdoc IStakingManager
    function marksOf(uint256 provider) external view returns (uint256 marks) {
        (marks,) = _remainingMarks(provider, REGISTRY.profile(provider).slashes());
    }

    /// @inheritdoc IStakingManager
    function sharesOf(uint256 provider, address staker) public view returns (uint256) {
        Holding storage holding = _holdings[provider][staker];
        return holding.nonce == _pools[provider].active.nonce ? holding.shares : 0;
    }

    /// @inheritdoc IStakingManager
    function tokensFor(uint256 provider, uint256 shares) public view returns (uint256) {
        uint256 all = _pools[provider].active.shares;
        return all == 0 ? 0 : Math.mulDiv(shares, _activeTokens(provider), all);
    }

    /// @inheritdoc IStakingManager
    function tokensAt(uint256 provider, uint256 shares, uint256 era) external view returns (uint256 tokens) {
        tokens = tokensFor(provider, shares);
        uint256 price = _priceFrom(provider, era + 1);
        if (price != 0) tokens = Math.min(tokens, Math.mulDiv(shares, price - 1, PRICED_SHARES));
    }

    /// @inheritdoc IStakingManager
    function poolOf(uint256 provider)
        external
        view
        returns (uint256 tokens, uint256 shares, uint256 thawing, uint256 thawingShares)
    {
        SharePool storage unbonding = _thawing[provider];
        return (_activeTokens(provider), _pools[provider].active.shares, unbonding.tokens, unbonding.shares);
    }

    function _stake(uint256 provider, uint256 tokens) private returns (uint256 shares) {
        if (msg.sender != REGISTRY.ownerOf(provider)) revert StakingManager_NotOwner(provider, msg.sender);
        if (tokens == 0) revert StakingManager_ZeroAmount();
        TOKEN.safeTransferFrom(msg.sender, address(this), tokens);
        _collectRewards(provider);
        uint256 all = tokens + _waiting[provider];
        if (all != tokens) delete _waiting[provider];
        (, shares) = _deposit(provider, msg.sender, all);
        emit Staked(provider, msg.sender, all, shares);

        Pool storage pool = _pools[provider];
        pool.owed = tokens < pool.owed ? pool.owed - tokens.toUint112() : 0;
        _updateRegistry(provider, pool.owed == 0);
    }

    /// @dev Removes the tokens from the pools. The caller burns or pays them.
    /// @param marks number of slashes to add to the profile, 0 or 1
    function _slash(uint256 provider, uint256 tokens, bytes32 reason, uint256 marks) private returns (uint256 slashed) {
        _onlySlasher();
        _collectRewards(provider);
        slashed = _slashPools(provider, tokens);
        if (slashed == 0) return 0;
        emit StakeSlashed(provider, slashed, msg.sender, reason);

        Pool storage pool = _pools[provider];
        Profile profile = REGISTRY.profile(provider);
        uint256 required = tierStake[profile.trustTier()];
        // Never more than the tier requires, so that after a large loss no more is needed than from a new provider.
        pool.owed = Math.min(Math.min(pool.owed + slashed, required), type(uint112).max).toUint112();
        marks = _updateMarks(provider, profile.slashes(), marks);
        uint256 counted = _countedStake(provider);
        REGISTRY.setStake(provider, counted, counted >= required, false, marks);
    }

    /// @dev Slashes active stake, thawing stake and unclaimed rewards in proportion.
    function _slashPools(uint256 provider, uint256 tokens) private returns (uint256 slashed) {
        Pool storage pool = _pools[provider];
        uint256 active = pool.active.tokens;
        uint256 staked = active + _thawing[provider].tokens;
        uint256 total = staked + _slashableRewards(provider);
        tokens = Math.min(tokens, total);
        if (tokens == 0) return 0;

        // Rounded up: otherwise each slash could halve the price of shares in a pool of two wei of rewards.
        uint256 fromStake = Math.ceilDiv(tokens * staked, total);
        if (fromStake != tokens) slashed = unclaimedOf[provider].slash(tokens - fromStake, type(uint256).max);
        if (fromStake == 0) return slashed;
        uint256 fromActive = fromStake * active / staked;
        slashed += _thawing[provider].slash(fromStake - fromActive, DUST);
        slashed += pool.active.slash(fromActive, DUST);
        if (pool.active.shares == 0) {
            pool.pending = 0;
            _checkpointTotal(provider, _era(), pool.active.nonce, 0);
            _checkpointPrice(provider, 0);
        }
    }

    /// @dev The tokens were already transferred to this contract.
    function _delegate(uint256 provider, address delegator, uint256 tokens) private returns (uint256 shares) {
        Holding storage holding;
        (holding, shares) = _deposit(provider, delegator, tokens);
        _pools[provider].pending += shares.toUint112();
        holding.pending += shares.toUint112();
        emit Delegated(provider, delegator, tokens, shares, uint256(holding.era) + 1);
    }

    function _deposit(uint256 provider, address staker, uint256 tokens)
        private
        returns (Holding storage holding, uint256 shares)
    {
        _collectRewards(provider);
        holding = _refresh(provider, staker);
        shares = _sharesFor(provider, tokens);
        if (shares == 0) revert StakingManager_TooFewShares(0, 1);
        if (_pools[provider].active.shares == 0) _createSlashRecord(provider);
        _pools[provider].active.deposit(tokens);
        holding.shares += shares.toUint112();
        _writeCheckpoints(provider, staker, holding);
    }

    /// @dev Moves active shares of the caller to the thawing pool.
    function _thaw(uint256 provider, uint256 shares)
        private
        returns (uint256 request, Request storage r, uint256 tokens)
    {
        if (shares == 0) revert StakingManager_ZeroAmount();
        _collectRewards(provider);
        Pool storage pool = _pools[provider];
        Holding storage holding = _refresh(provider, msg.sender);
        if (shares > holding.shares) revert StakingManager_InsufficientShares(holding.shares, shares);
        holding.shares -= shares.toUint112();
        // Removes shares that do not count yet first: delegating and leaving within an era changes no counted stake.
        uint112 uncounted = Math.min(shares, holding.pending).toUint112();
        holding.pending -= uncounted;
        pool.pending -= uncounted;

        // The rest of a reward goes to fewer shares, and must not raise the past value of those that leave.
        if (_rewards[provider].left != 0) _checkpointPrice(provider, tokensFor(provider, PRICED_SHARES));
        tokens = pool.active.redeem(shares);
        _writeCheckpoints(provider, msg.sender, holding);
        _recordUnstake(provider, msg.sender, holding.nonce, holding.shares);
        // Shares that vest leave last.
        uint112 vesting = Math.saturatingSub(holding.vesting, holding.shares).toUint112();
        holding.vesting -= vesting;
        (request, r) = _beginUnbonding(provider, tokens, tokens * vesting / shares);
        _updateRegistry(provider, false);
    }

    /// @dev Resets shares that a total loss voided and, in a new era, the pending shares.
    function _refresh(uint256 provider, address staker) private returns (Holding storage holding) {
        Pool storage pool = _pools[provider];
        holding = _holdings[provider][staker];
        if (holding.nonce != pool.active.nonce) {
            holding.nonce = pool.active.nonce;
            holding.shares = 0;
            holding.pending = 0;
            holding.vesting = 0;
        }
        uint32 era = _era().toUint32();
        if (pool.era != era) (pool.era, pool.pending) = (era, 0);
        if (holding.era != era) (holding.era, holding.pending) = (era, 0);
    }

    /// @dev Writes the present shares of pool and staker as checkpoints of this era.
    function _writeCheckpoints(uint256 provider, address staker, Holding storage holding) private {
        (uint256 era, uint256 nonce) = (holding.era, holding.nonce);
        _checkpointTotal(provider, era, nonce, _pools[provider].active.shares);
        _checkpointHeld(provider, staker, era, nonce, holding.shares);
    }

    /// @dev Updates the provider's counted stake in the registry.
    function _updateRegistry(uint256 provider, bool repaid) private {
        Profile profile = REGISTRY.profile(provider);
        uint256 counted = _countedStake(provider);
        bool sufficient = counted >= tierStake[profile.trustTier()];
        uint256 marks = profile.slashes();
        if (marks != 0) marks = _updateMarks(provider, marks, 0);
        // A bar is lifted as soon as the stake is enough for the lowest tier: the registry lowers the tier accordingly.
        bool toppedUp = repaid && (sufficient || counted >= tierStake[TIERS]);
        REGISTRY.setStake(provider, counted, sufficient, toppedUp, marks);
    }

    function _countedStake(uint256 provider) private view returns (uint256) {
        Pool storage pool = _pools[provider];
        uint256 pending = pool.era == _era() ? pool.pending : 0;
        return tokensFor(provider, pool.active.shares - pending);
    }

    /// @dev Adds due rewards to the pool, or stores them for later when there are no shares.
    function _collectRewards(uint256 provider) private {
        if (_rewards[provider].left == 0) return;
        uint256 tokens = _rewards[provider].take();
        if (_hasHolders(provider)) _pools[provider].active.tokens += tokens.toUint112();
        else _waiting[provider] += tokens;
    }

    /// @dev Includes due rewards.
    function _activeTokens(uint256 provider) private view returns (uint256 tokens) {
        tokens = _pools[provider].active.tokens;
        if (_hasHolders(provider)) tokens += _rewards[provider].due();
    }

    /// @dev Whether there are shares other than DEAD_SHARES.
    function _hasHolders(uint256 provider) private view returns (bool) {
        return _pools[provider].active.shares > DEAD_SHARES;
    }

    /// @dev Whether the target can accept redelegated tokens. Otherwise they are paid out, and no request is stuck.
    function _acceptsDeposit(uint256 target, uint256 tokens, uint256 minShares) private view returns (bool) {
        uint256 shares = _sharesFor(target, tokens);
        return shares != 0 && shares >= minShares;
    }

    /// @dev Shares that a deposit of `tokens` would get.
    function _sharesFor(uint256 provider, uint256 tokens) private view returns (uint256) {
        SharePool storage active = _pools[provider].active;
        if (active.shares != 0) return active.isDiluted() ? 0 : active.sharesFor(tokens);
        return tokens > DEAD_SHARES ? tokens - DEAD_SHARES : 0;
    }

    function _requireKnown(uint256 provider) private view {
        if (Profile.unwrap(REGISTRY.profile(provider)) == 0) revert StakingManager_UnknownProvider(provider);
    }
}
