// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {EIP712} from "@openzeppelin/contracts/utils/cryptography/EIP712.sol";
import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {SafeCast} from "@openzeppelin/contracts/utils/math/SafeCast.sol";

import {IOperatorSets} from "../interfaces/IOperatorSets.sol";
import {BP} from "../lib/Bill.sol";
import {Bls} from "../verify/Bls.sol";
import {OperatorSets} from "./OperatorSets.sol";

/// @title  OperatorMembers: operators' keys and endpoints, and how they enter and leave the set (SP-14)
/// @notice Base of the registries, which define an operator's weight. Operators need no approval; only a heavier
///         operator can replace a member.
abstract contract OperatorMembers is OperatorSets, EIP712 {
    using SafeCast for uint256;

    struct Operator {
        address owner;
        uint32 ejectedIn; // era; 0 when not ejected
        bool member; // entered and has not left
        uint24 evictedIn; // era in which it evicted another
        uint32 seenIn; // era in which it entered, or last proved that it is there
    }

    /// Members that were removed against their will in an era.
    struct Removals {
        uint32 era;
        uint32 count;
    }

    bytes32 private constant POSSESSION_TYPEHASH = keccak256("Possession(address owner,bytes key)");
    /// A new member needs 1.1 times the weight of the one it replaces, so that equal ones do not evict each other.
    uint256 private constant EVICTION_BP = 11_000;
    /// One removal in an era for so many places, so that the members have time to answer a takeover.
    uint256 private constant PLACES_PER_REMOVAL = 50;
    /// Maximum length of an endpoint in bytes.
    uint256 private constant MAX_ENDPOINT_LENGTH = 256;

    uint256 internal immutable CAPACITY;
    uint256 internal immutable MIN_WEIGHT;

    mapping(uint256 operator => Operator) internal _operators;
    /// @inheritdoc IOperatorSets
    mapping(bytes32 keyHash => uint256) public operatorOf;
    /// @inheritdoc IOperatorSets
    uint256 public operatorCount;
    Removals private _evictions;

    /// @param name EIP-712 domain
    /// @param capacity maximum number of members in a set
    /// @param minWeight an operator below it is removed
    constructor(string memory name, address clock, uint256 responseEras, uint256 capacity, uint256 minWeight)
        OperatorSets(clock, responseEras)
        EIP712(name, "1")
    {
        if (capacity == 0) revert OperatorRegistry_BadWiring("capacity");
        if (minWeight == 0) revert OperatorRegistry_BadWiring("minWeight");
        (CAPACITY, MIN_WEIGHT) = (capacity, minWeight);
    }

    /// @inheritdoc IOperatorSets
    function register(bytes calldata key, bytes calldata proof) external returns (uint256 operator) {
        bytes32 hash = keccak256(key);
        if (operatorOf[hash] != 0) revert OperatorRegistry_KeyTaken(operatorOf[hash]);
        if (!Bls.verifyPossession(key, possessionDigest(msg.sender, key), proof)) revert OperatorRegistry_BadProof();
        operator = ++operatorCount;
        operatorOf[hash] = operator;
        _operators[operator].owner = msg.sender;
        _storeKey(operator, key);
        emit OperatorRegistered(operator, msg.sender, key);
        _addEventBlock();
    }

    /// @inheritdoc IOperatorSets
    function announce(uint256 operator, string calldata url) external {
        _ownedByCaller(operator);
        uint256 length = bytes(url).length;
        if (length > MAX_ENDPOINT_LENGTH) revert OperatorRegistry_LongEndpoint(length, MAX_ENDPOINT_LENGTH);
        emit EndpointChanged(operator, url);
        _addEventBlock();
    }

    /// @inheritdoc IOperatorSets
    function enter(uint256 operator, uint256 evicted) external {
        Operator storage o = _ownedByCaller(operator);
        if (o.ejectedIn != 0) revert OperatorRegistry_Ejected(operator);
        if (o.member) revert OperatorRegistry_IsMember(operator);
        uint256 weight = _weightOf(operator);
        if (weight < MIN_WEIGHT) revert OperatorRegistry_TooLight(operator, weight, MIN_WEIGHT);
        (uint256 total, uint256 size) = _newestTotals();
        if (size >= CAPACITY) _evict(evicted, operator, weight, total / size);
        else if (evicted != 0) revert OperatorRegistry_NotMember(evicted);
        (o.member, o.seenIn) = (true, currentEra().toUint32());
        o.evictedIn = evicted == 0 ? 0 : currentEra().toUint24();
        emit OperatorEntered(operator, currentEra() + 1, weight);
        _setWeight(operator, weight);
    }

    /// @inheritdoc IOperatorSets
    function exit(uint256 operator) external {
        Operator storage o = _ownedByCaller(operator);
        if (!o.member) revert OperatorRegistry_NotMember(operator);
        _remove(operator, o, 0);
    }

    /// @inheritdoc IOperatorSets
    function possessionDigest(address owner, bytes calldata key) public view returns (bytes32) {
        return _hashTypedDataV4(keccak256(abi.encode(POSSESSION_TYPEHASH, owner, keccak256(key))));
    }

    /// @inheritdoc IOperatorSets
    function ejectedIn(uint256 operator) external view returns (uint256) {
        return _operators[operator].ejectedIn;
    }

    // ---------------------------------------------------------------- for the registry

    /// @return weight that the operator has as a member
    function _weightOf(uint256 operator) internal view virtual returns (uint256 weight);

    /// @dev Call it whenever `_weightOf` has changed. Removes a member whose weight fell below the minimum.
    function _updateWeight(uint256 operator) internal {
        Operator storage o = _operators[operator];
        if (!o.member) return;
        uint256 weight = _weightOf(operator);
        if (weight < MIN_WEIGHT) _remove(operator, o, 0);
        else _setWeight(operator, weight);
    }

    /// @dev Ejects an operator permanently and at once.
    function _eject(uint256 operator) internal {
        Operator storage o = _operators[operator];
        if (o.ejectedIn != 0) return;
        o.ejectedIn = currentEra().toUint32();
        _exclude(operator);
        emit OperatorEjected(operator, currentEra());
        if (o.member) _remove(operator, o, 0);
    }

    function _ownedByCaller(uint256 operator) internal view returns (Operator storage o) {
        o = _operators[operator];
        if (o.owner != msg.sender) revert OperatorRegistry_NotOwner(operator, msg.sender);
    }

    function _isRegistered(uint256 operator) internal view returns (bool) {
        return _operators[operator].owner != address(0);
    }

    /// @dev Reverts when the operator is not registered.
    function _ownerOf(uint256 operator) internal view returns (address owner) {
        owner = _operators[operator].owner;
        if (owner == address(0)) revert OperatorRegistry_Unknown(operator);
    }

    function _countRemoval(Removals storage removals) internal {
        uint32 era = currentEra().toUint32();
        if (removals.era != era) (removals.era, removals.count) = (era, 0);
        uint256 limit = Math.ceilDiv(CAPACITY, PLACES_PER_REMOVAL);
        if (++removals.count > limit) revert OperatorRegistry_TooManyRemovals(era, limit);
    }

    function _remove(uint256 operator, Operator storage o, uint256 evictedBy) internal {
        o.member = false;
        emit OperatorLeft(operator, currentEra() + 1, evictedBy);
        _setWeight(operator, 0);
    }

    // ---------------------------------------------------------------- internals

    function _evict(uint256 evicted, uint256 newcomer, uint256 weight, uint256 average) private {
        Operator storage o = _operators[evicted];
        if (!o.member) revert OperatorRegistry_NotMember(evicted);
        uint256 held = _newestWeightOf(evicted);
        // A place that has changed hands in this era stays open to heavier operators. Otherwise members could use up
        // the evictions on each other.
        bool isOpen = o.evictedIn == currentEra();
        if (!isOpen && held > average) revert OperatorRegistry_TooHeavyToEvict(evicted, held, average);
        uint256 needed = Math.mulDiv(held, EVICTION_BP, BP, Math.Rounding.Ceil);
        if (weight < needed) revert OperatorRegistry_TooLight(newcomer, weight, needed);
        if (!isOpen) _countRemoval(_evictions);
        _remove(evicted, o, newcomer);
    }
}
