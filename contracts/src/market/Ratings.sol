// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {SafeCast} from "@openzeppelin/contracts/utils/math/SafeCast.sol";
import {LibBitmap} from "solady/utils/LibBitmap.sol";

import {IEscrow} from "../interfaces/IEscrow.sol";
import {ILeaseBook} from "../interfaces/ILeaseBook.sol";
import {IPaymentTokens} from "../interfaces/IPaymentTokens.sol";
import {IProviderRegistry} from "../interfaces/IProviderRegistry.sol";
import {IRatings} from "../interfaces/IRatings.sol";
import {Bill} from "../lib/Bill.sol";
import {Lease0, Lease1} from "../lib/LeaseWord.sol";
import {FalseEnds} from "./FalseEnds.sol";
import {TenantLeases} from "./TenantLeases.sol";

/// @title  Ratings: star ratings by tenants, weighed by what they paid (SP-9)
/// @notice A lease can be rated once, during or after its time, when it has paid for the minimum of time and money at
///         its present rate. Refunded seconds and those before an update do not count. A wallet can appear only once
///         among a provider's last ten ratings, even if its owner changes.
contract Ratings is FalseEnds {
    using LibBitmap for LibBitmap.Bitmap;
    using SafeCast for uint256;

    uint256 private constant MAX_STARS = 5;
    uint256 private constant RECENT = 10;

    struct Rating {
        uint48 wallet;
        uint8 stars;
        uint128 cents;
    }

    /// The sum of some ratings.
    struct Sum {
        uint256 cents;
        /// Each rating's cents times its hundredths of a star.
        uint256 points;
    }

    struct History {
        /// Number of all ratings so far.
        uint256 count;
        /// A ring, in which the next rating takes the place `count % RECENT`.
        Rating[RECENT] recent;
        /// What later ratings have not yet displaced of those that left the ring.
        Sum older;
    }

    IProviderRegistry private immutable REGISTRY;
    /// @notice Minimum number of paid seconds.
    uint256 public immutable MIN_SECONDS;
    /// @notice Minimum paid amount in cents.
    uint256 public immutable MIN_CENTS;

    mapping(uint256 provider => History) private _histories;
    LibBitmap.Bitmap private _rated; // by lease

    constructor(
        IEscrow escrow,
        ILeaseBook leaseBook,
        IPaymentTokens paymentTokens,
        IProviderRegistry registry,
        uint256 minSeconds,
        uint256 minCents
    ) TenantLeases(escrow, leaseBook, paymentTokens) {
        REGISTRY = registry;
        MIN_SECONDS = minSeconds;
        MIN_CENTS = minCents;
    }

    /// @inheritdoc IRatings
    function rate(uint256 lease, uint256 stars) external {
        if (stars > MAX_STARS) revert Ratings_BadStars(stars);
        (Lease0 w0, Lease1 w1) = _ownLease(lease);
        if (_rated.get(lease)) revert Ratings_AlreadyRated(lease);
        // A market may have no minimum, and an average needs some weight.
        uint256 cents = Math.max(_requirePaid(lease, w0, w1), 1);

        _rated.set(lease);
        uint256 provider = w0.provider();
        _addRating(provider, Rating(w0.wallet().toUint48(), stars.toUint8(), cents.toUint128()));
        (uint256 average,) = averageOf(provider);
        emit Rated(lease, provider, msg.sender, stars, average);
        REGISTRY.setRating(provider, average + 1);
    }

    /// @inheritdoc IRatings
    function praiseOf(uint256 provider) external view returns (uint256 cents) {
        return _total(_histories[provider]).points / (MAX_STARS * 100);
    }

    /// @inheritdoc IRatings
    function averageOf(uint256 provider) public view returns (uint256 average, uint256 count) {
        History storage history = _histories[provider];
        Sum memory total = _total(history);
        count = _recentCount(history);
        if (count != 0) average = total.points / total.cents;
    }

    function _requirePaid(uint256 lease, Lease0 w0, Lease1 w1) private view returns (uint256 cents) {
        uint256 secs = LEASE_BOOK.paidSeconds(lease);
        if (secs < MIN_SECONDS) revert Ratings_TooShort(lease, secs, MIN_SECONDS);
        cents = _toCents(w0, Bill.grossOf(w1.rate(), secs, w0.decimals()));
        if (cents < MIN_CENTS) revert Ratings_TooSmall(lease, cents, MIN_CENTS);
    }

    function _addRating(uint256 provider, Rating memory rating) private {
        History storage history = _histories[provider];
        for (uint256 i; i < _recentCount(history); ++i) {
            if (history.recent[i].wallet == rating.wallet) revert Ratings_RecentRating(provider, msg.sender);
        }
        uint256 place = history.count % RECENT;
        // Wallets are free, so a rating displaces no more money than it has paid. Otherwise ten cheap leases would
        // erase any history.
        history.older = _reduced(_plus(history.older, history.recent[place]), rating.cents);
        history.recent[place] = rating;
        ++history.count;
    }

    function _total(History storage history) private view returns (Sum memory total) {
        total = history.older;
        for (uint256 i; i < _recentCount(history); ++i) {
            total = _plus(total, history.recent[i]);
        }
    }

    function _recentCount(History storage history) private view returns (uint256) {
        return Math.min(history.count, RECENT);
    }

    function _plus(Sum memory sum, Rating memory rating) private pure returns (Sum memory) {
        return Sum(sum.cents + rating.cents, sum.points + uint256(rating.cents) * rating.stars * 100);
    }

    /// @dev The same average with `cents` less weight.
    function _reduced(Sum memory sum, uint256 cents) private pure returns (Sum memory) {
        if (sum.cents <= cents) return Sum(0, 0);
        uint256 left = sum.cents - cents;
        return Sum(left, Math.mulDiv(sum.points, left, sum.cents));
    }
}
