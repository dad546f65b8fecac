// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Address} from "@openzeppelin/contracts/utils/Address.sol";
import {EIP712} from "@openzeppelin/contracts/utils/cryptography/EIP712.sol";

import {ILeaseBook, Quote} from "../interfaces/ILeaseBook.sol";
import {UpdateRules} from "./UpdateRules.sol";

/// @title  LeaseQuotes: a provider's signed offer to change a lease (EIP-712, SP-23), which UpdateRules checks
abstract contract LeaseQuotes is ILeaseBook, EIP712 {
    /// What `UpdateRules.update` returns.
    struct Size {
        uint256 units;
        uint256 unused;
        uint256 gpus;
    }

    /// `update` reverts with it for an invalid spec.
    error OrderBook_BadTerms(string what);

    bytes32 private constant QUOTE_TYPEHASH =
        keccak256("Quote(uint256 lease,uint16 version,uint80 oldRate,bytes32 specHash,uint80 rate,uint40 expiry)");

    UpdateRules internal immutable UPDATE_RULES;

    constructor(Wiring memory w) EIP712("Ionosphere LeaseBook", "1") {
        UPDATE_RULES = new UpdateRules(w.registry, w.paymentTokens);
    }

    /// @inheritdoc ILeaseBook
    function quoteHash(Quote calldata quote) public view returns (bytes32) {
        return _hashTypedDataV4(
            keccak256(
                abi.encode(
                    QUOTE_TYPEHASH, quote.lease, quote.version, quote.oldRate, quote.specHash, quote.rate, quote.expiry
                )
            )
        );
    }

    /// @dev Checks the arguments of the call of `update` that is running.
    function _checkUpdate() internal view returns (Size memory) {
        return abi.decode(Address.functionStaticCall(address(UPDATE_RULES), msg.data), (Size));
    }
}
