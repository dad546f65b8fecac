// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

/// @notice Seconds of a lease in which its provider's misconduct is proven.
struct Harm {
    uint64 lease;
    uint32 secs;
}

/// @title  Penalties: slashes for downtime and misconduct, and what becomes of the tokens (SP-47, SP-50, SP-51)
/// @notice A slash seizes stake, and files the claims to it. `release` pays them when the Arbiter's delay is over.
///         Harmed tenants get the price of the proven seconds, in SPON at that day's prices, and never more than their
///         lease has paid. Then the reporter gets its capped share. Both together get at most half, and at most what the
///         owner's own stake lost. The rest is burnt. Acts through the Arbiter, as a judge.
interface IPenalties {
    /// @notice Cannot be changed after deployment.
    struct Wiring {
        address clock;
        address token;
        address arbiter;
        address staking;
        address leases;
        address escrow;
        address paymentTokens;
        address rules;
        address eras; // EraManager
    }

    /// `share` is 0, since the reporter is paid with the release.
    event Punished(uint256 indexed provider, uint256 slashed, address reporter, uint256 share, string evidence);
    event ClaimsFiled(uint256 indexed seizure, address reporter, Harm[] harms);
    event Compensated(uint256 indexed lease, address indexed tenant, uint256 secs, uint256 tokens);
    event ReporterPaid(uint256 indexed seizure, address indexed reporter, uint256 tokens);

    error Penalties_NotEraManager(address caller);
    error Penalties_BadShare(uint256 bp);
    error Penalties_TooManyHarms(uint256 harms, uint256 limit);
    /// These are not the claims that were filed.
    error Penalties_OtherClaims(uint256 seizure);

    /// @notice Governance only: slashes `bp` of a provider's stake and unclaimed rewards for misconduct, or what the
    ///         slash limit allows.
    /// @param reporter zero for none
    /// @param harms at most 50; leases of other providers are ignored
    function punish(uint256 provider, uint256 bp, address reporter, Harm[] calldata harms, string calldata evidence)
        external;
    /// @notice EraManager only. Files the harms with the tokens that ChallengeManager `seized`. Takes a penalty for
    ///         downtime, which does not count as a slash in the profile, unless this contract is no judge. The Slark
    ///         operators are the reporters of both.
    /// @return taken wei of the penalty
    /// @return share 0, since the reporters are paid with the release
    function settleEra(uint256 provider, uint256 penalty, uint256 seized, Harm[] calldata harms)
        external
        returns (uint256 taken, uint256 share);
    /// @notice Pays the claims to a seizure and burns the rest; anyone may call. One without claims is burnt after
    ///         twice the delay, with no reporter and no harms as arguments.
    /// @param reporter as in `ClaimsFiled`
    /// @param harms as there
    function release(uint256 seizure, address reporter, Harm[] calldata harms) external;

    /// @return seconds of a lease for which its tenant was compensated
    function compensated(uint256 lease) external view returns (uint256);
    /// @return hash of reporter and harms; 0 when none were filed
    function claimsOf(uint256 seizure) external view returns (bytes32);
}
