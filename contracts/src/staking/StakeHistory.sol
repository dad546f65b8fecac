// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {SafeCast} from "@openzeppelin/contracts/utils/math/SafeCast.sol";
import {Checkpoints} from "@openzeppelin/contracts/utils/structs/Checkpoints.sol";

import {IStakingManager, ShareCheckpoint} from "../interfaces/IStakingManager.sol";
import {StakingBase} from "./StakingBase.sol";

/// @title  StakeHistory: shares of each staker at the end of past eras, for votes and rewards (SP-4, SP-38)
/// @notice Checkpoints include the pool's nonce, because shares from before a total loss are worth nothing. Only past
///         eras can be queried, so the answers are final.
abstract contract StakeHistory is StakingBase {
    using Checkpoints for Checkpoints.Trace208;
    using SafeCast for uint256;

    uint256 private constant NONCE = 112;
    uint256 internal constant PRICED_SHARES = 1e30;

    /// By era: shares 112 | nonce 32.
    mapping(uint256 provider => Checkpoints.Trace208) private _totals;
    mapping(uint256 provider => mapping(address staker => Checkpoints.Trace208)) private _held;
    /// Shares that were held at the start of an era and unstaked in it. They earn nothing of that era.
    mapping(uint256 provider => mapping(uint256 era => uint256)) private _totalUnstaked;
    mapping(uint256 provider => mapping(address staker => mapping(uint256 era => uint256))) private _unstaked;
    /// By era: 1 + the value of PRICED_SHARES at its first added reward, unstaking during a reward, or total loss.
    mapping(uint256 provider => Checkpoints.Trace208) private _prices;

    /// @inheritdoc IStakingManager
    function sharesAt(uint256 provider, address staker, uint256 era) external view returns (uint256) {
        uint256 held = _at(_held[provider][staker], era);
        return held >> NONCE == _at(_totals[provider], era) >> NONCE ? _sharesIn(held) : 0;
    }

    /// @inheritdoc IStakingManager
    function totalSharesAt(uint256 provider, uint256 era) external view returns (uint256) {
        return _sharesIn(_at(_totals[provider], era));
    }

    /// @inheritdoc IStakingManager
    function sharesThroughout(uint256 provider, uint256 era) external view returns (uint256 shares, uint256 nonce) {
        uint256 start = _at(_totals[provider], era - 1);
        nonce = _at(_totals[provider], era) >> NONCE;
        if (start >> NONCE == nonce) shares = _sharesIn(start) - _totalUnstaked[provider][era];
    }

    /// @inheritdoc IStakingManager
    function checkpointOf(uint256 provider, address staker, uint32 position)
        external
        view
        returns (ShareCheckpoint memory point)
    {
        Checkpoints.Trace208 storage trace = _held[provider][staker];
        if (position >= trace.length()) return point;
        Checkpoints.Checkpoint208 memory stored = trace.pos(position);
        (point.era, point.nonce, point.shares) = (stored._key, stored._value >> NONCE, _sharesIn(stored._value));
        point.unstaked = _unstaked[provider][staker][point.era];
    }

    /// @param remaining shares that the staker has now
    function _recordUnstake(uint256 provider, address staker, uint256 nonce, uint256 remaining) internal {
        uint256 era = _era();
        uint256 start = _at(_held[provider][staker], era - 1);
        if (start >> NONCE != nonce) return;
        uint256 kept = _sharesIn(start) - _unstaked[provider][staker][era];
        if (remaining >= kept) return;
        _unstaked[provider][staker][era] += kept - remaining;
        _totalUnstaked[provider][era] += kept - remaining;
    }

    function _checkpointPrice(uint256 provider, uint256 price) internal {
        if (_priceFrom(provider, _era()) == 0) _prices[provider].push(_era().toUint48(), (price + 1).toUint208());
    }

    /// @return 1 + the first price that was stored in this era or later; 0 for none
    function _priceFrom(uint256 provider, uint256 era) internal view returns (uint256) {
        return _prices[provider].lowerLookup(era.toUint48());
    }

    function _checkpointTotal(uint256 provider, uint256 era, uint256 nonce, uint256 shares) internal {
        _pushCheckpoint(_totals[provider], era, nonce, shares);
    }

    function _checkpointHeld(uint256 provider, address staker, uint256 era, uint256 nonce, uint256 shares) internal {
        _pushCheckpoint(_held[provider][staker], era, nonce, shares);
    }

    function _pushCheckpoint(Checkpoints.Trace208 storage trace, uint256 era, uint256 nonce, uint256 shares) private {
        trace.push(era.toUint48(), ((nonce << NONCE) | shares).toUint208());
    }

    function _at(Checkpoints.Trace208 storage trace, uint256 era) private view returns (uint256) {
        uint256 current = _era();
        if (era >= current) revert StakingManager_EraNotOver(era, current);
        return trace.upperLookupRecent(era.toUint48());
    }

    function _sharesIn(uint256 checkpoint) private pure returns (uint256) {
        return checkpoint & ((1 << NONCE) - 1);
    }
}
