// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {SafeCast} from "@openzeppelin/contracts/utils/math/SafeCast.sol";
import {LibBitmap} from "solady/utils/LibBitmap.sol";

import {IArbiter, Seizure} from "../interfaces/IArbiter.sol";
import {IStakeRegistry} from "../interfaces/IStakeRegistry.sol";
import {RequestHistory} from "../interfaces/IStakingManager.sol";
import {Eras} from "../staking/Eras.sol";
import {SlashLimit} from "./SlashLimit.sol";

/// @title  Seizures: holds seized stake until it is released, or given back to those who lost it (SP-51)
/// @notice See IArbiter. The tokens stay in StakingManager.
abstract contract Seizures is SlashLimit, Eras {
    using LibBitmap for LibBitmap.Bitmap;
    using SafeCast for uint256;

    struct Record {
        uint32 provider;
        uint40 time; // unix seconds
        uint32 era;
        uint96 tokens; // wei that are still held
        uint32 number; // among the provider's seizures
        address judge;
        uint96 payout;
        uint64 previous;
        uint192 shareLoss; // wei that PRICED_SHARES of the active pool lost
        uint64 thawingScale;
        uint192 thawingLoss; // and of the thawing pool
        uint256 sharePrice; // wei that PRICED_SHARES had left
    }

    uint256 private constant PRICED_SHARES = 1e30;
    uint256 private constant REFUND_TIME = 365 days;
    /// Seizures that `_releaseDue` looks at.
    uint256 private constant MAX_RELEASES = 16;

    /// @inheritdoc IArbiter
    mapping(address judge => address) public frozenBy;
    /// @inheritdoc IArbiter
    uint256 public seizureCount;
    /// @inheritdoc IArbiter
    mapping(uint256 provider => uint256) public latestSeizureOf;
    mapping(uint256 seizure => Record) private _seizures;
    LibBitmap.Bitmap private _givenBack;
    mapping(uint256 seizure => mapping(address staker => bool)) private _refundedStakers;
    mapping(uint256 seizure => mapping(uint256 request => bool)) private _refundedRequests;

    /// @inheritdoc IArbiter
    function giveBack(uint256 first, uint256 last) external restricted {
        if (first == 0 || first > last) revert Arbiter_NothingSeized(first);
        if (last > seizureCount) revert Arbiter_NothingSeized(last);
        _givenBack.setBatch(first, last - first + 1);
        emit SeizuresGivenBack(first, last);
    }

    /// @inheritdoc IArbiter
    function claimRefund(uint256 seizure, address staker, uint256[] calldata requests)
        external
        returns (uint256 tokens)
    {
        Record storage r = _seizures[seizure];
        if (!_givenBack.get(seizure) || r.tokens == 0) revert Arbiter_NoRefund(seizure);
        if (!_refundedStakers[seizure][staker]) {
            _refundedStakers[seizure][staker] = true;
            tokens = Math.mulDiv(STAKING.sharesAt(r.provider, staker, r.era - 1), r.shareLoss, PRICED_SHARES);
        }
        for (uint256 i; i < requests.length; ++i) {
            tokens += _refundRequest(seizure, staker, requests[i]);
        }
        tokens = Math.min(tokens, r.tokens);
        r.tokens -= tokens.toUint96();
        emit StakeRefunded(seizure, staker, tokens);
        STAKING.returnSeized(r.provider, tokens, staker);
    }

    /// @inheritdoc IArbiter
    function seizureOf(uint256 seizure) public view returns (Seizure memory s) {
        Record storage r = _seizures[seizure];
        (s.provider, s.judge, s.tokens, s.previous) = (r.provider, r.judge, r.tokens, r.previous);
        s.givenBack = _givenBack.get(seizure);
        (s.payout, s.releaseAt) = s.givenBack ? (0, r.time + REFUND_TIME) : (uint256(r.payout), r.time + window);
    }

    /// @inheritdoc IArbiter
    function isFrozen(address judge) public view returns (bool) {
        return frozenBy[judge] != address(0);
    }

    /// @dev Before the tokens leave the provider's `stake`.
    function _recordSeizure(uint256 provider, uint256 tokens, uint256 stake) internal {
        uint256 seizure = ++seizureCount;
        Record storage r = _seizures[seizure];
        (r.provider, r.time, r.era) = (provider.toUint32(), block.timestamp.toUint40(), _era().toUint32());
        r.tokens = tokens.toUint96();
        // The owner may be the tenant and the reporter too, and must not gain from its delegators.
        (r.judge, r.payout) = (msg.sender, Math.min(tokens / 2, _ownStake(provider) * tokens / stake).toUint96());
        r.previous = latestSeizureOf[provider].toUint64();
        r.number = _seizures[r.previous].number + 1;
        _recordShareLoss(r, tokens, stake);
        _recordThawingLoss(r, tokens, stake);
        latestSeizureOf[provider] = seizure;
        emit Seized(seizure, provider, msg.sender, tokens, block.timestamp + window);
    }

    function _release(uint256 seizure, address payee, uint256 wanted) internal returns (uint256 paid) {
        Seizure memory s = seizureOf(seizure);
        if (s.tokens == 0) revert Arbiter_NothingSeized(seizure);
        if (block.timestamp < _heldUntil(s)) revert Arbiter_StillHeld(seizure, _heldUntil(s));
        _seizures[seizure].tokens = 0;
        paid = Math.min(wanted, s.payout);
        emit SeizureReleased(seizure);
        STAKING.releaseSeized(s.provider, s.tokens, payee, paid);
    }

    function _releaseDue(uint256 provider, uint256 tokens, address payee, uint256 wanted) internal {
        uint256 seizure = latestSeizureOf[provider];
        for (uint256 i; i < MAX_RELEASES && seizure != 0; ++i) {
            Seizure memory s = seizureOf(seizure);
            if (s.tokens != 0 && s.tokens <= tokens && block.timestamp >= _heldUntil(s)) {
                tokens -= s.tokens;
                wanted -= _release(seizure, payee, wanted);
            }
            seizure = s.previous;
        }
    }

    /// @dev A request from before the seizure's era holds no shares that the staker had at its start.
    function _refundRequest(uint256 seizure, address staker, uint256 request) private returns (uint256) {
        Record storage r = _seizures[seizure];
        RequestHistory memory h = STAKING.historyOf(request);
        bool wasThere = h.era < r.era && (h.endedBefore == 0 || h.endedBefore > r.number) && r.thawingLoss != 0;
        if (h.staker != staker || h.provider != r.provider || !wasThere || _refundedRequests[seizure][request]) {
            return 0;
        }
        _refundedRequests[seizure][request] = true;
        return Math.mulDiv(h.shares >> (r.thawingScale - h.scale), r.thawingLoss, PRICED_SHARES);
    }

    /// @dev At the price of the era's start, less the era's earlier seizures. A reward does not raise it.
    function _recordShareLoss(Record storage r, uint256 tokens, uint256 stake) private {
        uint256 price = STAKING.tokensAt(r.provider, PRICED_SHARES, r.era - 1);
        Record storage previous = _seizures[r.previous];
        if (previous.era == r.era) price = Math.min(price, previous.sharePrice);
        r.shareLoss = Math.mulDiv(price, tokens, stake).toUint192();
        r.sharePrice = price - r.shareLoss;
    }

    function _recordThawingLoss(Record storage r, uint256 tokens, uint256 stake) private {
        (,, uint256 thawing, uint256 shares) = STAKING.poolOf(r.provider);
        if (shares == 0) return;
        r.thawingLoss = Math.mulDiv(thawing * PRICED_SHARES / shares, tokens, stake).toUint192();
        r.thawingScale = STAKING.thawingScaleOf(r.provider).toUint64();
    }

    function _ownStake(uint256 provider) private view returns (uint256) {
        (uint256 own,) = STAKING.stakeOf(provider);
        return own + STAKING.unbondingOf(provider, IStakeRegistry(REGISTRY).ownerOf(provider));
    }

    function _heldUntil(Seizure memory s) private view returns (uint256) {
        return isFrozen(s.judge) ? type(uint256).max : s.releaseAt;
    }
}
