// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {LibBit} from "solady/utils/LibBit.sol";

import {ILeaseBook} from "../interfaces/ILeaseBook.sol";
import {LeaseWiring} from "./LeaseWiring.sol";

/// @title  LeaseDowntime: hours of proven downtime, by provider (SB-3)
/// @notice One bit per provider and hour marks downtime. Each settlement reads the bits and refunds these hours, so
///         that no transaction per lease is needed. Seconds that a pause refunded before are not refunded twice. In
///         networks with short eras an hour is the 24th part of an era.
abstract contract LeaseDowntime is LeaseWiring {
    /// Number of latest pauses that a settlement checks, which limits its gas. If a provider pauses more often between
    /// two settlements, some seconds may be refunded twice.
    uint256 private constant MAX_PAUSES = 16;

    /// Length of an hour in seconds.
    uint256 private immutable HOUR;

    /// Key: provider << 32 | hour >> 8. Each word has bits for 256 hours.
    mapping(uint256 key => uint256) private _down;
    /// Finished pauses, and ranges that the provider refunded: from 40 | to 40, in unix seconds.
    mapping(uint256 lease => uint256[]) private _pauses;
    /// @inheritdoc ILeaseBook
    mapping(uint256 lease => uint256) public refundedUntil;

    constructor(uint256 hour) {
        HOUR = hour;
    }

    /// @inheritdoc ILeaseBook
    function recordDowntime(uint256 hour, uint256[] calldata providers) external {
        if (msg.sender != ARBITER) revert LeaseBook_NotArbiter(msg.sender);
        if (hour >= block.timestamp / HOUR) revert LeaseBook_HourNotOver(hour);
        for (uint256 i; i < providers.length; ++i) {
            _down[_keyOf(providers[i], hour)] |= 1 << (hour & 0xff);
        }
        emit DowntimeRecorded(hour, providers);
    }

    /// @inheritdoc ILeaseBook
    function wasDown(uint256 provider, uint256 hour) public view returns (bool) {
        return (_down[_keyOf(provider, hour)] >> (hour & 0xff)) & 1 != 0;
    }

    /// @inheritdoc ILeaseBook
    function downtimePeriod() external view returns (uint256) {
        return HOUR;
    }

    /// @dev Seconds of proven downtime in [from, to) that no pause has refunded.
    function _downSeconds(uint256 lease, uint256 provider, uint256 from, uint256 to)
        internal
        view
        returns (uint256 secs)
    {
        secs = _markedSeconds(provider, from, to);
        if (secs == 0) return 0;
        uint256[] storage pauses = _pauses[lease];
        uint256 count = pauses.length;
        // Pauses can overlap, but none ends before an earlier one. From the latest on, each counts only up to the start
        // of the later ones.
        for (uint256 i = 1; i <= count && i <= MAX_PAUSES; ++i) {
            uint256 pause = pauses[count - i];
            uint256 start = Math.max(from, pause & 0xffffffffff);
            uint256 end = Math.min(to, pause >> 40);
            if (start >= end) continue;
            secs -= _markedSeconds(provider, start, end);
            to = start;
        }
    }

    /// @dev Stores a finished pause, whose seconds were refunded.
    function _storePause(uint256 lease, uint256 from, uint256 to) internal {
        _pauses[lease].push(from | (to << 40));
    }

    /// @dev Stores a range that the provider refunded, so that neither it nor a settlement refunds it again.
    function _storeRefund(uint256 lease, uint256 from, uint256 to) internal {
        refundedUntil[lease] = to;
        uint256[] storage pauses = _pauses[lease];
        // `_downSeconds` needs the ends in order.
        if (pauses.length == 0 || pauses[pauses.length - 1] >> 40 <= to) _storePause(lease, from, to);
    }

    /// @dev Seconds of [from, to) in hours of downtime. Its gas grows with the words, not with the hours.
    function _markedSeconds(uint256 provider, uint256 from, uint256 to) internal view returns (uint256 secs) {
        if (from >= to) return 0;
        (uint256 first, uint256 last) = (from / HOUR, (to - 1) / HOUR);
        // Starts with the first hour, then continues with the first hour of each following word.
        for (uint256 hour = first; hour <= last; hour = (hour | 0xff) + 1) {
            uint256 bits = _down[_keyOf(provider, hour)] >> (hour & 0xff);
            if (bits != 0) secs += LibBit.popCount(bits & ~(type(uint256).max << (last - hour + 1))) * HOUR;
        }
        if (secs == 0) return 0;
        if (wasDown(provider, first)) secs -= from - first * HOUR;
        if (wasDown(provider, last)) secs -= (last + 1) * HOUR - to;
    }

    function _keyOf(uint256 provider, uint256 hour) private pure returns (uint256) {
        return (provider << 32) | (hour >> 8);
    }
}
