// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {SafeCast} from "@openzeppelin/contracts/utils/math/SafeCast.sol";

import {ISlarkRegistry} from "../interfaces/ISlarkRegistry.sol";
import {OperatorMembers} from "../operator/OperatorMembers.sol";
import {EraClock} from "../staking/EraClock.sol";

/// @title  SecretChains: operators' commitments to the secrets of their challenges (SP-41)
/// @notice See ISlarkRegistry. An operator has a present chain and, after a change, the one of the next era.
abstract contract SecretChains is ISlarkRegistry, OperatorMembers {
    using SafeCast for uint256;

    struct Chains {
        bytes32 tip;
        bytes32 nextTip;
        uint32 from; // era
        uint32 nextFrom;
    }

    uint256 private constant SLOTS_PER_ERA = 24;
    uint256 private constant SECRETS_PER_SLOT = 2;
    /// Limits the work of `isSecret` to 100,000 hashes.
    uint256 private constant MAX_SLOTS = 50_000;

    /// The first slot of era 1.
    uint256 private immutable FIRST_SLOT;

    mapping(uint256 operator => Chains) private _chains;

    constructor(EraClock clock) {
        uint256 length = clock.LENGTH();
        if (length % SLOTS_PER_ERA != 0) revert OperatorRegistry_BadWiring("clock");
        FIRST_SLOT = Math.ceilDiv(clock.GENESIS(), length / SLOTS_PER_ERA);
    }

    /// @inheritdoc ISlarkRegistry
    function setAnchor(uint256 operator, bytes32 tip) external {
        _ownedByCaller(operator);
        if (tip == 0) revert SlarkRegistry_ZeroTip();
        uint256 next = currentEra() + 1;
        Chains storage c = _chains[operator];
        if (c.nextFrom != next) (c.tip, c.from) = (c.nextTip, c.nextFrom); // it has begun
        (c.nextTip, c.nextFrom) = (tip, next.toUint32());
        emit AnchorSet(operator, next, tip);
        _addEventBlock();
    }

    /// @inheritdoc ISlarkRegistry
    function anchorAt(uint256 operator, uint256 era) public view returns (bytes32 tip, uint256 fromEra) {
        Chains storage c = _chains[operator];
        if (era >= c.nextFrom) return (c.nextTip, c.nextFrom);
        if (era >= c.from) return (c.tip, c.from);
    }

    /// @inheritdoc ISlarkRegistry
    function isSecret(uint256 operator, uint256 slot, uint256 step, bytes32 secret) external view returns (bool) {
        if (slot < FIRST_SLOT || step >= SECRETS_PER_SLOT) return false;
        (bytes32 tip, uint256 fromEra) = anchorAt(operator, (slot - FIRST_SLOT) / SLOTS_PER_ERA + 1);
        if (tip == 0) return false;
        uint256 slots = slot - FIRST_SLOT - (fromEra - 1) * SLOTS_PER_ERA; // since the chain began
        return slots < MAX_SLOTS && _hash(secret, slots * SECRETS_PER_SLOT + step + 1) == tip;
    }

    function _hash(bytes32 secret, uint256 times) private pure returns (bytes32 hash) {
        assembly ("memory-safe") {
            mstore(0x00, secret)
            for {} times { times := sub(times, 1) } { mstore(0x00, keccak256(0x00, 0x20)) }
            hash := mload(0x00)
        }
    }
}
