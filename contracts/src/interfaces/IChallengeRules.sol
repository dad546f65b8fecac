// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

/// @title  ChallengeRules: the version of the rules in each era, providers' speeds, and requests for challenges
///         (SP-41, SB-3)
/// @notice Slark nodes and providers plan each slot from its events. It holds nothing and has no rights in other
///         contracts, so it can be added to any market with challenges.
///
///         From version 3 on, a provider that has registered a speed is judged against it. The others keep the earlier
///         tasks and puzzles until governance requires a speed.
interface IChallengeRules {
    /// Replaces a version that was to begin after `era`, the present one. The constructor's has `fromEra` 0: it counts
    /// once more than two thirds of the operators' weight have called `SlarkRegistry.keepAlive`, as older nodes never do.
    event RulesScheduled(uint256 indexed fromEra, uint256 version, uint256 era);
    /// Replaces an earlier one whose era has not begun; 0 for never.
    event SpeedRequired(uint256 indexed fromEra);
    /// A speed counts from the next slot on, its removal (0) from the era after `era` on.
    event SpeedRegistered(uint256 indexed provider, uint256 era, uint256 speed);
    event ChallengeRequested(uint256 indexed provider, uint256 indexed operator);

    /// The era has begun.
    error ChallengeRules_PastEra(uint256 era, uint256 current);
    error ChallengeRules_OlderVersion(uint256 version, uint256 present);
    error ChallengeRules_AlreadyRequired(uint256 fromEra);
    error ChallengeRules_NotProvider(uint256 provider, address caller);
    error ChallengeRules_BadSpeed(uint256 speed, uint256 least, uint256 most);
    error ChallengeRules_NotMember(uint256 operator);
    error ChallengeRules_TooManyRequests(uint256 operator, uint256 limit);
    error ChallengeRules_BadSignature();

    /// @notice Governance only. Slark nodes that do not know the version stop their work in that era. Scheduling the
    ///         present version cancels a change.
    function schedule(uint32 version, uint32 fromEra) external;
    /// @notice Governance only: from this era on, providers without a speed count as not ready. 0 cancels it.
    function requireSpeed(uint32 fromEra) external;
    /// @notice The provider's owner or hot key only.
    /// @param speed tasks of the puzzle that each core does in a second, from 1,500 to 1,000,000; 0 for none
    function registerSpeed(uint256 provider, uint32 speed) external;
    /// @notice Brings a provider's next challenge forward; anyone may call. A member of this era's set has four
    ///         requests in each era.
    /// @param signature of `requestDigest` by the operator's key
    function requestChallenge(uint256 operator, uint256 provider, bytes calldata signature) external;

    /// @return present in this era; 0 while the rules are those that `ChallengeManager` announced
    /// @return next the one that was scheduled last
    /// @return fromEra in which that begins to count
    function version() external view returns (uint256 present, uint256 next, uint256 fromEra);
    /// @return era 0 for never
    function speedRequiredFrom() external view returns (uint32 era);
    function speedOf(uint256 provider) external view returns (uint32 speed);
    /// @notice What the operator signs for its next request in this era. EIP-712, domain "Ionosphere ChallengeRules"
    ///         "1": ChallengeRequest(uint256 operator,uint256 provider,uint256 era,uint256 number).
    function requestDigest(uint256 operator, uint256 provider) external view returns (bytes32);
}
