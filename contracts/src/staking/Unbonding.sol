// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {SafeCast} from "@openzeppelin/contracts/utils/math/SafeCast.sol";

import {IStakingManager, RequestHistory} from "../interfaces/IStakingManager.sol";
import {SharePool, SharePools} from "./SharePool.sol";
import {SlashRecords} from "./SlashRecords.sol";

/// @title  Unbonding: the thawing pools, and the requests that hold their shares (SP-3, SP-47)
/// @notice Nobody may be refused by a thawing pool, however cheap slashes have made its shares. So the pool merges them
///         when they are too many. Its scale is the number of bits by which they were shifted so far.
abstract contract Unbonding is SlashRecords {
    using SafeCast for uint256;
    using SharePools for SharePool;

    /// Shares of a thawing pool at one of its scales.
    struct Scaled {
        uint112 shares;
        uint64 scale;
    }

    struct Request {
        address staker;
        uint32 provider;
        uint32 target; // 0: pay the staker
        uint32 era; // in which it was made
        Scaled held;
        uint40 until; // unix seconds
        uint112 minShares; // of the target's active pool
        uint32 endedBefore; // see RequestHistory; the request is kept for refunds
        uint40 vestedAt; // unix seconds
        uint32 vestingParts; // of its tokens, in PARTS
        uint112 locked; // wei that have left the thawing pool and only wait until they are vested
    }

    /// A total loss shifts all bits away.
    uint256 private constant LOSS_BITS = 128;
    uint256 private constant MERGE_BITS = 20;
    /// Wei of vesting stake that an account can undelegate for each unbonding time.
    uint256 private constant VESTING_RATE = 10_000e18;
    uint256 private constant MAX_VESTING_TIMES = 4;
    uint256 private constant PARTS = 1e9;

    /// @inheritdoc IStakingManager
    uint256 public immutable unbondingTime;

    mapping(uint256 provider => SharePool) internal _thawing;
    mapping(uint256 provider => uint256) private _mergedBits;
    mapping(uint256 provider => mapping(address staker => Scaled)) private _unbonding;
    mapping(uint256 request => Request) private _requests;
    uint256 private _requestCount;
    /// Unix seconds at which all that the staker has undelegated is vested.
    mapping(address staker => uint256) private _vestedAt;

    constructor(uint256 unbondingTime_) {
        unbondingTime = unbondingTime_;
    }

    /// @inheritdoc IStakingManager
    function requestOf(uint256 request)
        external
        view
        returns (address staker, uint256 provider, uint256 target, uint256 tokens, uint256 until)
    {
        Request storage r = _requests[request];
        if (r.endedBefore == 0) {
            return (r.staker, r.provider, r.target, _valueOf(r.provider, r.held) + r.locked, r.until);
        }
    }

    /// @inheritdoc IStakingManager
    function historyOf(uint256 request) external view returns (RequestHistory memory) {
        Request storage r = _requests[request];
        return RequestHistory(r.staker, r.provider, r.era, r.endedBefore, r.held.shares, r.held.scale);
    }

    /// @inheritdoc IStakingManager
    function thawingScaleOf(uint256 provider) public view returns (uint256) {
        return _thawing[provider].nonce * LOSS_BITS + _mergedBits[provider];
    }

    /// @inheritdoc IStakingManager
    function unbondingOf(uint256 provider, address staker) external view returns (uint256) {
        return _valueOf(provider, _unbonding[provider][staker]);
    }

    /// @dev Makes a request of the caller for tokens that have left the active pool.
    /// @param vesting those of them that vest
    function _beginUnbonding(uint256 provider, uint256 tokens, uint256 vesting)
        internal
        returns (uint256 request, Request storage r)
    {
        SharePool storage pool = _thawing[provider];
        while (pool.isDiluted()) {
            pool.shares = (uint256(pool.shares) >> MERGE_BITS).toUint112();
            _mergedBits[provider] += MERGE_BITS;
        }
        uint256 shares = pool.deposit(tokens);
        _store(
            provider, _unbonding[provider][msg.sender], _sharesNow(provider, _unbonding[provider][msg.sender]) + shares
        );
        (request, r) = _newRequest(provider, tokens, block.timestamp + unbondingTime);
        _store(provider, r.held, shares);
        if (vesting != 0) {
            (r.vestedAt, r.vestingParts) = (_vest(vesting).toUint40(), (vesting * PARTS / tokens).toUint32());
        }
    }

    /// @dev Ends a request of the caller, who then has to get the tokens. Those that are not vested yet become a new
    ///      request, which no slash reaches.
    function _endUnbonding(uint256 request) internal returns (uint256 tokens, uint256 target, uint256 minShares) {
        Request storage r = _requests[request];
        if (r.staker != msg.sender || r.endedBefore != 0) revert StakingManager_UnknownRequest(request);
        if (block.timestamp < r.until) revert StakingManager_StillUnbonding(request, r.until);
        uint256 provider = r.provider;
        r.endedBefore = _seizureCount(provider) + 1;
        uint256 shares = _sharesNow(provider, r.held);
        Scaled storage all = _unbonding[provider][msg.sender];
        _store(provider, all, _sharesNow(provider, all) - shares);
        (tokens, target, minShares) = (_thawing[provider].redeem(shares) + r.locked, r.target, r.minShares);
        if (block.timestamp < r.vestedAt) {
            uint256 locked = tokens * r.vestingParts / PARTS;
            (, Request storage rest) = _newRequest(provider, locked, r.vestedAt);
            (rest.target, rest.locked) = (r.target, locked.toUint112());
            (tokens, minShares) = (tokens - locked, minShares - minShares * r.vestingParts / PARTS);
            rest.minShares = (r.minShares - minShares).toUint112();
        }
        emit StakeWithdrawn(provider, msg.sender, request, tokens);
    }

    function _newRequest(uint256 provider, uint256 tokens, uint256 until)
        private
        returns (uint256 request, Request storage r)
    {
        request = ++_requestCount;
        r = _requests[request];
        (r.staker, r.provider, r.era, r.until) = (msg.sender, provider.toUint32(), _era().toUint32(), until.toUint40());
        emit UnbondingStarted(provider, msg.sender, request, tokens, until);
    }

    /// @dev Earlier requests count, so that many small ones take as long as a large one.
    function _vest(uint256 tokens) private returns (uint256 until) {
        until = Math.max(_vestedAt[msg.sender], block.timestamp) + tokens * unbondingTime / VESTING_RATE;
        until = Math.min(until, block.timestamp + MAX_VESTING_TIMES * unbondingTime);
        _vestedAt[msg.sender] = until;
    }

    function _store(uint256 provider, Scaled storage place, uint256 shares) private {
        (place.shares, place.scale) = (shares.toUint112(), thawingScaleOf(provider).toUint64());
    }

    function _valueOf(uint256 provider, Scaled storage held) private view returns (uint256) {
        return _thawing[provider].tokensFor(_sharesNow(provider, held));
    }

    function _sharesNow(uint256 provider, Scaled storage held) private view returns (uint256) {
        return uint256(held.shares) >> (thawingScaleOf(provider) - held.scale);
    }
}
