// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

/// @title  Guarded: calls whose failure must not stop the caller (SP-20)
/// @notice The callee cannot revert the caller, use more than a limit of gas, or return more data than is read. A failure
///         counts only if the callee had all that gas. Otherwise the whole transaction reverts, so its sender cannot make
///         only this call fail. A call that succeeds needs no more gas than it uses, so limits can be far above any price.
library Guarded {
    error Guarded_TooLittleGas(uint256 needed);

    /// A sixth of the largest transaction (EIP-7825): the end of a lease makes five such calls.
    uint256 internal constant GAS = uint256(1 << 24) / 6;
    /// For a call that may be made within another guarded one.
    uint256 internal constant INNER_GAS = GAS / 4;

    function tryCall(address target, uint256 gasLimit, bytes memory data) internal returns (bool ok) {
        uint256 had = gasleft();
        assembly ("memory-safe") {
            ok := call(gasLimit, target, 0, add(data, 0x20), mload(data), 0, 0)
        }
        if (!ok) _requireGas(had, gasLimit);
    }

    /// @return ok also false when the answer is shorter than a word
    function tryCallFor(address target, uint256 gasLimit, bytes memory data) internal returns (bool ok, uint256 a) {
        if (tryCall(target, gasLimit, data)) (ok, a,) = _answer(0x20);
    }

    /// @return ok also false when the answer is shorter than a word
    function tryView(address target, uint256 gasLimit, bytes memory data) internal view returns (bool ok, uint256 a) {
        if (_tryStatic(target, gasLimit, data)) (ok, a,) = _answer(0x20);
    }

    /// @return ok also false when the answer is shorter than two words
    function tryView2(address target, uint256 gasLimit, bytes memory data)
        internal
        view
        returns (bool ok, uint256 a, uint256 b)
    {
        if (_tryStatic(target, gasLimit, data)) return _answer(0x40);
    }

    /// @dev Whether a call got its whole limit, if `had` was left before it: at most 63/64 are forwarded (EIP-150).
    function wasEnough(uint256 had, uint256 gasLimit) internal pure returns (bool) {
        return had >= _needed(gasLimit);
    }

    function _tryStatic(address target, uint256 gasLimit, bytes memory data) private view returns (bool ok) {
        uint256 had = gasleft();
        assembly ("memory-safe") {
            ok := staticcall(gasLimit, target, add(data, 0x20), mload(data), 0, 0)
        }
        if (!ok) _requireGas(had, gasLimit);
    }

    /// @dev The first one or two words that the last call returned.
    function _answer(uint256 length) private pure returns (bool ok, uint256 a, uint256 b) {
        assembly ("memory-safe") {
            ok := iszero(lt(returndatasize(), length))
            if ok {
                returndatacopy(0x00, 0, length)
                a := mload(0x00)
                b := mload(0x20)
            }
        }
    }

    function _requireGas(uint256 had, uint256 gasLimit) private pure {
        if (!wasEnough(had, gasLimit)) revert Guarded_TooLittleGas(_needed(gasLimit));
    }

    function _needed(uint256 gasLimit) private pure returns (uint256) {
        return gasLimit + gasLimit / 63 + 5000;
    }
}
