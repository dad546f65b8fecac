// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IEscrow} from "../interfaces/IEscrow.sol";
import {ILeaseBook} from "../interfaces/ILeaseBook.sol";
import {IPaymentTokens} from "../interfaces/IPaymentTokens.sol";
import {IRatings} from "../interfaces/IRatings.sol";
import {Lease0, Lease1} from "../lib/LeaseWord.sol";
import {TokenWord} from "../lib/TokenWord.sol";
import {LeaseState} from "../lib/Types.sol";

/// @title  TenantLeases: reads the caller's leases and values their payments, for ratings and marks (SP-9)
abstract contract TenantLeases is IRatings {
    IEscrow private immutable ESCROW;
    ILeaseBook internal immutable LEASE_BOOK;
    IPaymentTokens private immutable PAYMENT_TOKENS;

    constructor(IEscrow escrow, ILeaseBook leaseBook, IPaymentTokens paymentTokens) {
        ESCROW = escrow;
        LEASE_BOOK = leaseBook;
        PAYMENT_TOKENS = paymentTokens;
    }

    /// @dev Reverts unless the caller owns the lease's wallet.
    function _ownLease(uint256 lease) internal view returns (Lease0 w0, Lease1 w1) {
        (w0, w1) = LEASE_BOOK.leaseWords(lease);
        if (w1.isIn(LeaseState.None) || ESCROW.ownerOf(w0.wallet()) != msg.sender) {
            revert Ratings_NotTenant(lease, msg.sender);
        }
    }

    /// @param amount units of the lease's token
    function _toCents(Lease0 w0, uint256 amount) internal view returns (uint256) {
        return TokenWord.toCents(PAYMENT_TOKENS.tokenWord(w0.token()), amount);
    }
}
