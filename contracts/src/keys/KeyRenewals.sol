// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {SafeCast} from "@openzeppelin/contracts/utils/math/SafeCast.sol";

import {ISpendingKey, Renewal, RenewalInfo, RenewalState} from "../interfaces/ISpendingKeys.sol";
import {Bill} from "../lib/Bill.sol";
import {Lease0, Lease1} from "../lib/LeaseWord.sol";
import {Order0} from "../lib/OrderWord.sol";
import {ProfileWord} from "../lib/ProfileWord.sol";
import {LeaseState, MAX_DURATION, Profile, ProfileFlags} from "../lib/Types.sol";
import {KeySpending} from "./KeySpending.sol";

/// @title  KeyRenewals: leases of a spending key that anybody may extend, one period at a time
abstract contract KeyRenewals is KeySpending {
    using ProfileWord for Profile;
    using SafeCast for uint256;

    /// By rounding, an extension may lock this many units more than the price of its seconds.
    uint256 private constant MAX_ROUNDING = 3;

    /// A `Renewal` with the signer under which it was set, in one slot.
    struct Mark {
        uint32 period;
        uint40 until;
        uint128 budget;
        uint32 signerVersion;
    }

    mapping(uint256 lease => Mark) private _marks;

    /// @inheritdoc ISpendingKey
    function setRenewal(uint256 lease, Renewal calldata renewal) external onlySignerOrOwner {
        Order0 order = _requireOwnOrder(lease);
        _requireOwnToken(order.token());
        _marks[lease] = Mark(renewal.period, renewal.until, renewal.budget, _signerVersion);
        emit RenewalSet(lease, renewal);
    }

    /// @inheritdoc ISpendingKey
    // slither-disable-next-line reentrancy-no-eth
    function renew(uint256 lease) external {
        RenewalInfo memory next = renewalOf(lease);
        if (next.state != RenewalState.Due) revert SpendingKey_NotRenewable(lease, next.state);
        _uncountMatch(lease);
        uint256 freeBefore = _freeBalance();
        LEASES.extend(lease, next.secs.toUint32());
        uint256 locked = freeBefore - _freeBalance();
        _marks[lease].budget -= locked.toUint128();
        _count(lease, locked);
        emit Renewed(lease, next.secs, locked);
    }

    /// @inheritdoc ISpendingKey
    function renewalOf(uint256 lease) public view returns (RenewalInfo memory next) {
        Mark memory mark = _marks[lease];
        if (mark.period == 0) return next;
        (Lease0 word0, Lease1 word1) = LEASES.leaseWords(lease);
        next.renewal = Renewal(mark.period, mark.until, mark.budget);
        next.dueAt = Math.saturatingSub(word1.end(), mark.period / 2);
        (next.secs, next.amount) = _nextExtension(mark, word0, word1);
        next.state = _stateOf(mark, word0, word1, next);
    }

    /// @dev A whole period, or the part of one that the last time and the budget leave.
    function _nextExtension(Mark memory mark, Lease0 word0, Lease1 word1)
        private
        pure
        returns (uint256 secs, uint256 amount)
    {
        secs = Math.min(mark.period, Math.saturatingSub(mark.until, word1.end()));
        amount = _mostLocked(word0, word1, secs);
        if (amount <= mark.budget) return (secs, amount);
        // The price of fewer seconds is rounded anew, so the rounding is set aside twice.
        secs = secs * Math.saturatingSub(mark.budget, 2 * MAX_ROUNDING) / amount;
        amount = _mostLocked(word0, word1, secs);
    }

    function _mostLocked(Lease0 word0, Lease1 word1, uint256 secs) private pure returns (uint256) {
        if (secs == 0) return 0;
        return Bill.lockOf(word1.rate(), secs, word0.decimals(), word0.payerFee()) + MAX_ROUNDING;
    }

    function _stateOf(Mark memory mark, Lease0 word0, Lease1 word1, RenewalInfo memory next)
        private
        view
        returns (RenewalState)
    {
        if (!_holds(mark)) return RenewalState.KeyEnded;
        if (!word1.isIn(LeaseState.Active) || block.timestamp >= word1.end()) return RenewalState.NotActive;
        if (next.secs == 0) return RenewalState.Finished;
        uint256 flags = REGISTRY.profile(word0.provider()).flags();
        // Proven downtime suspends a provider. It would otherwise go on renewing, also after taking its stake away.
        if (flags & ProfileFlags.SUSPENDED != 0 || flags & ProfileFlags.STAKED == 0) return RenewalState.NotActive;
        if (word1.rate() > _limits.maxRate) return RenewalState.OverLimit;
        if (!_isWithinLimit(next.amount)) return RenewalState.OverLimit;
        if (_freeBalance() < next.amount) return RenewalState.NoFunds;
        // The book would refuse these two. They get no state of their own, which released programs would not know.
        if (flags & ProfileFlags.DRAINING != 0) return RenewalState.Waiting;
        if (word1.end() + next.secs - word1.settledTo() > MAX_DURATION) return RenewalState.Waiting;
        return block.timestamp < next.dueAt ? RenewalState.Waiting : RenewalState.Due;
    }

    /// @dev Whether the key is still the one under which the lease was marked.
    function _holds(Mark memory mark) private view returns (bool) {
        if (_signer == address(0) || mark.signerVersion != _signerVersion) return false;
        return block.timestamp < _limits.expiresAt && ESCROW.ownerOf(_wallet) == address(this);
    }
}
