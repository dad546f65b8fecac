// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

/// @notice A staker's shares at the end of an era in which they changed.
struct ShareCheckpoint {
    uint256 era;
    uint256 nonce; // of the pool; shares with an earlier one were lost
    uint256 shares;
    uint256 unstaked; // shares that it held at the era's start and unstaked in it
}

/// @notice An unbonding request, also after its withdrawal.
struct RequestHistory {
    address staker;
    uint256 provider;
    uint256 era; // in which it was made
    uint256 endedBefore; // 1 + the provider's seizures until the withdrawal; 0 while it is open
    uint256 shares; // of the thawing pool, at `scale`
    uint256 scale;
}

/// @title  StakingManager: one stake pool per provider, slashed in constant time (SP-3, SP-4, SP-51)
/// @notice Amounts in SPON wei. A pool is {tokens, shares, thawing tokens, thawing shares, nonce}. Own stake and
///         delegations are shares of the pool. A slash reduces the value of all shares at once and never reverts.
///         Delegations count towards a provider's stake from the next era on. Redelegated stake remains slashable at
///         its source while it unbonds. The first deposit into an empty pool leaves a thousandth of a SPON in it
///         permanently.
interface IStakingManager {
    event Staked(uint256 indexed provider, address indexed staker, uint256 tokens, uint256 shares);
    event Delegated(
        uint256 indexed provider, address indexed delegator, uint256 tokens, uint256 shares, uint256 fromEra
    );
    event UnbondingStarted(
        uint256 indexed provider, address indexed staker, uint256 indexed request, uint256 tokens, uint256 until
    );
    event Redelegated(uint256 indexed from, uint256 indexed to, address indexed staker, uint256 tokens, uint256 until);
    event StakeWithdrawn(uint256 indexed provider, address indexed staker, uint256 indexed request, uint256 tokens);
    event StakeSlashed(uint256 indexed provider, uint256 tokens, address indexed by, bytes32 reason);
    event SeizedReleased(uint256 indexed provider, address indexed payee, uint256 paid, uint256 burnt);
    event RewardAdded(uint256 indexed provider, uint256 tokens);
    event TierStakeSet(uint256 indexed tier, uint256 tokens);

    error StakingManager_ZeroAmount();
    error StakingManager_NotSlasher(address caller);
    error StakingManager_NotOwner(uint256 provider, address caller);
    error StakingManager_StillUnbonding(uint256 request, uint256 until);
    error StakingManager_UnknownRequest(uint256 request);
    error StakingManager_InsufficientShares(uint256 have, uint256 need);
    error StakingManager_TooFewShares(uint256 got, uint256 minimum);
    error StakingManager_UnknownProvider(uint256 provider);
    error StakingManager_SameProvider(uint256 provider);
    error StakingManager_UnknownTier(uint256 tier);
    /// Historical shares are available only after the era has ended.
    error StakingManager_EraNotOver(uint256 era, uint256 current);
    /// The unbonding time must be longer than an era.
    error StakingManager_BadUnbondingTime(uint256 unbondingTime, uint256 eraLength);

    /// @notice Provider's owner only: its own stake, which counts at once.
    function stake(uint256 provider, uint256 tokens) external returns (uint256 shares);
    function permitAndStake(uint256 provider, uint256 tokens, uint256 deadline, uint8 v, bytes32 r, bytes32 s)
        external
        returns (uint256 shares);
    function delegate(uint256 provider, uint256 tokens, uint256 minShares) external returns (uint256 shares);
    /// @notice `delegate` with the caller's tokens; the shares belong to `staker`.
    function delegateFor(uint256 provider, address staker, uint256 tokens, uint256 minShares)
        external
        returns (uint256 shares);
    /// @notice `delegateFor` with shares that vest (SP-47): their holder can undelegate 10,000 SPON of them for each
    ///         unbonding time. For more, `withdraw` makes a new request that waits accordingly, at most four unbonding
    ///         times in all, and cannot be slashed. These shares leave last.
    function delegateVesting(uint256 provider, address staker, uint256 tokens) external;
    /// @notice For own stake and delegations; the tokens can be withdrawn after the unbonding time.
    function unstake(uint256 provider, uint256 shares) external returns (uint256 request);
    /// @notice Unbonds at `from`. After that `withdraw` delegates the remaining tokens to `to`, or pays them out when
    ///         they would buy fewer than `minShares`. Until then the stake counts for neither provider.
    function redelegate(uint256 from, uint256 to, uint256 shares, uint256 minShares) external returns (uint256 request);
    function withdraw(uint256 request) external returns (uint256 tokens);
    /// @notice Slashers only (constructor wiring). Burns min(tokens, slashable tokens), from active stake, thawing
    ///         stake and unclaimed rewards in proportion. If less than a millionth of a wei per share would remain, a
    ///         remainder below a tenth of a SPON is burnt too, and a pool with a larger one takes no more deposits.
    function slash(uint256 provider, uint256 tokens, bytes32 reason) external returns (uint256 slashed);
    /// @notice `slash` that pays up to half of the slashed tokens to the caller, to compensate a loss and to reward the
    ///         reporter of the fault.
    /// @return slashed wei, including the reward
    /// @return reward wei paid to the caller: at most `wanted`, and at most half of the slashed tokens
    function slashForReward(uint256 provider, uint256 tokens, bytes32 reason, uint256 wanted)
        external
        returns (uint256 slashed, uint256 reward);
    /// @notice `slash` that does not count as a slash in the profile, for hours of downtime and the like.
    function penalise(uint256 provider, uint256 tokens, bytes32 reason) external returns (uint256 slashed);
    /// @notice `slash`, or `penalise` unless `marked`, that holds the tokens until it is known whom the provider harmed.
    function seize(uint256 provider, uint256 tokens, bytes32 reason, bool marked) external returns (uint256 slashed);
    /// @notice Slashers only. Of min(tokens, seized tokens), pays `wanted` but at most half, and burns the rest.
    function releaseSeized(uint256 provider, uint256 tokens, address payee, uint256 wanted) external;
    /// @notice Slashers only: pays min(tokens, seized tokens) to a staker that lost them.
    function returnSeized(uint256 provider, uint256 tokens, address staker) external;
    /// @notice Deposits the caller's tokens as unclaimed rewards, which are slashed with the provider's stake.
    /// @return shares that the caller can redeem at any time
    /// @return nonce of these shares; a total loss increments it
    function depositUnclaimed(uint256 provider, uint256 tokens) external returns (uint256 shares, uint256 nonce);
    function redeemUnclaimed(uint256 provider, uint256 shares, address to) external returns (uint256 tokens);
    /// @notice Distributes tokens evenly over an era's length to all shares, so that a short delegation earns little;
    ///         anyone may call. While there are no shares, the reward waits and is added to the owner's next stake.
    function addReward(uint256 provider, uint256 tokens) external;
    /// @notice Updates the provider's counted stake, which delegations join one era later; anyone may call.
    function sync(uint256 provider) external;
    function setTierStake(uint256 tier, uint256 tokens) external;

    /// @return own value of the owner's shares
    /// @return counted all stake that counts in this era, including the owner's
    function stakeOf(uint256 provider) external view returns (uint256 own, uint256 counted);
    function sharesOf(uint256 provider, address staker) external view returns (uint256);
    /// @notice Shares, own and delegated, that `staker` held at the end of a past era; 0 when a total loss had voided
    ///         them.
    function sharesAt(uint256 provider, address staker, uint256 era) external view returns (uint256);
    /// @notice All shares of the pool at the end of a past era.
    function totalSharesAt(uint256 provider, uint256 era) external view returns (uint256);
    /// @notice Shares that were held from the start to the end of a past era, DEAD_SHARES included, and their nonce.
    function sharesThroughout(uint256 provider, uint256 era) external view returns (uint256 shares, uint256 nonce);
    /// @notice A staker's checkpoints, the oldest at position 0; all fields are 0 after the last one.
    function checkpointOf(uint256 provider, address staker, uint32 position)
        external
        view
        returns (ShareCheckpoint memory);
    function unclaimedOf(uint256 provider) external view returns (uint112 tokens, uint112 shares, uint32 nonce);
    /// @return wei of active stake, thawing stake and unclaimed rewards
    function slashableOf(uint256 provider) external view returns (uint256);
    /// @return wei that were seized and not released yet
    function seizedOf(uint256 provider) external view returns (uint256);
    function tokensFor(uint256 provider, uint256 shares) external view returns (uint256);
    /// @notice `tokensFor` without the rewards that were added after an era; 0 after a total loss since.
    function tokensAt(uint256 provider, uint256 shares, uint256 era) external view returns (uint256);
    /// @return wei that all unbonding requests of the staker are worth
    function unbondingOf(uint256 provider, address staker) external view returns (uint256);
    function historyOf(uint256 request) external view returns (RequestHistory memory);
    /// @return bits by which merges and total losses have shifted the shares of the thawing pool
    function thawingScaleOf(uint256 provider) external view returns (uint256);
    /// @return tokens active tokens, including this era's delegations
    /// @return shares number of active shares
    /// @return thawing unbonding tokens, which are still slashable
    /// @return thawingShares number of unbonding shares
    function poolOf(uint256 provider)
        external
        view
        returns (uint256 tokens, uint256 shares, uint256 thawing, uint256 thawingShares);
    /// @return staker zero when the request does not exist
    /// @return provider whose slashes still affect the request
    /// @return target provider of a redelegation, or 0
    /// @return tokens amount that it is worth now
    /// @return until unix seconds
    function requestOf(uint256 request)
        external
        view
        returns (address staker, uint256 provider, uint256 target, uint256 tokens, uint256 until);
    /// @return tokens of rewards that were not distributed yet
    function upcomingRewardOf(uint256 provider) external view returns (uint256 tokens);
    /// @return wei that the owner must stake before a bar is lifted
    function owedOf(uint256 provider) external view returns (uint256);
    /// @return marks number of slashes that still count: each slash adds one, and one expires every 30 eras. The
    ///         registry's profile is updated with the next change or `sync`.
    function marksOf(uint256 provider) external view returns (uint256 marks);
    /// @notice Minimum stake of a tier (1–7).
    function tierStake(uint256 tier) external view returns (uint256);
    function unbondingTime() external view returns (uint256);
    /// @notice Shares of an empty pool's first deposit that belong to nobody.
    // forge-lint: disable-next-line(mixed-case-function)
    function DEAD_SHARES() external view returns (uint256);
}
