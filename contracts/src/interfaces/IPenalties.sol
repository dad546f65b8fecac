// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

/// @notice Seconds of a lease in which its provider's misconduct is proven.
struct Harm {
    uint64 lease;
    uint32 secs;
}

/// @title  Penalties: slashes for downtime and misconduct, and what becomes of the tokens (SP-47, SP-50, SP-51)
/// @notice Harmed tenants get the price of the proven seconds, in SPON at today's prices, and never more than their
///         lease was billed. Then the reporter gets its capped share. Both together get at most half, and the rest
///         is burnt. Acts through the Arbiter, as a judge.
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

    event Punished(uint256 indexed provider, uint256 slashed, address reporter, uint256 share, string evidence);
    event Compensated(uint256 indexed lease, address indexed tenant, uint256 secs, uint256 tokens);

    error Penalties_NotEraManager(address caller);
    error Penalties_BadShare(uint256 bp);

    /// @notice Governance only: slashes `bp` of a provider's stake and unclaimed rewards for misconduct.
    /// @param reporter zero for none
    /// @param harms leases of other providers are ignored
    function punish(uint256 provider, uint256 bp, address reporter, Harm[] calldata harms, string calldata evidence)
        external;
    /// @notice EraManager only. Takes a penalty for downtime, which does not count as a slash in the profile, and
    ///         releases it with the tokens that ChallengeManager `seized`. Does nothing while this contract is no judge.
    /// @return taken wei of the penalty
    /// @return share wei that were paid to the caller for the Slark operators
    function settleEra(uint256 provider, uint256 penalty, uint256 seized, Harm[] calldata harms)
        external
        returns (uint256 taken, uint256 share);

    /// @return seconds of a lease for which its tenant was compensated
    function compensated(uint256 lease) external view returns (uint256);
}
