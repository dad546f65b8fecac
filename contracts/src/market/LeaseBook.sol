// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";

import {ILeaseBook, Quote} from "../interfaces/ILeaseBook.sol";
import {BidWord} from "../lib/BidWord.sol";
import {BP, Bill} from "../lib/Bill.sol";
import {Lease0, Lease1, LeaseWord} from "../lib/LeaseWord.sol";
import {Order0, Order1} from "../lib/OrderWord.sol";
import {ProfileWord} from "../lib/ProfileWord.sol";
import {TermsWord} from "../lib/TermsWord.sol";
import {Bid, CloseReason, LeaseState, MAX_DURATION, Profile, ProfileFlags, Spec} from "../lib/Types.sol";
import {BlockTime} from "./BlockTime.sol";
import {ChainOutages} from "./ChainOutages.sol";
import {LeaseDowntime} from "./LeaseDowntime.sol";
import {LeaseQuotes} from "./LeaseQuotes.sol";
import {LeaseWiring} from "./LeaseWiring.sol";

/// @title  LeaseBook: running leases and their billing (SP-14, SP-19 to SP-24)
/// @notice See ILeaseBook for the accounting. Every function reads the lease's words, computes how many seconds remain
///         payable, writes the words, and moves the difference of two `lockOf` in Escrow. Immutable code, wired by
///         constructor. A lease can end even when registry or staking fail.
contract LeaseBook is ChainOutages, LeaseDowntime, LeaseQuotes {
    using BidWord for Bid;
    using BlockTime for BlockTime.Measurement;
    using ProfileWord for Profile;

    uint256 private constant TIER_1 = 1;

    struct Lease {
        Lease0 word0;
        Lease1 word1;
        /// Receives the light node's share; written only for a light node's lease.
        address payee;
        /// Time from which `paidSeconds` counts; 0 for the start of the lease.
        uint40 countedFrom;
        /// Only for `changesOf`.
        uint40 updatedIn;
        bool isCompletionAllowed;
        /// Its words cannot tell such a lease from one that its provider has paused from the start.
        bool isClosedUnconfirmed;
        uint40 manifestChangedIn;
        uint216 paidBefore;
    }

    mapping(uint256 lease => Lease) private _leases;
    BlockTime.Measurement private _blockTime;

    /// @param faultDelay_ seconds after the start during which the provider cannot blame the tenant
    /// @param downtimePeriod_ seconds of an hour of proven downtime: the 24th part of an era
    /// @param blockMilliseconds_ the usual time of a block until it is measured; 0 for a chain that makes blocks only
    ///        for transactions
    constructor(
        Wiring memory wiring,
        uint40 faultDelay_,
        uint256 downtimePeriod_,
        uint256 blockMilliseconds_,
        address sequencerFeed
    ) ChainOutages(sequencerFeed) LeaseWiring(wiring, faultDelay_) LeaseDowntime(downtimePeriod_) LeaseQuotes(wiring) {
        _blockTime.set(blockMilliseconds_);
    }

    // ---------------------------------------------------------------- a lease's start

    /// @inheritdoc ILeaseBook
    function open(uint256 lease, Order0 orderWord0, Order1 orderWord1, Bid bid) external returns (uint256 locked) {
        if (msg.sender != ORDER_BOOK) revert LeaseBook_NotBook(msg.sender);
        // Only pending leases need the block time, so it is measured when one begins.
        _blockTime.update();
        (Lease0 w0, Lease1 w1) = _createLease(lease, orderWord0, orderWord1, bid);
        emit LeaseCreated(lease, w0.wallet(), w0.provider(), w0, w1);
        _takeCapacity(w0, w1);
        return _lockOf(w0, w1, w0.duration());
    }

    /// @inheritdoc ILeaseBook
    function reopen(uint256 lease, Order0 orderWord0, Order1 orderWord1, Bid bid) external returns (bool stands) {
        if (msg.sender != ORDER_BOOK) revert LeaseBook_NotBook(msg.sender);
        (Lease0 w0, Lease1 w1) = _load(lease);
        if (w1.state() != LeaseState.Pending) revert LeaseBook_WrongState(lease, w1.state());
        // Other bidders have released their machines by then, and would be penalised for not confirming.
        if (block.timestamp > w1.end()) revert LeaseBook_ConfirmTooLate(lease, w1.end());
        uint256 needed = Bill.lockOf(bid.rate(), w0.duration(), w0.decimals(), w0.payerFee());
        uint256 held = _lockOf(w0, w1, w0.duration());
        if (needed > held + ESCROW.balanceOf(w0.wallet(), w0.token())) {
            _close(lease, w0, w1, CloseReason.WrongMatch);
            return false;
        }
        _releaseCapacity(w0, w1);
        delete _leases[lease].payee;
        (w0, w1) = _createLease(lease, orderWord0, orderWord1, bid);
        emit LeaseReopened(lease, w0.provider(), w0, w1);
        _takeCapacity(w0, w1);
        if (needed > held) {
            ESCROW.reserve(w0.wallet(), w0.token(), needed - held, ESCROW.ownerOf(w0.wallet()));
        } else if (held > needed) {
            ESCROW.release(w0.wallet(), w0.token(), held - needed);
        }
        return true;
    }

    /// @inheritdoc ILeaseBook
    function confirm(uint256 lease) external {
        (Lease0 w0, Lease1 w1) = _load(lease);
        if (w1.state() != LeaseState.Pending) revert LeaseBook_WrongState(lease, w1.state());
        if (msg.sender != ORDER_BOOK) _onlyProvider(lease, w0);
        if (block.timestamp > w1.end()) revert LeaseBook_ConfirmTooLate(lease, w1.end());
        uint256 end = block.timestamp + w0.duration();
        _leases[lease].word1 = w1.toActive().withEnd(end).withSettled(block.timestamp, 0);
        emit LeaseConfirmed(lease, w0.provider(), block.timestamp, end);
    }

    // ---------------------------------------------------------------- billing

    /// @inheritdoc ILeaseBook
    function settle(uint256 lease) external returns (uint256 net) {
        bool moved;
        (moved, net) = _settleUntil(lease, block.timestamp - HOLDBACK);
        if (!moved) revert LeaseBook_NothingToSettle(lease);
    }

    /// @inheritdoc ILeaseBook
    function settleMany(uint256[] calldata leases) external {
        for (uint256 i; i < leases.length; ++i) {
            _settleUntil(leases[i], block.timestamp - HOLDBACK);
        }
    }

    /// @inheritdoc ILeaseBook
    function pause(uint256 lease, uint256 since) external {
        (Lease0 w0, Lease1 w1) = _load(lease);
        bool takesOver = msg.sender == ARBITER && w1.pausedBy() == LeaseWord.BY_PROVIDER;
        if (w1.state() != LeaseState.Active && !takesOver) revert LeaseBook_WrongState(lease, w1.state());
        uint256 by = _callerRole(lease, w0);
        uint256 latest = Math.min(block.timestamp, w1.end());
        if (by == LeaseWord.BY_ARBITER && since < w1.settledTo()) since = w1.settledTo();
        if (takesOver) since = Math.min(since, w1.stoppedAt());
        if (since < w1.settledTo() || since > latest) revert LeaseBook_BadSince(since, w1.settledTo(), latest);
        _leases[lease].word1 = w1.toPaused(since, by);
        emit LeasePaused(lease, since);
    }

    /// @inheritdoc ILeaseBook
    function resume(uint256 lease) external {
        (Lease0 w0, Lease1 w1) = _load(lease);
        if (w1.state() != LeaseState.Paused) revert LeaseBook_WrongState(lease, w1.state());
        uint256 by = _callerRole(lease, w0);
        if (by != w1.pausedBy()) revert LeaseBook_NotPauser(lease, msg.sender);
        uint256 until = Math.min(block.timestamp, w1.end());
        uint256 secs = Math.min(until - w1.stoppedAt(), _payableSeconds(w0, w1));
        _storePause(lease, w1.stoppedAt(), until);
        uint256 refunded = _refundSeconds(lease, w0, w1.toActive(), secs);
        emit LeaseResumed(lease, secs, refunded);
    }

    /// @inheritdoc ILeaseBook
    function refund(uint256 lease, uint256 secs) external returns (uint256 amount) {
        if (msg.sender != ARBITER) revert LeaseBook_NotArbiter(msg.sender);
        (Lease0 w0, Lease1 w1) = _load(lease);
        if (w1.state() == LeaseState.None || w1.state() == LeaseState.Pending) {
            revert LeaseBook_WrongState(lease, w1.state());
        }
        // At most the time that has run and is not settled, minus the seconds refunded before.
        secs = Math.min(secs, _billedTo(w1, block.timestamp) - w1.settledTo());
        secs = secs > w1.unbilled() ? secs - w1.unbilled() : 0;
        amount = _refundSeconds(lease, w0, w1, secs);
        emit LeaseRefunded(lease, secs, amount);
    }

    /// @inheritdoc ILeaseBook
    function refundDowntime(uint256 lease, uint256 from, uint256 to) external returns (uint256 amount) {
        (Lease0 w0, Lease1 w1) = _load(lease);
        if (w1.settledTo() == 0) revert LeaseBook_WrongState(lease, w1.state());
        _onlyProvider(lease, w0);
        from = Math.max(from, Math.max(w1.end() - w0.duration(), refundedUntil[lease]));
        to = _billedTo(w1, Math.min(to, block.timestamp));
        if (from >= to) return 0;
        _storeRefund(lease, from, to);

        // Settlements have refunded the proven hours that they have passed.
        uint256 secs = to - from - _markedSeconds(w0.provider(), from, Math.min(to, w1.settledTo()));
        secs = Math.min(secs, _payableSeconds(w0, w1));
        amount = _refundSeconds(lease, w0, w1, secs);
        emit LeaseRefunded(lease, secs, amount);
    }

    // ---------------------------------------------------------------- changes

    /// @inheritdoc ILeaseBook
    function extend(uint256 lease, uint32 secs) external {
        (Lease0 w0, Lease1 w1) = _load(lease);
        _requireRunning(lease, w1);
        uint256 provider = w0.provider();
        if (REGISTRY.profile(provider).flags() & ProfileFlags.DRAINING != 0) {
            revert LeaseBook_Draining(lease, provider);
        }
        uint256 end = w1.end() + secs;
        // Measured from the last settlement, so that refunded seconds always fit into their field.
        if (end - w1.settledTo() > MAX_DURATION) revert LeaseBook_TooLong(end - w1.settledTo(), MAX_DURATION);
        uint256 before = _payableSeconds(w0, w1);
        uint256 amount = _released(w0, w1, before + secs, before);
        _leases[lease].word0 = w0.withDuration(w0.duration() + secs);
        _leases[lease].word1 = w1.withEnd(end);
        emit LeaseExtended(lease, end, amount);
        ESCROW.reserve(w0.wallet(), w0.token(), amount, msg.sender);
    }

    /// @inheritdoc ILeaseBook
    // slither-disable-next-line reentrancy-no-eth
    function update(Quote calldata quote, Spec calldata spec, bytes calldata) external {
        uint256 lease = quote.lease;
        (Lease0 w0, Lease1 w1) = _load(lease);
        if (w1.state() != LeaseState.Active) revert LeaseBook_WrongState(lease, w1.state());
        _requireRunning(lease, w1);
        _onlyTenant(lease, w0);
        Size memory size = _checkUpdate();

        // The time until now is paid under the old terms, without holdback.
        _settleUntil(lease, block.timestamp);
        w1 = _leases[lease].word1;
        uint256 held = _lockOf(w0, w1, _payableSeconds(w0, w1));
        _leases[lease].updatedIn = uint40(block.number);
        _leases[lease].isCompletionAllowed = false;
        // A rate has 80 bits and a time 40.
        // forge-lint: disable-next-line(unsafe-typecast)
        _leases[lease].paidBefore += uint216(_lockOf(w0, w1, paidSeconds(lease)));

        REGISTRY.give(w0.provider(), w0.size(w1), w0.gpus());
        w0 = w0.withUnits(size.units, size.gpus).withNextVersion();
        w1 = w1.withRate(quote.rate).withUnused(size.unused);
        _takeCapacity(w0, w1);
        _leases[lease].countedFrom = uint40(w1.settledTo() + w1.unbilled());
        _leases[lease].word0 = w0;
        _leases[lease].word1 = w1;
        emit LeaseUpdated(lease, quote.rate, w0.version(), spec);

        uint256 needed = _lockOf(w0, w1, _payableSeconds(w0, w1));
        uint256 free = ESCROW.balanceOf(w0.wallet(), w0.token());
        UPDATE_RULES.checkBracket(spec.resources, w0.token(), free + held);
        if (needed > held) ESCROW.reserve(w0.wallet(), w0.token(), needed - held, msg.sender);
        else if (held > needed) ESCROW.release(w0.wallet(), w0.token(), held - needed);
    }

    /// @inheritdoc ILeaseBook
    function setManifestHash(uint256 lease, bytes32 manifestHash) external {
        Lease0 w0 = _loadForTenant(lease).withNextVersion();
        _leases[lease].word0 = w0;
        _leases[lease].isCompletionAllowed = false;
        _leases[lease].manifestChangedIn = uint40(block.number);
        emit ManifestChanged(lease, manifestHash, w0.version());
    }

    // ---------------------------------------------------------------- a lease's end

    /// @inheritdoc ILeaseBook
    function allowCompletion(uint256 lease) external {
        _loadForTenant(lease);
        _leases[lease].isCompletionAllowed = true;
        emit CompletionAllowed(lease);
    }

    /// @inheritdoc ILeaseBook
    function close(uint256 lease) external {
        (Lease0 w0, Lease1 w1) = _load(lease);
        CloseReason reason = CloseReason.TenantClosed;
        if (w1.isIn(LeaseState.Pending) && block.timestamp > w1.end()) reason = _reasonOfMiss(w1);
        // The tenant leaves after proven downtime: the provider's fault.
        else if (w1.pausedBy() == LeaseWord.BY_ARBITER) reason = CloseReason.ProviderLost;
        uint256 amount;
        (reason, amount) = _storeClosed(lease, w0, w1, reason);
        ESCROW.releaseTo(w0.wallet(), w0.token(), amount, msg.sender);
        _releaseCapacity(w0, w1);
        if (reason == CloseReason.NotConfirmed) _punishFor(lease, w0, w1, reason);
    }

    /// @inheritdoc ILeaseBook
    function closeByProvider(uint256 lease, CloseReason reason) external {
        (Lease0 w0, Lease1 w1) = _load(lease);
        _onlyProvider(lease, w0);
        bool pending = w1.isIn(LeaseState.Pending);
        if (reason == CloseReason.Completed) {
            if (!_leases[lease].isCompletionAllowed || pending || w1.pausedBy() == LeaseWord.BY_ARBITER) {
                revert LeaseBook_BadReason(reason);
            }
            _close(lease, w0, w1, reason);
            return;
        }
        if (reason != CloseReason.ProviderClosed) {
            bool tenantsFault = reason == CloseReason.ImageUnavailable || reason == CloseReason.CrashLoop
                || reason == CloseReason.ManifestMissing || reason == CloseReason.PolicyViolation;
            // A tenant is not at fault when the lease never ran or its provider was proven down.
            if (!tenantsFault || pending || w1.pausedBy() == LeaseWord.BY_ARBITER) revert LeaseBook_BadReason(reason);
            uint256 from = w1.end() - w0.duration() + FAULT_DELAY;
            if (block.timestamp < from) revert LeaseBook_FaultTooEarly(lease, from);
        } else if (pending && block.timestamp > w1.end()) {
            reason = _reasonOfMiss(w1);
        }
        CloseReason finalReason = _close(lease, w0, w1, reason);
        if (finalReason == CloseReason.Expired) return;
        // A provider that bids next to nothing and then blames the tenant is penalised as if it had given up the lease.
        bool isFree = reason != CloseReason.ProviderClosed && !pending && !_earnedNothing(lease, w0, w1);
        if (finalReason == reason && !isFree) _punishFor(lease, w0, w1, reason);
    }

    /// @inheritdoc ILeaseBook
    function expire(uint256 lease) external {
        (Lease0 w0, Lease1 w1) = _load(lease);
        LeaseState state = w1.state();
        CloseReason reason = CloseReason.Expired;
        if (state == LeaseState.Pending) {
            if (block.timestamp <= w1.end()) revert LeaseBook_ConfirmStillOpen(lease, w1.end());
            reason = _reasonOfMiss(w1);
        } else if (state != LeaseState.None && state != LeaseState.Closed && block.timestamp < w1.end()) {
            if (state != LeaseState.Paused || block.timestamp <= w1.stoppedAt() + MAX_PAUSE) {
                revert LeaseBook_NotExpired(lease, w1.end());
            }
            reason = CloseReason.ProviderLost;
        }
        _close(lease, w0, w1, reason);
        // For a lease that the arbiter paused, the arbiter decides on the penalty.
        if (reason != CloseReason.Expired && w1.pausedBy() != LeaseWord.BY_ARBITER) _punishFor(lease, w0, w1, reason);
    }

    // ---------------------------------------------------------------- views

    /// @inheritdoc ILeaseBook
    function leaseWords(uint256 lease) external view returns (Lease0 word0, Lease1 word1) {
        (word0, word1) = _load(lease);
        if (word1.isIn(LeaseState.Pending)) word1 = word1.withMatchBlock(0);
    }

    /// @inheritdoc ILeaseBook
    function lockedOf(uint256 lease) external view returns (uint256 amount) {
        (Lease0 w0, Lease1 w1) = _load(lease);
        return _lockOf(w0, w1, _payableSeconds(w0, w1));
    }

    /// @inheritdoc ILeaseBook
    function paidSeconds(uint256 lease) public view returns (uint256) {
        (Lease0 w0, Lease1 w1) = _load(lease);
        uint256 from = _countedFrom(lease, w0, w1);
        uint256 to = w1.settledTo() == 0 ? 0 : w1.settledTo() + w1.unbilled();
        return to > from ? to - from : 0;
    }

    /// @inheritdoc ILeaseBook
    function isCompletionAllowed(uint256 lease) external view returns (bool) {
        return _leases[lease].isCompletionAllowed;
    }

    /// @inheritdoc ILeaseBook
    function isClosedUnconfirmed(uint256 lease) external view returns (bool) {
        return _leases[lease].isClosedUnconfirmed;
    }

    /// @inheritdoc ILeaseBook
    function changesOf(uint256 lease) external view returns (uint256, uint256, uint256) {
        Lease storage l = _leases[lease];
        return (l.updatedIn, l.manifestChangedIn, l.paidBefore);
    }

    /// @inheritdoc ILeaseBook
    function payeeOf(uint256 lease) external view returns (address) {
        return _leases[lease].payee;
    }

    /// @inheritdoc ILeaseBook
    function blockMilliseconds() external view returns (uint256) {
        return _blockTime.milliseconds;
    }

    // ---------------------------------------------------------------- internals

    function _createLease(uint256 lease, Order0 orderWord0, Order1 orderWord1, Bid bid)
        private
        returns (Lease0 w0, Lease1 w1)
    {
        w0 = _packWord0(lease, orderWord0.withUnused(0), orderWord1, bid);
        w1 = LeaseWord.packPending(bid.rate(), block.timestamp + CONFIRM_WINDOW).withUnused(orderWord0.unused());
        Lease storage l = _leases[lease];
        l.word0 = w0;
        l.word1 = w1.withMatchBlock(block.number);
    }

    /// @dev Combines the order's terms with the winning bid and subtracts the tier 1 rebate from the fee (SP-6).
    function _packWord0(uint256 lease, Order0 orderWord0, Order1 orderWord1, Bid bid) private returns (Lease0) {
        uint256 fizzShare;
        if (bid.fizz() != 0) (_leases[lease].payee, fizzShare) = _fizzShare(bid.provider(), bid.fizz());
        uint256 fee = orderWord1.fee();
        if (bid.trustTier() == TIER_1) fee -= fee * TermsWord.tier1Rebate(PAYMENT_TOKENS.termsWord()) / BP;

        uint256 word = LeaseWord.packParties(orderWord0.wallet(), orderWord0.token(), bid.provider(), bid.fizz());
        word |= LeaseWord.packTerms(fee, orderWord1.payerFee(), fizzShare, orderWord0.duration());
        return Lease0.wrap(word | LeaseWord.packSize(orderWord0.units(), orderWord0.gpus(), orderWord0.decimals()));
    }

    function _load(uint256 lease) private view returns (Lease0 w0, Lease1 w1) {
        Lease storage l = _leases[lease];
        return (l.word0, l.word1);
    }

    /// @dev The first word of a lease that is not closed, if the caller is its tenant.
    function _loadForTenant(uint256 lease) private view returns (Lease0) {
        (Lease0 w0, Lease1 w1) = _load(lease);
        if (w1.state() == LeaseState.None || w1.state() == LeaseState.Closed) {
            revert LeaseBook_WrongState(lease, w1.state());
        }
        _onlyTenant(lease, w0);
        return w0;
    }

    function _onlyTenant(uint256 lease, Lease0 w0) private view {
        if (ESCROW.ownerOf(w0.wallet()) != msg.sender) revert LeaseBook_NotTenant(lease, msg.sender);
    }

    function _onlyProvider(uint256 lease, Lease0 w0) private view {
        if (REGISTRY.hotKeyOf(w0.provider()) != msg.sender) revert LeaseBook_NotProvider(lease, msg.sender);
    }

    function _callerRole(uint256 lease, Lease0 w0) private view returns (uint256) {
        if (msg.sender == ARBITER) return LeaseWord.BY_ARBITER;
        _onlyProvider(lease, w0);
        return LeaseWord.BY_PROVIDER;
    }

    /// @dev Why a lease closes that was not confirmed in time. After an outage of the chain that is nobody's fault.
    function _reasonOfMiss(Lease1 w1) private view returns (CloseReason) {
        uint256 matchedAt = w1.end() - CONFIRM_WINDOW;
        bool hadOutage = _hadOutage(matchedAt, w1.matchBlock(), _blockTime.milliseconds);
        return hadOutage ? CloseReason.Expired : CloseReason.NotConfirmed;
    }

    /// @dev Uses the penalty that was valid when the lease began, or when it was matched if it never began.
    /// @param w1 second word before the lease ended
    function _punishFor(uint256 lease, Lease0 w0, Lease1 w1, CloseReason reason) private {
        if (reason == CloseReason.NotConfirmed) _bar(w0.provider(), lease);
        uint256 length = w1.isIn(LeaseState.Pending) ? CONFIRM_WINDOW : w0.duration();
        _punish(w0.provider(), reason, w1.end() - length);
    }

    /// @dev Whether the price of all billed seconds is less than the smallest unit of the token.
    /// @param w1 second word while the lease ran
    function _earnedNothing(uint256 lease, Lease0 w0, Lease1 w1) private view returns (bool) {
        uint256 from = _countedFrom(lease, w0, w1);
        uint256 to = _billedTo(w1, block.timestamp);
        return to <= from || Bill.grossOf(w1.rate(), to - from, w0.decimals()) == 0;
    }

    /// @dev The lease is active or paused, and its time has not run out.
    function _requireRunning(uint256 lease, Lease1 w1) private view {
        LeaseState state = w1.state();
        bool started = state == LeaseState.Active || state == LeaseState.Paused;
        if (!started || block.timestamp >= w1.end()) revert LeaseBook_WrongState(lease, state);
    }

    /// @dev Seconds for which the lease still locks money.
    function _payableSeconds(Lease0 w0, Lease1 w1) private pure returns (uint256) {
        if (w1.isIn(LeaseState.Pending)) return w0.duration();
        uint256 until = w1.isIn(LeaseState.Closed) ? w1.stoppedAt() : w1.end();
        return until - w1.settledTo() - w1.unbilled();
    }

    /// @dev Time up to which the lease is billed, at most `time`.
    function _billedTo(Lease1 w1, uint256 time) private pure returns (uint256) {
        uint256 stopped = w1.stoppedAt();
        return Math.min(time, stopped == 0 ? w1.end() : stopped);
    }

    /// @dev Start of the lease, or time of its last update, plus the seconds refunded since.
    function _countedFrom(uint256 lease, Lease0 w0, Lease1 w1) private view returns (uint256 from) {
        from = _leases[lease].countedFrom;
        if (from == 0) from = w1.end() - w0.duration();
    }

    /// @dev Difference between the locks for `before` and for `left` payable seconds.
    function _released(Lease0 w0, Lease1 w1, uint256 before, uint256 left) private pure returns (uint256) {
        (uint256 from, uint256 to) = Bill.grossRange(w1.rate(), before, left, w0.decimals());
        return Bill.released(from, to, w0.payerFee());
    }

    function _lockOf(Lease0 w0, Lease1 w1, uint256 secs) private pure returns (uint256) {
        return Bill.lockOf(w1.rate(), secs, w0.decimals(), w0.payerFee());
    }

    /// @dev Pays for the time until `time` and refunds proven downtime. Refunded seconds are skipped first.
    /// @return moved false when there was nothing to settle
    function _settleUntil(uint256 lease, uint256 time) private returns (bool moved, uint256 net) {
        (Lease0 w0, Lease1 w1) = _load(lease);
        time = _billedTo(w1, time);
        if (w1.settledTo() == 0 || time <= w1.settledTo()) return (false, 0);
        uint256 before = _payableSeconds(w0, w1);
        uint256 down = Math.min(_downSeconds(lease, w0.provider(), w1.settledTo(), time), before);
        uint256 secs = time - w1.settledTo();
        uint256 skipped = Math.min(w1.unbilled() + down, secs);
        // Lies within the lease's time, which fits into 40 bits.
        // forge-lint: disable-next-line(unsafe-typecast)
        if (down != 0) _leases[lease].countedFrom = uint40(_countedFrom(lease, w0, w1) + down);
        _leases[lease].word1 = w1.withSettled(time, w1.unbilled() + down - skipped);
        if (down != 0) {
            uint256 amount = _released(w0, w1, before, before - down);
            emit LeaseRefunded(lease, down, amount);
            ESCROW.release(w0.wallet(), w0.token(), amount);
            before -= down;
        }
        net = _pay(lease, w0, w1.rate(), before, before + skipped - secs, time);
        return (true, net);
    }

    /// @dev Pays the bill that reduces the payable seconds from `before` to `left`.
    function _pay(uint256 lease, Lease0 w0, uint256 rate, uint256 before, uint256 left, uint256 until)
        private
        returns (uint256 net)
    {
        (uint256 from, uint256 to) = Bill.grossRange(rate, before, left, w0.decimals());
        uint256 fee;
        uint256 share;
        (net, fee, share) = Bill.split(from, to, w0.fee(), w0.payerFee(), w0.fizzShare());
        emit LeaseSettled(lease, w0.provider(), until, net, fee, share);
        ESCROW.credit(w0.provider(), w0.token(), net, fee);
        if (share != 0) ESCROW.credit(uint160(_leases[lease].payee), w0.token(), share, 0);
    }

    /// @dev Refunds `secs` payable seconds and stores them in `w1` as unbilled.
    function _refundSeconds(uint256 lease, Lease0 w0, Lease1 w1, uint256 secs) private returns (uint256 amount) {
        uint256 before = _payableSeconds(w0, w1);
        amount = _released(w0, w1, before, before - secs);
        // Lies within the lease's time, which fits into 40 bits.
        // forge-lint: disable-next-line(unsafe-typecast)
        _leases[lease].countedFrom = uint40(_countedFrom(lease, w0, w1) + secs);
        _leases[lease].word1 = w1.withUnbilled(w1.unbilled() + secs);
        if (amount != 0) ESCROW.release(w0.wallet(), w0.token(), amount);
    }

    /// @dev Refunded seconds after a lease's close would not have been billed anyway. If they counted against
    ///      `paidSeconds`, a provider could hide what it was paid, and so escape a rating.
    function _dropRefundsAfter(uint256 lease, Lease1 w1, uint256 until) private returns (Lease1) {
        uint256 kept = until - w1.settledTo();
        // Refunded seconds have 24 bits.
        // forge-lint: disable-next-line(unsafe-typecast)
        _leases[lease].countedFrom -= uint40(w1.unbilled() - kept);
        return w1.withUnbilled(kept);
    }

    /// @dev Closes a lease that is not closed by its tenant.
    /// @return finalReason reason that was stored
    function _close(uint256 lease, Lease0 w0, Lease1 w1, CloseReason reason) private returns (CloseReason finalReason) {
        uint256 amount;
        (finalReason, amount) = _storeClosed(lease, w0, w1, reason);
        if (amount != 0) ESCROW.release(w0.wallet(), w0.token(), amount);
        _releaseCapacity(w0, w1);
    }

    /// @dev Stores the lease as closed. `amount` is to be refunded; seconds payable until now stay locked for `settle`.
    function _storeClosed(uint256 lease, Lease0 w0, Lease1 w1, CloseReason reason)
        private
        returns (CloseReason, uint256 amount)
    {
        LeaseState state = w1.state();
        if (state == LeaseState.None || state == LeaseState.Closed) revert LeaseBook_WrongState(lease, state);
        uint256 before = _payableSeconds(w0, w1);
        uint256 until = block.timestamp;
        uint256 matchedAt;
        if (state == LeaseState.Pending) {
            matchedAt = w1.end() - CONFIRM_WINDOW;
            _leases[lease].isClosedUnconfirmed = true;
            // The lease never ran. With a start now no seconds are payable.
            w1 = w1.withEnd(until + w0.duration()).withSettled(until, 0);
        } else {
            bool lost = w1.pausedBy() == LeaseWord.BY_ARBITER;
            if (until >= w1.end()) reason = lost ? CloseReason.ProviderLost : CloseReason.Expired;
            until = _billedTo(w1, until);
            if (until != block.timestamp) emit LeaseClosedLate(lease, block.timestamp);
            if (w1.settledTo() + w1.unbilled() > until) w1 = _dropRefundsAfter(lease, w1, until);
        }
        w1 = w1.toClosed(until, reason);
        amount = _released(w0, w1, before, _payableSeconds(w0, w1));
        _leases[lease].word1 = w1;
        emit LeaseClosed(lease, w0.wallet(), w0.provider(), reason, until, amount);
        if (matchedAt != 0) _reportNeverRan(lease, matchedAt);
        return (reason, amount);
    }
}
