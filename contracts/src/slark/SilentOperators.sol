// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {ISlarkRegistry} from "../interfaces/ISlarkRegistry.sol";
import {OperatorMembers} from "../operator/OperatorMembers.sol";
import {Bls} from "../verify/Bls.sol";

/// @title  SilentOperators: removes members whose nodes have long signed nothing (SP-43)
/// @notice See ISlarkRegistry. Each operator proves itself that it is there, so no others can report it as silent.
abstract contract SilentOperators is ISlarkRegistry, OperatorMembers {
    bytes32 private constant KEEP_ALIVE_TYPEHASH = keccak256("KeepAlive(uint256 operator,uint256 era)");
    uint256 private constant SILENT_ERAS = 14;

    Removals private _lapses;

    /// @inheritdoc ISlarkRegistry
    function keepAlive(uint256 operator, uint256 era, bytes calldata signature) external {
        _ownerOf(operator); // reverts if it does not exist
        if (era > currentEra() || era <= _operators[operator].seenIn) {
            revert OperatorRegistry_WrongEra(era, currentEra());
        }
        if (!Bls.verify(_keyOf(operator), bytes.concat(keepAliveDigest(operator, era)), signature)) {
            revert OperatorRegistry_BadSignature();
        }
        // No later than the present era.
        // forge-lint: disable-next-line(unsafe-typecast)
        _operators[operator].seenIn = uint32(era);
        emit OperatorSeen(operator, era);
        _addEventBlock();
    }

    /// @inheritdoc ISlarkRegistry
    function lapse(uint256 operator, uint256[] calldata alive) external {
        Operator storage o = _operators[operator];
        if (!o.member) revert OperatorRegistry_NotMember(operator);
        if (!_isSilent(operator)) revert SlarkRegistry_StillAlive(operator, o.seenIn);
        uint256 weight;
        for (uint256 i; i < alive.length; ++i) {
            if (i != 0 && alive[i] <= alive[i - 1]) revert SlarkRegistry_Unsorted();
            if (!_isSilent(alive[i])) weight += _newestWeightOf(alive[i]);
        }
        (uint256 total,) = _newestTotals();
        if (weight * 2 <= total) revert SlarkRegistry_MajoritySilent(weight, total);
        _countRemoval(_lapses);
        _remove(operator, o, 0);
    }

    /// @inheritdoc ISlarkRegistry
    function keepAliveDigest(uint256 operator, uint256 era) public view returns (bytes32) {
        return _hashTypedDataV4(keccak256(abi.encode(KEEP_ALIVE_TYPEHASH, operator, era)));
    }

    function _isSilent(uint256 operator) private view returns (bool) {
        return _operators[operator].seenIn + SILENT_ERAS < currentEra();
    }
}
