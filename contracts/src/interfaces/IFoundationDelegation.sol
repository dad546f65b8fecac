// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

/// @title  FoundationDelegation: the foundation's delegations to new providers, and when it may reclaim them (SP-4)
/// @notice Amounts in SPON wei, times in seconds. For StakingManager this contract is an ordinary delegator: its
///         delegations count from the next era on, earn rewards and can be slashed. In addition it binds the
///         foundation: a delegation stays until the provider has leased the threshold of its capacity, or until the
///         term has ended. A loss of 5% of the delegation ends the term. Reclaimed stake has to unbond and remains
///         slashable until then. A foundation that governance replaces keeps its stake: it alone reclaims it, and is
///         paid for it.
interface IFoundationDelegation {
    event FoundationDelegated(uint256 indexed provider, uint256 tokens, uint256 shares, uint256 committedUntil);
    event FoundationReclaimed(uint256 indexed provider, uint256 indexed request, uint256 shares, uint256 utilisation);
    event FoundationRepaid(uint256 indexed request, uint256 tokens);

    error FoundationDelegation_BadParameters();
    error FoundationDelegation_NotFoundation(address caller);
    error FoundationDelegation_HeldByFormer(uint256 provider, address account);
    /// The provider has not leased enough of its capacity, and the term has not ended.
    error FoundationDelegation_Committed(
        uint256 provider, uint256 utilisation, uint256 threshold, uint256 committedUntil
    );

    /// @notice Foundation only, after an approval for `tokens`. Restarts the term of all its stake at the provider.
    function delegate(uint256 provider, uint256 tokens, uint256 minShares) external returns (uint256 shares);
    /// @notice Foundation only: unbonds `shares` of a provider that reached the threshold or whose term has ended.
    /// @return request id of the unbonding request in StakingManager, for `withdraw`
    function reclaim(uint256 provider, uint256 shares) external returns (uint256 request);
    /// @notice Pays unbonded stake to the foundation; anyone may call.
    function withdraw(uint256 request) external returns (uint256 tokens);
    /// @notice Pays the rewards that were claimed for this contract to the foundation; anyone may call.
    function forwardRewards() external returns (uint256 tokens);

    /// @notice Leased part of the capacity in bp, of units or of GPUs, whichever is higher; 0 for an unknown provider.
    function utilisationOf(uint256 provider) external view returns (uint256);
    /// @return unix seconds; at most now after a loss of 5%; 0 when the foundation never delegated to the provider
    function committedUntil(uint256 provider) external view returns (uint256);
    function foundation() external view returns (address);
    /// @notice Utilisation in bp at which the foundation may reclaim.
    function threshold() external view returns (uint256);
    /// @notice Seconds after a delegation until the foundation may reclaim at any utilisation.
    function term() external view returns (uint256);
}
