// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {OrderState, Terms} from "./Types.sol";

/// Both words have a type of their own, so that the compiler finds mix-ups.
type Order0 is uint256;
type Order1 is uint256;

using OrderWord for Order0 global;
using OrderWord for Order1 global;

/// @title  OrderWord: reads and packs an order's two words (layout in Types.sol)
/// @notice Functions on `w0` use the first word, those on `w1` the second.
library OrderWord {
    /// Token ids need only six bits. In OrderBook's storage the highest six of their field have `unused`.
    uint256 private constant UNUSED = 58;
    uint256 private constant STATE = 136;
    uint256 private constant OCCUPANCY = 192;

    /// @notice Terms of an open order: one part of the first word, to be combined with `packMarket` and `packSize`.
    /// @dev The caller has checked that the requirements fit into 18 bits and the flags into 6.
    function packTerms(uint256 wallet_, Terms calldata terms) internal pure returns (uint256) {
        return wallet_ | (uint256(terms.token) << 48) | (uint256(terms.duration) << 104)
            | (uint256(OrderState.Open) << STATE) | (uint256(terms.region) << 192)
            | (uint256(terms.requirements) << 208) | (uint256(terms.flags) << 226);
    }

    function packMarket(uint256 closeBlock_, uint256 policy_, uint256 setEra_, uint256 decimals_)
        internal
        pure
        returns (uint256)
    {
        return (closeBlock_ << 64) | (policy_ << 144) | (setEra_ << 160) | (decimals_ << 184);
    }

    function packSize(uint256 units_, uint256 gpus_) internal pure returns (uint256) {
        return (units_ << 232) | (gpus_ << 248);
    }

    function pack1(uint256 maxRate_, uint256 fee_, uint256 payerFee_, uint256 matchFee_)
        internal
        pure
        returns (Order1)
    {
        return Order1.wrap(maxRate_ | (fee_ << 80) | (payerFee_ << 96) | (matchFee_ << 112));
    }

    /// @notice The first word as OrderBook stores it and hands it to LeaseBook. Views and events have it without.
    /// @param sixtieths of the order's last unit that it does not need
    function withUnused(Order0 w0, uint256 sixtieths) internal pure returns (Order0) {
        return Order0.wrap((Order0.unwrap(w0) & ~(uint256(0x3f) << UNUSED)) | (sixtieths << UNUSED));
    }

    function unused(Order0 w0) internal pure returns (uint256) {
        return (Order0.unwrap(w0) >> UNUSED) & 0x3f;
    }

    function wallet(Order0 w0) internal pure returns (uint256) {
        return Order0.unwrap(w0) & 0xffffffffffff;
    }

    function token(Order0 w0) internal pure returns (uint256) {
        return (Order0.unwrap(w0) >> 48) & 0xffff;
    }

    function closeBlock(Order0 w0) internal pure returns (uint256) {
        return (Order0.unwrap(w0) >> 64) & 0xffffffffff;
    }

    /// @return seconds
    function duration(Order0 w0) internal pure returns (uint256) {
        return (Order0.unwrap(w0) >> 104) & 0xffffffff;
    }

    function state(Order0 w0) internal pure returns (OrderState) {
        return OrderState((Order0.unwrap(w0) >> STATE) & 0xff);
    }

    function withState(Order0 w0, OrderState state_) internal pure returns (Order0) {
        return Order0.wrap((Order0.unwrap(w0) & ~(uint256(0xff) << STATE)) | (uint256(state_) << STATE));
    }

    function policy(Order0 w0) internal pure returns (uint256) {
        return (Order0.unwrap(w0) >> 144) & 0xffff;
    }

    /// @return era whose set of operators may match the order
    function setEra(Order0 w0) internal pure returns (uint256) {
        return (Order0.unwrap(w0) >> 160) & 0xffffff;
    }

    /// @return decimals of the payment token
    function decimals(Order0 w0) internal pure returns (uint256) {
        return (Order0.unwrap(w0) >> 184) & 0xff;
    }

    function region(Order0 w0) internal pure returns (uint256) {
        return (Order0.unwrap(w0) >> 192) & 0xffff;
    }

    /// @return 14 bits of attributes, and the trust tier in the 4 bits above
    function requirements(Order0 w0) internal pure returns (uint256) {
        return (Order0.unwrap(w0) >> 208) & 0x3ffff;
    }

    function flags(Order0 w0) internal pure returns (uint256) {
        return (Order0.unwrap(w0) >> 226) & 0x3f;
    }

    function units(Order0 w0) internal pure returns (uint256) {
        return (Order0.unwrap(w0) >> 232) & 0xffff;
    }

    function gpus(Order0 w0) internal pure returns (uint256) {
        return Order0.unwrap(w0) >> 248;
    }

    /// @return 1e-18 whole tokens per second
    function maxRate(Order1 w1) internal pure returns (uint256) {
        return Order1.unwrap(w1) & ((1 << 80) - 1);
    }

    /// @return bp of the gross amount, paid by the provider
    function fee(Order1 w1) internal pure returns (uint256) {
        return (Order1.unwrap(w1) >> 80) & 0xffff;
    }

    /// @return bp of the gross amount, paid by the payer in addition
    function payerFee(Order1 w1) internal pure returns (uint256) {
        return (Order1.unwrap(w1) >> 96) & 0xffff;
    }

    /// @return token units for the keeper that resolves the order
    function matchFee(Order1 w1) internal pure returns (uint256) {
        return (Order1.unwrap(w1) >> 112) & ((1 << 80) - 1);
    }

    /// @return bit s is set when slot s holds a bid
    function occupancy(Order1 w1) internal pure returns (uint256) {
        return Order1.unwrap(w1) >> OCCUPANCY;
    }

    /// @notice Marks a slot as occupied by a bid.
    function withOccupied(Order1 w1, uint256 slot) internal pure returns (Order1) {
        return Order1.wrap(Order1.unwrap(w1) | (1 << (slot + OCCUPANCY)));
    }
}
