// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {CloseReason, LeaseState} from "./Types.sol";

/// Both words have a type of their own, so that the compiler finds mix-ups.
type Lease0 is uint256;
type Lease1 is uint256;

using LeaseWord for Lease0 global;
using LeaseWord for Lease1 global;

/// @title  LeaseWord: reads and changes a lease's two words (layout in Types.sol)
/// @notice Functions on `w0` use the first word, those on `w1` the second. The first word changes only when the terms
///         change. All other state is in the second, so that confirming, billing, pausing and closing write one slot.
library LeaseWord {
    uint256 private constant DURATION = 176;
    uint256 private constant UNITS = 208;
    uint256 private constant VERSION = 240;

    uint256 private constant END = 80;
    uint256 private constant SETTLED = 120;
    uint256 private constant STOPPED = 160;
    uint256 private constant UNBILLED = 200;
    uint256 private constant STATE = 224;
    uint256 private constant REASON = 232;
    uint256 private constant PAUSED_BY = 240;
    uint256 private constant UNUSED = 248;

    uint256 private constant TIME_MASK = 0xffffffffff;
    uint256 private constant RATE_MASK = (1 << 80) - 1;

    uint256 internal constant BY_PROVIDER = 1;
    uint256 internal constant BY_ARBITER = 2;

    /// @notice Parties and payment token: one part of the first word, to be combined with `packTerms` and `packSize`.
    function packParties(uint256 wallet_, uint256 token_, uint256 provider_, uint256 fizz_)
        internal
        pure
        returns (uint256)
    {
        return wallet_ | (token_ << 48) | (provider_ << 64) | (fizz_ << 96);
    }

    function packTerms(uint256 fee_, uint256 payerFee_, uint256 fizzShare_, uint256 duration_)
        internal
        pure
        returns (uint256)
    {
        return (fee_ << 128) | (payerFee_ << 144) | (fizzShare_ << 160) | (duration_ << DURATION);
    }

    function packSize(uint256 units_, uint256 gpus_, uint256 decimals_) internal pure returns (uint256) {
        return (units_ << UNITS) | (gpus_ << 224) | (decimals_ << 232);
    }

    function wallet(Lease0 w0) internal pure returns (uint256) {
        return Lease0.unwrap(w0) & 0xffffffffffff;
    }

    function token(Lease0 w0) internal pure returns (uint256) {
        return (Lease0.unwrap(w0) >> 48) & 0xffff;
    }

    function provider(Lease0 w0) internal pure returns (uint256) {
        return (Lease0.unwrap(w0) >> 64) & 0xffffffff;
    }

    function fizz(Lease0 w0) internal pure returns (uint256) {
        return (Lease0.unwrap(w0) >> 96) & 0xffffffff;
    }

    /// @return bp of the gross amount, paid by the provider
    function fee(Lease0 w0) internal pure returns (uint256) {
        return (Lease0.unwrap(w0) >> 128) & 0xffff;
    }

    /// @return bp of the gross amount, paid by the payer in addition
    function payerFee(Lease0 w0) internal pure returns (uint256) {
        return (Lease0.unwrap(w0) >> 144) & 0xffff;
    }

    /// @return bp of the net amount that the light node's payee earns
    function fizzShare(Lease0 w0) internal pure returns (uint256) {
        return (Lease0.unwrap(w0) >> 160) & 0xffff;
    }

    /// @return seconds from the confirmation to `end`
    function duration(Lease0 w0) internal pure returns (uint256) {
        return (Lease0.unwrap(w0) >> DURATION) & 0xffffffff;
    }

    /// @return units taken from the provider's capacity
    function units(Lease0 w0) internal pure returns (uint256) {
        return (Lease0.unwrap(w0) >> UNITS) & 0xffff;
    }

    function gpus(Lease0 w0) internal pure returns (uint256) {
        return (Lease0.unwrap(w0) >> 224) & 0xff;
    }

    /// @return decimals of the payment token
    function decimals(Lease0 w0) internal pure returns (uint256) {
        return (Lease0.unwrap(w0) >> 232) & 0xff;
    }

    /// @return number of changes of spec or manifest
    function version(Lease0 w0) internal pure returns (uint256) {
        return Lease0.unwrap(w0) >> VERSION;
    }

    function withDuration(Lease0 w0, uint256 duration_) internal pure returns (Lease0) {
        return Lease0.wrap((Lease0.unwrap(w0) & ~(uint256(0xffffffff) << DURATION)) | (duration_ << DURATION));
    }

    function withUnits(Lease0 w0, uint256 units_, uint256 gpus_) internal pure returns (Lease0) {
        return Lease0.wrap((Lease0.unwrap(w0) & ~(uint256(0xffffff) << UNITS)) | (units_ << UNITS) | (gpus_ << 224));
    }

    /// @notice Counts one more change of spec or manifest. After 65,535 it starts at 0 again.
    function withNextVersion(Lease0 w0) internal pure returns (Lease0) {
        unchecked {
            return Lease0.wrap(Lease0.unwrap(w0) + (1 << VERSION));
        }
    }

    /// @notice The second word of a lease that must be confirmed until `confirmBy`.
    function packPending(uint256 rate_, uint256 confirmBy) internal pure returns (Lease1) {
        return Lease1.wrap(rate_ | (confirmBy << END) | (uint256(LeaseState.Pending) << STATE));
    }

    /// @notice The second word of a pending lease as LeaseBook stores it: with the block of its match in place of
    ///         `stoppedAt`, since a slot of its own would cost every match 22,100 gas. Views and events have it without.
    function withMatchBlock(Lease1 w1, uint256 number) internal pure returns (Lease1) {
        return Lease1.wrap((Lease1.unwrap(w1) & ~(TIME_MASK << STOPPED)) | (number << STOPPED));
    }

    function matchBlock(Lease1 w1) internal pure returns (uint256) {
        return stoppedAt(w1);
    }

    /// @return 1e-18 whole tokens per second
    function rate(Lease1 w1) internal pure returns (uint256) {
        return Lease1.unwrap(w1) & RATE_MASK;
    }

    /// @return unix seconds; while pending the deadline for the confirmation
    function end(Lease1 w1) internal pure returns (uint256) {
        return (Lease1.unwrap(w1) >> END) & TIME_MASK;
    }

    /// @return unix seconds; 0 while pending
    function settledTo(Lease1 w1) internal pure returns (uint256) {
        return (Lease1.unwrap(w1) >> SETTLED) & TIME_MASK;
    }

    /// @return unix seconds from which a paused or closed lease is not billed; else 0
    function stoppedAt(Lease1 w1) internal pure returns (uint256) {
        return (Lease1.unwrap(w1) >> STOPPED) & TIME_MASK;
    }

    /// @return refunded seconds after `settledTo`, which are not billed
    function unbilled(Lease1 w1) internal pure returns (uint256) {
        return (Lease1.unwrap(w1) >> UNBILLED) & 0xffffff;
    }

    function state(Lease1 w1) internal pure returns (LeaseState) {
        return LeaseState((Lease1.unwrap(w1) >> STATE) & 0xff);
    }

    function isIn(Lease1 w1, LeaseState state_) internal pure returns (bool) {
        return (Lease1.unwrap(w1) >> STATE) & 0xff == uint256(state_);
    }

    function reason(Lease1 w1) internal pure returns (CloseReason) {
        return CloseReason((Lease1.unwrap(w1) >> REASON) & 0xff);
    }

    /// @return BY_PROVIDER, BY_ARBITER, or 0 when not paused
    function pausedBy(Lease1 w1) internal pure returns (uint256) {
        return (Lease1.unwrap(w1) >> PAUSED_BY) & 0xff;
    }

    /// @return sixtieths of its last unit that the lease does not hold
    function unused(Lease1 w1) internal pure returns (uint256) {
        return Lease1.unwrap(w1) >> UNUSED;
    }

    function withUnused(Lease1 w1, uint256 sixtieths) internal pure returns (Lease1) {
        return Lease1.wrap((Lease1.unwrap(w1) & ((1 << UNUSED) - 1)) | (sixtieths << UNUSED));
    }

    /// @notice The lease's size for `IProviderRegistry.take` and `give`.
    function size(Lease0 w0, Lease1 w1) internal pure returns (uint256) {
        return units(w0) | (unused(w1) << 128);
    }

    function withRate(Lease1 w1, uint256 rate_) internal pure returns (Lease1) {
        return Lease1.wrap((Lease1.unwrap(w1) & ~RATE_MASK) | rate_);
    }

    function withEnd(Lease1 w1, uint256 end_) internal pure returns (Lease1) {
        return Lease1.wrap((Lease1.unwrap(w1) & ~(TIME_MASK << END)) | (end_ << END));
    }

    function withUnbilled(Lease1 w1, uint256 unbilled_) internal pure returns (Lease1) {
        return Lease1.wrap((Lease1.unwrap(w1) & ~(uint256(0xffffff) << UNBILLED)) | (unbilled_ << UNBILLED));
    }

    function withSettled(Lease1 w1, uint256 settledTo_, uint256 unbilled_) internal pure returns (Lease1) {
        uint256 settled = (Lease1.unwrap(w1) & ~(TIME_MASK << SETTLED)) | (settledTo_ << SETTLED);
        return withUnbilled(Lease1.wrap(settled), unbilled_);
    }

    /// @notice The lease runs and is billed.
    function toActive(Lease1 w1) internal pure returns (Lease1) {
        return _withState(w1, LeaseState.Active, 0, CloseReason.None, 0);
    }

    function toPaused(Lease1 w1, uint256 since, uint256 by) internal pure returns (Lease1) {
        return _withState(w1, LeaseState.Paused, since, CloseReason.None, by);
    }

    function toClosed(Lease1 w1, uint256 since, CloseReason reason_) internal pure returns (Lease1) {
        return _withState(w1, LeaseState.Closed, since, reason_, 0);
    }

    function _withState(Lease1 w1, LeaseState state_, uint256 stoppedAt_, CloseReason reason_, uint256 by)
        private
        pure
        returns (Lease1)
    {
        uint256 kept = Lease1.unwrap(w1) & ~((TIME_MASK << STOPPED) | (uint256(0xffffff) << STATE));
        uint256 reasonBits = (uint256(reason_) << REASON) | (by << PAUSED_BY);
        return Lease1.wrap(kept | (stoppedAt_ << STOPPED) | (uint256(state_) << STATE) | reasonBits);
    }
}
