// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {SafeCast} from "@openzeppelin/contracts/utils/math/SafeCast.sol";

import {Bill} from "../lib/Bill.sol";
import {Lease0, Lease1} from "../lib/LeaseWord.sol";
import {Order0, Order1} from "../lib/OrderWord.sol";
import {LeaseState, OrderState} from "../lib/Types.sol";
import {DailySum, DailySums} from "./DailySum.sol";
import {KeyRights} from "./KeyRights.sol";

/// @title  KeySpending: counts what a spending key locks against its daily limit
/// @notice Money that comes back is taken out of the hour in which it was counted, and never more than was counted for
///         its lease. So over any 24 hours the wallet's free balance falls by at most the limit, whatever is freed.
abstract contract KeySpending is KeyRights {
    using SafeCast for uint256;

    /// Largest number of orders whose match one call looks at, which bounds its gas.
    uint256 private constant MATCHES_PER_CALL = 8;
    /// Number of leases whose close by somebody else the key notices. It bounds the gas of a call at the limit.
    uint256 private constant WATCHED_LEASES = 16;

    /// What was counted for a lease in the latest hour in which it locked money.
    struct Charge {
        uint128 amount;
        uint32 hour;
        /// Whether `amount` is still the order's whole reserve, of which a match frees a part.
        bool awaitsMatch;
        /// The order that the signer placed after this one; 0 for none yet.
        uint64 nextOrder;
        /// The lease's place in `_watched`, unless a later one has taken it.
        uint8 place;
    }

    DailySum private _counted;
    mapping(uint256 lease => Charge) private _charges;
    /// The signer's orders form a queue. This is the oldest one whose match may still free money; 0 for none.
    uint64 private _oldestOrder;
    uint64 private _newestOrder;
    uint8 private _nextPlace;
    /// A ring of the latest leases that were counted. The books do not tell the key when a provider closes one.
    uint64[WATCHED_LEASES] private _watched;

    /// @dev Counts an order's whole reserve, and remembers to look at its match later.
    function _countOrder(uint256 order, uint256 reserve) internal {
        _count(order, reserve);
        _charges[order].awaitsMatch = true;
        if (_oldestOrder == 0) _oldestOrder = order.toUint64();
        else _charges[_newestOrder].nextOrder = order.toUint64();
        _newestOrder = order.toUint64();
    }

    /// @dev Reverts if the amount exceeds what is left of the daily limit.
    function _count(uint256 lease, uint256 amount) internal {
        _uncountMatches();
        if (amount > _left()) {
            _uncountCloses();
            if (amount > _left()) revert SpendingKey_OverLimit(amount, _left());
        }
        uint32 hour = _counted.add(amount);
        Charge storage charge = _charges[lease];
        if (charge.hour != hour) charge.amount = 0;
        charge.hour = hour;
        charge.amount += amount.toUint128();
        if (_watched[charge.place] != lease) _watch(lease);
        emit Counted(lease, amount);
    }

    /// @param freed amount that has come back from the lease to the wallet's free balance
    function _uncount(uint256 lease, uint256 freed) internal {
        Charge storage charge = _charges[lease];
        uint256 amount = Math.min(freed, charge.amount);
        if (amount == 0) return;
        charge.amount -= amount.toUint128();
        _counted.takeBack(charge.hour, amount);
        emit Uncounted(lease, amount);
    }

    /// @dev What is left of the lease's charge was spent. It goes on counting, and cannot be taken back again.
    function _uncountClose(uint256 lease, uint256 freed) internal {
        _uncount(lease, freed);
        _charges[lease].amount = 0;
    }

    /// @dev Has to run before a lease's charge or rate changes, since it compares the reserve with the first rate.
    /// @return isDecided false while the order's price is not final
    function _uncountMatch(uint256 order) internal returns (bool isDecided) {
        uint256 freed;
        (isDecided, freed) = _freedByMatch(order);
        if (!isDecided) return false;
        _charges[order].awaitsMatch = false;
        _uncount(order, freed);
    }

    /// @return amount that would count against the limit in a call now
    function _used() internal view returns (uint256 amount) {
        amount = _counted.sum();
        uint256 order = _oldestOrder;
        for (uint256 i; i < MATCHES_PER_CALL && order != 0; ++i) {
            (bool isDecided, uint256 freed) = _freedByMatch(order);
            if (!isDecided) break;
            if (DailySums.stillCounts(_charges[order].hour)) amount -= freed;
            order = _charges[order].nextOrder;
        }
        for (uint256 place; place < WATCHED_LEASES; ++place) {
            amount -= _freedByClose(_watched[place]);
        }
    }

    /// @dev Whether `_count` would take the amount now. It reads other leases only if that can change the answer.
    function _isWithinLimit(uint256 amount) internal view returns (bool) {
        return amount <= _left() || _used() + amount <= _limits.dailyLimit;
    }

    function _left() private view returns (uint256) {
        return Math.saturatingSub(_limits.dailyLimit, _counted.sum());
    }

    function _watch(uint256 lease) private {
        uint8 place = _nextPlace;
        _watched[place] = lease.toUint64();
        _charges[lease].place = place;
        _nextPlace = ((place + 1) % WATCHED_LEASES).toUint8();
    }

    function _uncountCloses() private {
        for (uint256 place; place < WATCHED_LEASES; ++place) {
            uint256 lease = _watched[place];
            uint256 freed = _freedByClose(lease);
            if (freed == 0) continue;
            _uncountMatch(lease);
            _uncountClose(lease, freed);
        }
    }

    /// @return part of the lease's charge that its close has freed and that still counts, without what its match has
    // slither-disable-next-line unused-return,calls-loop
    function _freedByClose(uint256 lease) private view returns (uint256) {
        Charge storage charge = _charges[lease];
        if (charge.amount == 0 || !DailySums.stillCounts(charge.hour)) return 0;
        (Lease0 word0, Lease1 word1) = LEASES.leaseWords(lease);
        if (!word1.isIn(LeaseState.Closed)) return 0;
        uint256 unusedSeconds = word1.end() - word1.stoppedAt();
        uint256 refund = Bill.lockOf(word1.rate(), unusedSeconds, word0.decimals(), word0.payerFee());
        (, uint256 freedByMatch) = _freedByMatch(lease);
        return Math.min(refund, charge.amount - freedByMatch);
    }

    function _uncountMatches() private {
        uint64 order = _oldestOrder;
        for (uint256 i; i < MATCHES_PER_CALL && order != 0; ++i) {
            if (!_uncountMatch(order)) break;
            order = _charges[order].nextOrder;
        }
        _oldestOrder = order;
    }

    /// @return isDecided false while the order is open or its lease is pending, since a match can still be amended
    /// @return freed part of the order's reserve that has come back and still counts
    // slither-disable-next-line unused-return,calls-loop
    function _freedByMatch(uint256 order) private view returns (bool isDecided, uint256 freed) {
        Charge storage charge = _charges[order];
        if (!charge.awaitsMatch) return (true, 0);
        (Order0 order0, Order1 order1,) = ORDERS.orderWords(order);
        if (order0.state() == OrderState.Open) return (false, 0);
        bool hasBids = order1.occupancy() != 0;
        if (order0.state() != OrderState.Matched) {
            uint256 forfeit = hasBids && MARKET_HAS_FORFEITS ? ORDERS.forfeitOf(order) : 0;
            return (true, Math.saturatingSub(charge.amount, forfeit));
        }

        (Lease0 lease0, Lease1 lease1) = LEASES.leaseWords(order);
        if (lease1.isIn(LeaseState.Pending)) return (false, 0);
        uint256 rent = Bill.lockOf(lease1.rate(), order0.duration(), lease0.decimals(), lease0.payerFee());
        // A match without bids is an accepted direct order, whose match fee has come back.
        uint256 matchFee = hasBids ? order1.matchFee() : 0;
        return (true, Math.saturatingSub(charge.amount, rent + matchFee));
    }
}
