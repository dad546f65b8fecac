// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

/// What keepers do with a staker's rewards.
enum AutoClaim {
    Off,
    Pay,
    Restake // every claim, by whomever, delegates them to the same provider
}

/// @title  StakeRewards: shares a provider's rewards among its owner and its delegators (SP-4, SP-37)
/// @notice The owner takes a commission. The rest goes to the shares that were held from the start to the end of the
///         era; without any, to the owner. Rewards can be slashed until they are claimed. Amounts in wei of SPON.
interface IStakeRewards {
    /// @param tokens for the `shares`, without the commission
    event RewardsShared(
        uint256 indexed provider,
        uint256 indexed era,
        address owner,
        uint256 commission,
        uint256 tokens,
        uint256 shares,
        uint256 nonce
    );
    event RewardsClaimed(uint256 indexed provider, address indexed staker, uint256 tokens, bool restaked);
    event CommissionSet(uint256 indexed provider, uint256 fromEra, uint256 bp);
    event AutoClaimSet(uint256 indexed provider, address indexed staker, AutoClaim mode);

    error StakeRewards_NotEraManager(address caller);
    error StakeRewards_NotOwner(uint256 provider, address caller);
    error StakeRewards_BadCommission(uint256 bp);

    /// @notice EraManager only, after it transferred the tokens; eras in ascending order.
    function share(uint256 provider, uint256 era, uint256 tokens) external;
    /// @notice Pays a staker its rewards of all eras; anyone may call. One call covers 64 eras in which the staker's
    ///         shares changed, and any number of others.
    function claim(uint256 provider, address staker) external returns (uint256 tokens);
    /// @notice Provider's owner only. Counts after the unbonding time, so that delegators can move before.
    function setCommission(uint256 provider, uint256 bp) external;
    function setAutoClaim(uint256 provider, AutoClaim mode) external;

    /// @return tokens that `claim` would pay
    /// @return more whether another call would cover further eras
    function claimable(uint256 provider, address staker) external view returns (uint256 tokens, bool more);
    /// @return bp 1,000 unless the owner has set another
    function commissionAt(uint256 provider, uint256 era) external view returns (uint256 bp);
    /// @notice The commissions that begin after `era`, the latest first.
    function commissionsAfter(uint256 provider, uint256 era)
        external
        view
        returns (uint256[] memory fromEras, uint256[] memory bps);
    function autoClaimOf(uint256 provider, address staker) external view returns (AutoClaim);
}
