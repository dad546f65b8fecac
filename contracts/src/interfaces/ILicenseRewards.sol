// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

/// @title  LicenseRewards: earnings of the owners of Slark licenses (SP-47, SP-48)
/// @notice A fifth is paid out. The rest is delegated in the owner's name to the provider that it chose, and waits until
///         it has chosen one. Large undelegations vest (`IStakingManager.delegateVesting`). Amounts in wei of SPON.
interface ILicenseRewards {
    event ProviderChosen(address indexed owner, uint256 provider);
    event LicenseRewardsClaimed(address indexed owner, uint256 paid, uint256 provider, uint256 delegated);

    error LicenseRewards_NotEraManager(address caller);

    /// @notice EraManager only, after it transferred the tokens.
    function credit(address owner, uint256 tokens) external;
    /// @notice Chooses the provider to which the caller's earnings are delegated. Keepers claim for those who chose.
    function choose(uint256 provider) external;
    /// @notice Anyone may call.
    function claim(address owner) external;

    function earningsOf(address owner) external view returns (uint112 liquid, uint112 toDelegate, uint32 provider);
}
