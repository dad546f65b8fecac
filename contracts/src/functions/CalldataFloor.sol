// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

/// @title  CalldataFloor: the least gas of a report, which it pays in place of its execution if that is less
/// @notice Only reports with a long output reach the floor. Amsterdam raises it, and a chain can adopt that fork at any
///         time after the market's launch. All amounts of gas leave out UNMEASURED_GAS.
abstract contract CalldataFloor {
    /// @dev Gas of a transaction that is not measured: the base, its data of fixed size, the repayment and the event.
    uint256 internal constant UNMEASURED_GAS = 37_500;

    /// @dev A signature has 65 bytes, and about three quarters of the nodes sign.
    uint256 private constant SIGNATURE_BYTES_PER_NODE = 50;
    /// @dev Such an output stays below either floor. It is spared the probe, which costs 2,700 gas.
    uint256 private constant SHORT_OUTPUT_BYTES = 128;

    /// @dev Before Amsterdam, data counts in units: one for a zero, and four for any other byte (EIP-7623).
    uint256 private constant UNIT_GAS = 10;
    uint256 private constant NON_ZERO_UNITS = 4;

    /// @dev Under Amsterdam, every byte costs the same (EIP-7976).
    uint256 private constant AMSTERDAM_BYTE_GAS = 64;
    /// @dev The fields of fixed size have 644 bytes, and the rest is the padding of the output and the signatures.
    uint256 private constant FIXED_BYTES = 730;
    uint256 private constant AMSTERDAM_FIXED_GAS = 21_000 + FIXED_BYTES * AMSTERDAM_BYTE_GAS - UNMEASURED_GAS;

    /// @dev Creates a contract whose code is SLOTNUM and STOP.
    bytes10 private constant PROBE_CREATION_CODE = hex"614b005f526002601ef3";
    /// @dev An unknown instruction burns all the gas of its call.
    uint256 private constant PROBE_GAS = 100;

    /// @dev No instruction tells the floor. But SLOTNUM (EIP-7843) comes with the same fork, so calls to this contract
    ///      fail before it and succeed after it.
    address private immutable AMSTERDAM_PROBE;

    constructor() {
        bytes10 code = PROBE_CREATION_CODE;
        address probe;
        assembly ("memory-safe") {
            mstore(0, code)
            probe := create(0, 0, 10)
            // A call to an address without code would always succeed.
            if iszero(probe) { revert(0, 0) }
        }
        AMSTERDAM_PROBE = probe;
    }

    function _floorGas(uint256 outputBytes, uint256 outputUnits, uint256 nodes) internal view returns (uint256) {
        // An output has at most 8,192 bytes, and there are at most 16 nodes.
        unchecked {
            uint256 signatureBytes = nodes * SIGNATURE_BYTES_PER_NODE;
            if (outputBytes > SHORT_OUTPUT_BYTES && _isAmsterdam()) {
                return AMSTERDAM_FIXED_GAS + (outputBytes + signatureBytes) * AMSTERDAM_BYTE_GAS;
            }
            return (outputUnits + signatureBytes * NON_ZERO_UNITS) * UNIT_GAS;
        }
    }

    function _isAmsterdam() private view returns (bool succeeded) {
        address probe = AMSTERDAM_PROBE;
        assembly ("memory-safe") {
            succeeded := staticcall(PROBE_GAS, probe, 0, 0, 0, 0)
        }
    }
}
