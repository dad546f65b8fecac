// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IOperatorSets} from "./IOperatorSets.sol";

/// @title  SlarkRegistry: operators of Slark nodes, the licenses they use, and their secrets (SP-43, SP-46, SP-48)
/// @notice The owner of a license offers it to an operator, which accepts or rejects it; both can end the use. An
///         operator's weight is the sum over its licenses of 10, 12, 14, 16, 18 or 20 for the tiers 1 to 6. As in every
///         IOperatorSets, changes take effect in the next era. An operator that loses its last license leaves the set.
///
///         Each operator commits to secrets before it knows whom it will challenge: it publishes the tip of a hash chain,
///         tip = keccak256(keccak256(…(x))). From the next era on, each slot reveals two more preimages: step 0 makes the
///         slot's puzzles unpredictable, step 1 the questions about their solutions. Preimage n of the chain (the first one
///         is n = 1) belongs to slot `first + (n − 1) / 2`, where `first` is the first slot of the era in which the chain
///         begins. A slot belongs to the era in which it starts.
interface ISlarkRegistry is IOperatorSets {
    /// @notice Cannot be changed after deployment.
    struct Wiring {
        address clock; // EraClock, whose eras have a multiple of 24 seconds
        address licenses; // SlarkLicense
        uint32 responseEras; // number of eras after its own in which a set's quorum is accepted
        uint32 capacity; // maximum number of members in a set
    }

    /// Replaces an earlier offer of the license.
    event LicenseOffered(uint256 indexed license, uint256 indexed operator, address indexed owner);
    event LicenseAccepted(uint256 indexed license, uint256 indexed operator, uint256 tier);
    event LicenseRejected(uint256 indexed license, uint256 indexed operator);
    event LicenseReleased(uint256 indexed license, uint256 indexed operator, address indexed by);
    /// Number of licenses that an operator uses from an era on, by tier: six fields of 32 bits, tier 1 lowest.
    event LicensesChanged(uint256 indexed operator, uint256 fromEra, uint256 counts);
    /// A license that the operator used was banned: quorums of this era and of earlier ones must exclude it.
    event OperatorExcluded(uint256 indexed operator, uint256 era);
    event OperatorSeen(uint256 indexed operator, uint256 era);
    event TierConsent(uint256 indexed license, uint256 tier);
    event TierChanged(uint256 indexed license, uint256 tier);
    event PlacesChanged(uint256 indexed tier, uint256 places);
    event AnchorSet(uint256 indexed operator, uint256 fromEra, bytes32 tip);

    error SlarkRegistry_NotLicenseOwner(uint256 license, address caller);
    error SlarkRegistry_NotOffered(uint256 license);
    error SlarkRegistry_InUse(uint256 license, uint256 operator);
    error SlarkRegistry_NotInUse(uint256 license);
    error SlarkRegistry_Banned(uint256 license);
    error SlarkRegistry_BadTier(uint256 tier);
    error SlarkRegistry_NoConsent(uint256 license, uint256 tier);
    error SlarkRegistry_NoPlace(uint256 tier, uint256 places);
    error SlarkRegistry_ZeroTip();
    error SlarkRegistry_NotLicenses(address caller);
    error SlarkRegistry_SetTooSmall(uint256 size, uint256 weight, uint256 minSize, uint256 minWeight);
    error SlarkRegistry_Unsorted();
    error SlarkRegistry_StillAlive(uint256 operator, uint256 seenIn);
    error SlarkRegistry_MajoritySilent(uint256 alive, uint256 total);

    /// @notice Owner of the license only: offers its use. An offer to an operator of the same owner is accepted at once.
    ///         An offer does not count while the license has another owner.
    function offer(uint256 license, uint256 operator) external;
    /// @notice Owner of the operators only.
    function accept(uint256[] calldata licenses) external;
    /// @notice Ends an offer: the operator's owner or the license's owner.
    function reject(uint256 license) external;
    /// @notice Ends the use of a license: its owner, the operator's owner, or anyone when the license was banned or has
    ///         another owner than when it was offered. SlarkLicense calls it in both cases.
    function release(uint256 license) external;
    /// @notice SlarkLicense only, for a ban: excludes the last operator for which the license has counted.
    function excludeUsers(uint256 license) external;
    /// @notice Proves that the operator's node was there in an era after its last proof; anyone may call.
    /// @param signature of `keepAliveDigest` by the operator's key
    function keepAlive(uint256 operator, uint256 era, bytes calldata signature) external;
    /// @notice Removes a member that has neither entered nor called `keepAlive` in the last 14 eras; anyone may call.
    ///         An era has as many lapses as evictions at most. The operator can enter again.
    /// @param alive members that have done so, ascending, with more than half of the weight
    function lapse(uint256 operator, uint256[] calldata alive) external;
    /// @notice Owner of the operator only: the tip of its next hash chain. It replaces the present one in the next era.
    ///         Until then it can be replaced itself.
    function setAnchor(uint256 operator, bytes32 tip) external;

    /// @notice Owner of the license only: agrees to promotions up to this tier. A lower one does not end a promotion.
    function consentTo(uint256 license, uint256 tier) external;
    /// @notice Governance, or a contract that it appoints. A promotion above the tier with which the license was sold
    ///         needs the owner's consent and a free place.
    function setTier(uint256 license, uint256 tier) external;
    /// @notice Governance only: number of licenses that can be promoted into a tier. Licenses that were sold with it need
    ///         no place.
    function setPlaces(uint256 tier, uint256 places) external;

    function ownerOf(uint256 operator) external view returns (address);
    /// @return counts number of licenses that the operator uses, in the next era, as in `LicensesChanged`
    function licensesOf(uint256 operator) external view returns (uint256 counts);
    /// @return the operator that uses the license, or 0
    function operatorUsing(uint256 license) external view returns (uint256);
    /// @return the operator that it is offered to, or 0
    function offeredTo(uint256 license) external view returns (uint256);
    function tierOf(uint256 license) external view returns (uint256);
    /// @return places number of places for promotions
    /// @return taken number of licenses that were promoted into this tier, in use or not
    function placesOf(uint256 tier) external view returns (uint256 places, uint256 taken);
    /// @notice For eras since the present chain began, and for the next: earlier chains are in the events only.
    /// @return tip of the chain whose secrets count in this era; zero when there is none
    /// @return fromEra the first era of the chain
    function anchorAt(uint256 operator, uint256 era) external view returns (bytes32 tip, uint256 fromEra);
    /// @notice Whether the operator has committed to this secret. False from the 50,000th slot after the chain's
    ///         first one on.
    /// @param slot unix time ÷ (era length ÷ 24)
    /// @param step 0 or 1
    function isSecret(uint256 operator, uint256 slot, uint256 step, bytes32 secret) external view returns (bool);
    /// @notice EIP-712: KeepAlive(uint256 operator,uint256 era).
    function keepAliveDigest(uint256 operator, uint256 era) external view returns (bytes32);
    /// @notice A set with fewer members or less weight has no quorum.
    function smallestSet() external view returns (uint256 size, uint256 weight);
    function wiring() external view returns (Wiring memory);
}
