// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Profile, Resources} from "../lib/Types.sol";
import {IStakeRegistry} from "./IStakeRegistry.sol";

/// @notice A provider's own description (SP-2). Capacity is the part that it offers on the market.
struct ProviderRecord {
    address hotKey; // bids, confirms and settles; cannot move money or stake
    uint16 region;
    uint24 attributes;
    uint48 tokens; // mask of accepted payment tokens
    bool offersOwn; // offers its own machines
    bool offersFizz; // gateway of light nodes
    Resources capacity;
    bytes32 pin; // SHA-256 of the lease API's SubjectPublicKeyInfo
    string endpoint; // host:port of the lease API, at most 128 bytes
}

/// @title  ProviderRegistry: registration, records and profile words of providers (SP-1, SP-2, SP-9)
/// @notice Each provider has one profile word, so that a bid reads one slot; this contract and its peers (constructor
///         wiring) update it. It also has an immutable ProviderAccount clone, its default payee address.
interface IProviderRegistry is IStakeRegistry {
    event ProviderProposed(uint256 indexed proposal, address indexed owner, ProviderRecord record);
    event ProposalRejected(uint256 indexed proposal);
    event ProviderRegistered(
        uint256 indexed provider, address indexed owner, address indexed account, uint256 proposal
    );
    event RecordChanged(uint256 indexed provider, ProviderRecord record);
    event PinRotated(uint256 indexed provider, bytes32 current, bytes32 next);
    event DrainingSet(uint256 indexed provider, bool draining);
    /// From now on only this owner's providers may use the hot key.
    event HotKeyAdmitted(address indexed hotKey, address indexed owner);
    event AutoApprovalSet(bool on);
    /// Emitted for every change of a profile word.
    event ProfileChanged(uint256 indexed provider, Profile profile);
    event ProviderSuspended(uint256 indexed provider, bool suspended);
    event ProviderVerified(uint256 indexed provider, uint256 marks);
    event ProviderBarred(uint256 indexed provider, uint256 indexed lease);
    event ProviderBarredUntil(uint256 indexed provider, uint256 until);
    event VersionAnnounced(uint256 indexed provider, uint32 version);

    error ProviderRegistry_NotOwner(uint256 provider, address caller);
    error ProviderRegistry_NotHotKey(uint256 provider, address caller);
    /// The key belongs to another provider or is reserved for another owner.
    error ProviderRegistry_HotKeyTaken(address hotKey);
    error ProviderRegistry_UnknownProvider(uint256 provider);
    error ProviderRegistry_UnknownProposal(uint256 proposal);
    error ProviderRegistry_NotPeer(address caller);
    error ProviderRegistry_BadRecord(string what);

    /// @notice The caller becomes the owner. With auto-approval the provider is registered at once.
    /// @return proposal id, starting at 1
    /// @return provider id, or 0 while the proposal is pending
    function propose(ProviderRecord calldata record) external returns (uint256 proposal, uint256 provider);
    function approve(uint256 proposal) external returns (uint256 provider);
    function reject(uint256 proposal) external;
    function setAutoApproval(bool on) external;
    /// @notice Governance only: 1 (best) to 7 (SP-6). If the stake is below the tier's requirement, now or later, the
    ///         provider is moved to the best tier that its stake is enough for.
    function setTrustTier(uint256 provider, uint256 tier) external;
    /// @notice Owner only: to a worse tier, that is a higher number.
    function lowerTrustTier(uint256 provider, uint256 tier) external;

    /// @notice Governance or the arbiter: a suspended provider cannot bid.
    function setSuspended(uint256 provider, bool suspended) external;
    /// @notice Governance or the arbiter: sets the ten attribute bits for measured properties, which owners cannot set.
    function setVerified(uint256 provider, uint256 marks) external;
    /// @notice Governance or the arbiter: bars the provider, and no top-up lifts that before `until` (unix seconds). A
    ///         time that has passed lifts the bar.
    function barUntil(uint256 provider, uint256 until) external;

    /// @notice Owner only. Capacity may not fall below the leased amount; the hot key may change. More capacity has to
    ///         be verified again.
    function setRecord(uint256 provider, ProviderRecord calldata record) external;
    /// @notice Owner or hot key. Old and new pin are valid until the next rotation, so that no connection breaks.
    function rotatePin(uint256 provider, bytes32 next) external;
    /// @notice Hot key only: reserves the key for providers of `owner`; zero lifts that. A provider of another owner
    ///         that uses the key keeps its leases but cannot act until its owner sets another key. So nobody can block
    ///         a new provider, or the replacement of a stolen key, by registering the key first.
    function admit(address owner) external;
    /// @notice Owner or hot key: the version of the provider's software (SP-50).
    function announceVersion(uint256 provider, uint32 version) external;
    /// @notice Owner or hot key: while draining, the provider gets no new leases and keeps its present ones.
    function setDraining(uint256 provider, bool draining) external;

    /// @notice LeaseBook only: moves units between free and leased capacity. Never reverts for lack of capacity: a
    ///         provider that won more than it can host is overbooked and is penalised for what it does not confirm.
    /// @param units whole ones in the low 128 bits; above them the sixtieths of the last one that are not needed
    function take(uint256 provider, uint256 units, uint256 gpus) external;
    function give(uint256 provider, uint256 units, uint256 gpus) external;
    /// @notice LeaseBook only: bars the provider from bidding until its stake is topped up.
    function bar(uint256 provider, uint256 lease) external;
    /// @notice Ratings only.
    /// @param rating average × 100 + 1
    function setRating(uint256 provider, uint256 rating) external;

    function profileOf(address hotKey) external view returns (Profile);
    function record(uint256 provider) external view returns (ProviderRecord memory);
    function nextPin(uint256 provider) external view returns (bytes32);
    /// @return owner the only one whose providers may use the hot key; zero when anyone's may
    function admitted(address hotKey) external view returns (address owner);
    /// @return unix seconds at which its capacity last grew; 0 if it never did
    function grownAt(uint256 provider) external view returns (uint256);
    function barredUntil(uint256 provider) external view returns (uint256);
    /// @return 0 when none was announced
    function versionOf(uint256 provider) external view returns (uint32);
    /// @return unix seconds at which the key last ceased to be the provider's hot key; 0 if it never did
    function keyReplacedAt(uint256 provider, address key) external view returns (uint256);
    function hotKeyOf(uint256 provider) external view returns (address);
    /// @notice Deterministic: the same before and after registration.
    function accountOf(uint256 provider) external view returns (address);
    /// @return block of the provider's proposal; no earlier block has an event about it
    function firstBlockOf(uint256 provider) external view returns (uint256);
    function providerCount() external view returns (uint256);
    function autoApproval() external view returns (bool);
}

/// @title  ProviderAccount: a provider's contract on chain, which stores its owner (SP-1)
/// @notice Immutable clone. Receives earnings until a payout address is set. Only its owner can take tokens out.
interface IProviderAccount {
    event OwnershipOffered(address indexed from, address indexed to);
    event OwnershipTransferred(address indexed from, address indexed to);
    event Swept(address indexed asset, address indexed to, uint256 amount);

    error ProviderAccount_NotOwner(address caller);
    error ProviderAccount_NotOffered(address caller);
    error ProviderAccount_NotRegistry(address caller);

    function initialize(uint256 provider, address owner) external;
    function owner() external view returns (address);
    function provider() external view returns (uint256);
    function offerOwnership(address to) external;
    function acceptOwnership() external;
    function sweep(address asset, address to) external returns (uint256 amount);
}
