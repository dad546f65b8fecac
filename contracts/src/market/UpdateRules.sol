// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {SignatureChecker} from "@openzeppelin/contracts/utils/cryptography/SignatureChecker.sol";

import {ILeaseBook, Quote} from "../interfaces/ILeaseBook.sol";
import {IPaymentTokens} from "../interfaces/IPaymentTokens.sol";
import {IProviderRegistry} from "../interfaces/IProviderRegistry.sol";
import {Bracket} from "../lib/Bracket.sol";
import {Lease0, Lease1} from "../lib/LeaseWord.sol";
import {Resources, Spec} from "../lib/Types.sol";
import {SpecRules} from "./SpecRules.sol";

/// @title  UpdateRules: checks a change of a lease for the LeaseBook that created this contract (SP-23, SP-25)
/// @notice It has no state. Its code is apart from LeaseBook's, which would be too large with it (EIP-170).
contract UpdateRules {
    ILeaseBook private immutable LEASES = ILeaseBook(msg.sender);
    IProviderRegistry private immutable REGISTRY;
    IPaymentTokens private immutable PAYMENT_TOKENS;

    constructor(address registry, address paymentTokens) {
        (REGISTRY, PAYMENT_TOKENS) = (IProviderRegistry(registry), IPaymentTokens(paymentTokens));
    }

    /// @notice Checks quote and spec; takes the calldata of `LeaseBook.update`. A quote contains the lease's version and
    ///         rate, so it is valid once and only for the present state. Its signer may be a contract (ERC-1271).
    /// @return units as in `SpecRules.check`
    /// @return unused as there
    /// @return gpus as there
    function update(Quote calldata quote, Spec calldata spec, bytes calldata signature)
        external
        view
        returns (uint256 units, uint256 unused, uint256 gpus)
    {
        address signer = _checkTerms(quote);
        if (quote.specHash != keccak256(abi.encode(spec))) revert ILeaseBook.LeaseBook_QuoteMismatch("spec");
        if (!SignatureChecker.isValidSignatureNowCalldata(signer, LEASES.quoteHash(quote), signature)) {
            revert ILeaseBook.LeaseBook_QuoteMismatch("signature");
        }
        return SpecRules.check(spec);
    }

    /// @notice Reverts unless `amount` of the token is enough for the resources' bracket.
    function checkBracket(Resources resources, uint256 token, uint256 amount) external view {
        (uint256 tokenWord, uint256 termsWord) = PAYMENT_TOKENS.quote(token);
        (uint256 needed, uint256 held) = Bracket.depositCents(resources, amount, tokenWord, termsWord);
        if (held < needed) revert ILeaseBook.LeaseBook_BeyondBracket(needed, held);
    }

    /// @return hotKey of the lease's provider
    function _checkTerms(Quote calldata quote) private view returns (address hotKey) {
        (Lease0 w0, Lease1 w1) = LEASES.leaseWords(quote.lease);
        if (block.timestamp > quote.expiry) revert ILeaseBook.LeaseBook_QuoteExpired(quote.expiry);
        if (quote.version != w0.version()) revert ILeaseBook.LeaseBook_QuoteMismatch("version");
        if (quote.oldRate != w1.rate()) revert ILeaseBook.LeaseBook_QuoteMismatch("rate");
        if (quote.rate == 0) revert ILeaseBook.LeaseBook_QuoteMismatch("new rate is zero");
        return REGISTRY.hotKeyOf(w0.provider());
    }
}
