// Made from contracts/src/interfaces by `make bindings`; do not edit.

//! Stakes of providers and operators, and the foundation's delegations.
alloy::sol! {
    #![sol(all_derives)]
    #[derive(serde::Serialize, serde::Deserialize)]
    struct RequestHistory {
        address staker;
        uint256 provider;
        uint256 era;
        uint256 endedBefore;
        uint256 shares;
        uint256 scale;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct ShareCheckpoint {
        uint256 era;
        uint256 nonce;
        uint256 shares;
        uint256 unstaked;
    }
    #[sol(rpc)]
    interface IFoundationDelegation {
        error FoundationDelegation_BadParameters();
        error FoundationDelegation_Committed(uint256 provider, uint256 utilisation, uint256 threshold, uint256 committedUntil);
        error FoundationDelegation_HeldByFormer(uint256 provider, address account);
        error FoundationDelegation_NotFoundation(address caller);
        event FoundationDelegated(uint256 indexed provider, uint256 tokens, uint256 shares, uint256 committedUntil);
        event FoundationReclaimed(uint256 indexed provider, uint256 indexed request, uint256 shares, uint256 utilisation);
        event FoundationRepaid(uint256 indexed request, uint256 tokens);
        function committedUntil(uint256 provider) external view returns (uint256);
        function delegate(uint256 provider, uint256 tokens, uint256 minShares) external returns (uint256 shares);
        function forwardRewards() external returns (uint256 tokens);
        function foundation() external view returns (address);
        function reclaim(uint256 provider, uint256 shares) external returns (uint256 request);
        function term() external view returns (uint256);
        function threshold() external view returns (uint256);
        function utilisationOf(uint256 provider) external view returns (uint256);
        function withdraw(uint256 request) external returns (uint256 tokens);
    }
    #[sol(rpc)]
    interface IStakeRegistry {
        function ownerOf(uint256 id) external view returns (address);
        function profile(uint256 id) external view returns (uint256);
        function setStake(uint256 id, uint256 stake, bool sufficient, bool toppedUp, uint256 slashes) external;
    }
    #[sol(rpc)]
    interface IStakingManager {
        error StakingManager_BadUnbondingTime(uint256 unbondingTime, uint256 eraLength);
        error StakingManager_EraNotOver(uint256 era, uint256 current);
        error StakingManager_InsufficientShares(uint256 have, uint256 need);
        error StakingManager_NotOwner(uint256 provider, address caller);
        error StakingManager_NotSlasher(address caller);
        error StakingManager_SameProvider(uint256 provider);
        error StakingManager_StillUnbonding(uint256 request, uint256 until);
        error StakingManager_TooFewShares(uint256 got, uint256 minimum);
        error StakingManager_UnknownProvider(uint256 provider);
        error StakingManager_UnknownRequest(uint256 request);
        error StakingManager_UnknownTier(uint256 tier);
        error StakingManager_ZeroAmount();
        event Delegated(uint256 indexed provider, address indexed delegator, uint256 tokens, uint256 shares, uint256 fromEra);
        event Redelegated(uint256 indexed from, uint256 indexed to, address indexed staker, uint256 tokens, uint256 until);
        event RewardAdded(uint256 indexed provider, uint256 tokens);
        event SeizedReleased(uint256 indexed provider, address indexed payee, uint256 paid, uint256 burnt);
        event StakeSlashed(uint256 indexed provider, uint256 tokens, address indexed by, bytes32 reason);
        event StakeWithdrawn(uint256 indexed provider, address indexed staker, uint256 indexed request, uint256 tokens);
        event Staked(uint256 indexed provider, address indexed staker, uint256 tokens, uint256 shares);
        event TierStakeSet(uint256 indexed tier, uint256 tokens);
        event UnbondingStarted(uint256 indexed provider, address indexed staker, uint256 indexed request, uint256 tokens, uint256 until);
        function DEAD_SHARES() external view returns (uint256);
        function addReward(uint256 provider, uint256 tokens) external;
        function checkpointOf(uint256 provider, address staker, uint32 position) external view returns (ShareCheckpoint memory);
        function delegate(uint256 provider, uint256 tokens, uint256 minShares) external returns (uint256 shares);
        function delegateFor(uint256 provider, address staker, uint256 tokens, uint256 minShares) external returns (uint256 shares);
        function delegateVesting(uint256 provider, address staker, uint256 tokens) external;
        function depositUnclaimed(uint256 provider, uint256 tokens) external returns (uint256 shares, uint256 nonce);
        function historyOf(uint256 request) external view returns (RequestHistory memory);
        function marksOf(uint256 provider) external view returns (uint256 marks);
        function owedOf(uint256 provider) external view returns (uint256);
        function penalise(uint256 provider, uint256 tokens, bytes32 reason) external returns (uint256 slashed);
        function permitAndStake(uint256 provider, uint256 tokens, uint256 deadline, uint8 v, bytes32 r, bytes32 s) external returns (uint256 shares);
        function poolOf(uint256 provider) external view returns (uint256 tokens, uint256 shares, uint256 thawing, uint256 thawingShares);
        function redeemUnclaimed(uint256 provider, uint256 shares, address to) external returns (uint256 tokens);
        function redelegate(uint256 from, uint256 to, uint256 shares, uint256 minShares) external returns (uint256 request);
        function releaseSeized(uint256 provider, uint256 tokens, address payee, uint256 wanted) external;
        function requestOf(uint256 request) external view returns (address staker, uint256 provider, uint256 target, uint256 tokens, uint256 until);
        function returnSeized(uint256 provider, uint256 tokens, address staker) external;
        function seize(uint256 provider, uint256 tokens, bytes32 reason, bool marked) external returns (uint256 slashed);
        function seizedOf(uint256 provider) external view returns (uint256);
        function setTierStake(uint256 tier, uint256 tokens) external;
        function sharesAt(uint256 provider, address staker, uint256 era) external view returns (uint256);
        function sharesOf(uint256 provider, address staker) external view returns (uint256);
        function sharesThroughout(uint256 provider, uint256 era) external view returns (uint256 shares, uint256 nonce);
        function slash(uint256 provider, uint256 tokens, bytes32 reason) external returns (uint256 slashed);
        function slashForReward(uint256 provider, uint256 tokens, bytes32 reason, uint256 wanted) external returns (uint256 slashed, uint256 reward);
        function slashableOf(uint256 provider) external view returns (uint256);
        function stake(uint256 provider, uint256 tokens) external returns (uint256 shares);
        function stakeOf(uint256 provider) external view returns (uint256 own, uint256 counted);
        function sync(uint256 provider) external;
        function thawingScaleOf(uint256 provider) external view returns (uint256);
        function tierStake(uint256 tier) external view returns (uint256);
        function tokensAt(uint256 provider, uint256 shares, uint256 era) external view returns (uint256);
        function tokensFor(uint256 provider, uint256 shares) external view returns (uint256);
        function totalSharesAt(uint256 provider, uint256 era) external view returns (uint256);
        function unbondingOf(uint256 provider, address staker) external view returns (uint256);
        function unbondingTime() external view returns (uint256);
        function unclaimedOf(uint256 provider) external view returns (uint112 tokens, uint112 shares, uint32 nonce);
        function unstake(uint256 provider, uint256 shares) external returns (uint256 request);
        function upcomingRewardOf(uint256 provider) external view returns (uint256 tokens);
        function withdraw(uint256 request) external returns (uint256 tokens);
    }
}
