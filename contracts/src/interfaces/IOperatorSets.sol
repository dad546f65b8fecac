// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

// Length of each entry in `Quorum.nonSigners`.
uint256 constant NON_SIGNER_BYTES = 4 + 256;

/// @notice An aggregate signature of an operator set over one digest.
struct Quorum {
    uint32 era; // of the set
    uint32 point; // index of the set's checkpoint
    bytes key; // sum of all members' keys, 256 bytes
    bytes signature; // sum of the signers' signatures, 128 bytes
    /// Members that did not sign, including all ejected ones, sorted by key hash. 260 bytes each: index of the member's
    /// weight checkpoint in this era 4 | key 256.
    bytes nonSigners;
}

/// @title  OperatorSets: operators with BLS keys, their weights, and the set of each era
/// @notice An operator registers a BLS key with a proof of possession and enters the set. Changes take effect in the next
///         era, so the set of an era never changes after its start. The exception is ejection: it is permanent and counts
///         at once, and every later quorum must exclude the operator, for earlier sets too. Base of OperatorRegistry,
///         whose weights are stakes, and of SlarkRegistry, whose weights are licenses.
interface IOperatorSets {
    event OperatorRegistered(uint256 indexed operator, address indexed owner, bytes key);
    /// URL of the operator's daemon, for other operators and for observers; empty when it has none.
    event EndpointChanged(uint256 indexed operator, string url);
    event OperatorEntered(uint256 indexed operator, uint256 fromEra, uint256 weight);
    /// `evictedBy` is the operator that replaced it in a full set, or 0.
    event OperatorLeft(uint256 indexed operator, uint256 fromEra, uint256 evictedBy);
    event OperatorEjected(uint256 indexed operator, uint256 era);
    event WeightChanged(uint256 indexed operator, uint256 fromEra, uint256 weight);
    /// The set from an era on. A later change in the same era replaces it.
    event SetChanged(uint256 indexed point, uint256 fromEra, uint256 weight, uint256 size, bytes key);

    error OperatorRegistry_BadWiring(string what);
    error OperatorRegistry_NotOwner(uint256 operator, address caller);
    error OperatorRegistry_Unknown(uint256 operator);
    error OperatorRegistry_KeyTaken(uint256 operator);
    /// Both in bytes.
    error OperatorRegistry_LongEndpoint(uint256 length, uint256 longest);
    error OperatorRegistry_BadProof();
    error OperatorRegistry_Ejected(uint256 operator);
    error OperatorRegistry_IsMember(uint256 operator);
    error OperatorRegistry_NotMember(uint256 operator);
    error OperatorRegistry_TooLight(uint256 operator, uint256 weight, uint256 needed);
    /// The set is full, and the member to evict has more than the average weight.
    error OperatorRegistry_TooHeavyToEvict(uint256 operator, uint256 weight, uint256 average);
    /// So many members were evicted, or have lapsed, in this era.
    error OperatorRegistry_TooManyRemovals(uint256 era, uint256 limit);
    /// The checkpoint is not the one for this era.
    error OperatorRegistry_WrongPoint(uint256 era, uint256 point);
    /// The era is in the future or too old.
    error OperatorRegistry_WrongEra(uint256 era, uint256 current);
    error OperatorRegistry_WrongSetKey(bytes32 keyHash);
    error OperatorRegistry_BadNonSigners(string what);
    /// The operator was ejected and must be listed as a non-signer.
    error OperatorRegistry_EjectedSigner(bytes32 keyHash);
    error OperatorRegistry_BadSignature();
    error OperatorRegistry_NoQuorum(uint256 signed, uint256 total);

    /// @notice Registers an operator that the caller owns. Each key can be registered once.
    /// @param key EIP-2537, 256 bytes
    /// @param proof signature of `possessionDigest(caller, key)` in the domain for proofs of possession
    function register(bytes calldata key, bytes calldata proof) external returns (uint256 operator);
    /// @notice Owner only: publishes the URL of the operator's daemon, as an event.
    /// @param url at most 256 bytes; empty for none
    function announce(uint256 operator, string calldata url) external;
    /// @notice Owner only: joins the set of the next era.
    /// @param evicted when the set is full: a member to replace, of at most average weight. The new operator needs 1.1
    ///        times its weight. Both are measured before the change. An era has one eviction for every 50 places.
    ///        One that has evicted another in this era can be replaced beyond that, at any weight. Otherwise 0
    function enter(uint256 operator, uint256 evicted) external;
    /// @notice Owner only: leaves the set in the next era.
    function exit(uint256 operator) external;

    /// @notice Reverts unless more than two thirds of the set's weight signed `digest`.
    /// @return signed weight of the signers
    /// @return total weight of the set
    function checkQuorum(bytes32 digest, Quorum calldata quorum) external view returns (uint256 signed, uint256 total);

    /// @notice EIP-712, with the registry's name as domain, version "1".
    function possessionDigest(address owner, bytes calldata key) external view returns (bytes32);
    function currentEra() external view returns (uint256);
    /// @return point index of the set's checkpoint, for `checkQuorum`
    /// @return weight sum of all members' weights
    /// @return size number of members
    /// @return keyHash hash of the sum of their keys
    function setAt(uint256 era) external view returns (uint256 point, uint256 weight, uint256 size, bytes32 keyHash);
    /// @return point index of the weight's checkpoint, for `checkQuorum`
    /// @return weight in that era's set; 0 when the operator is not a member
    function weightAt(uint256 operator, uint256 era) external view returns (uint256 point, uint256 weight);
    function keyOf(uint256 operator) external view returns (bytes memory);
    function keyHashOf(uint256 operator) external view returns (bytes32);
    /// @return era in which the operator was ejected, or 0
    function ejectedIn(uint256 operator) external view returns (uint256);
    function operatorOf(bytes32 keyHash) external view returns (uint256 operator);
    function operatorCount() external view returns (uint256);
}
