// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {SafeCast} from "@openzeppelin/contracts/utils/math/SafeCast.sol";
import {LibBitmap} from "solady/utils/LibBitmap.sol";

import {IRatings} from "../interfaces/IRatings.sol";
import {BP, Bill} from "../lib/Bill.sol";
import {Lease0, Lease1} from "../lib/LeaseWord.sol";
import {LeaseState} from "../lib/Types.sol";
import {TenantLeases} from "./TenantLeases.sol";

/// @title  FalseEnds: tenants' marks on leases that a provider has ended for a false reason (SP-9)
/// @notice See IRatings. The chain cannot tell who is right, so no contract acts on a mark. Fees are read from the
///         leases when their owner marks, so that settling has nothing more to write.
abstract contract FalseEnds is TenantLeases {
    using LibBitmap for LibBitmap.Bitmap;
    using SafeCast for uint256;

    /// The marks that a provider got in one period.
    struct Tally {
        uint64 owners;
        uint192 weightCents;
    }

    /// A mark counts in its own period and in the next, so it expires without a transaction.
    uint256 private constant PERIOD = 30 days;
    uint256 private constant PAGE = 512;

    /// @inheritdoc IRatings
    mapping(address owner => uint256 cents) public unusedFeesOf;
    /// @inheritdoc IRatings
    mapping(address owner => mapping(uint256 provider => uint256 time)) public markedUntil;
    /// In the token's units, so that a new price does not count the same fees again.
    mapping(uint256 lease => uint256 amount) private _countedFees;
    LibBitmap.Bitmap private _markedLeases;
    mapping(uint256 period => mapping(uint256 provider => Tally)) private _tallies;
    mapping(uint256 period => uint32[]) private _markedProviders;

    /// @inheritdoc IRatings
    function markFalseEnd(uint256 lease, uint256[] calldata paidLeases) external {
        (Lease0 w0, Lease1 w1) = _ownLease(lease);
        if (!_hasEndedAfterItsStart(lease, w1)) revert Ratings_NotMarkable(lease);
        if (_markedLeases.get(lease)) revert Ratings_AlreadyMarked(lease);
        uint256 provider = w0.provider();
        uint256 until = markedUntil[msg.sender][provider];
        if (block.timestamp < until) revert Ratings_RecentMark(provider, until);

        _markedLeases.set(lease);
        until = (_period() + 2) * PERIOD;
        markedUntil[msg.sender][provider] = until;
        uint256 weightCents = _takeWeight(paidLeases);
        _addMark(provider, weightCents);
        emit FalseEndMarked(lease, provider, msg.sender, weightCents, until);
    }

    /// @inheritdoc IRatings
    function falseEndsOf(uint256 provider) external view returns (uint256 owners, uint256 weightCents) {
        Tally memory previous = _tallies[_period() - 1][provider];
        Tally memory present = _tallies[_period()][provider];
        owners = uint256(previous.owners) + present.owners;
        weightCents = uint256(previous.weightCents) + present.weightCents;
    }

    /// @inheritdoc IRatings
    function markedProviders(uint256 from) external view returns (uint32[] memory providers) {
        uint32[] storage previous = _markedProviders[_period() - 1];
        uint32[] storage present = _markedProviders[_period()];
        uint256 older = previous.length;
        providers = new uint32[](Math.min(Math.saturatingSub(older + present.length, from), PAGE));
        for (uint256 i; i < providers.length; ++i) {
            uint256 place = from + i;
            providers[i] = place < older ? previous[place] : present[place - older];
        }
    }

    /// @inheritdoc IRatings
    function uncountedFeesOf(uint256 lease) external view returns (uint256 cents) {
        (Lease0 w0, Lease1 w1) = LEASE_BOOK.leaseWords(lease);
        return _toCents(w0, _uncountedFees(lease, w0, w1));
    }

    /// @dev A mark uses up its weight. Otherwise a rival would pay fees once, and put them against every provider.
    function _takeWeight(uint256[] calldata paidLeases) private returns (uint256 weightCents) {
        uint256 unusedCents = unusedFeesOf[msg.sender];
        for (uint256 i; i < paidLeases.length; ++i) {
            unusedCents += _countFees(paidLeases[i]);
        }
        weightCents = unusedCents / 2;
        unusedFeesOf[msg.sender] = unusedCents - weightCents;
    }

    function _countFees(uint256 lease) private returns (uint256 cents) {
        (Lease0 w0, Lease1 w1) = _ownLease(lease);
        uint256 amount = _uncountedFees(lease, w0, w1);
        _countedFees[lease] += amount;
        return _toCents(w0, amount);
    }

    function _addMark(uint256 provider, uint256 weightCents) private {
        Tally storage tally = _tallies[_period()][provider];
        if (tally.owners == 0) _markedProviders[_period()].push(provider.toUint32());
        ++tally.owners;
        tally.weightCents += weightCents.toUint192();
    }

    /// @dev The match fee is left out, since a tenant earns it back by resolving its own order.
    /// @return token units
    function _uncountedFees(uint256 lease, Lease0 w0, Lease1 w1) private view returns (uint256) {
        (,, uint256 paid) = LEASE_BOOK.changesOf(lease);
        uint256 secs = LEASE_BOOK.paidSeconds(lease);
        paid += Bill.lockOf(w1.rate(), secs, w0.decimals(), w0.payerFee());
        uint256 fees = paid * (w0.fee() + w0.payerFee()) / (BP + w0.payerFee());
        return Math.saturatingSub(fees, _countedFees[lease]);
    }

    function _period() private view returns (uint256) {
        return block.timestamp / PERIOD;
    }

    /// @dev The reason does not matter. Otherwise a provider that has run nothing would wait for the tenant's close, or
    ///      buy an end that cannot be marked for the small penalty of giving up.
    function _hasEndedAfterItsStart(uint256 lease, Lease1 w1) private view returns (bool) {
        return w1.isIn(LeaseState.Closed) && !LEASE_BOOK.isClosedUnconfirmed(lease);
    }
}
