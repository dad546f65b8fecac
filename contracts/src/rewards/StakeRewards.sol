// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IERC20} from "@openzeppelin/contracts/token/ERC20/IERC20.sol";
import {SafeERC20} from "@openzeppelin/contracts/token/ERC20/utils/SafeERC20.sol";
import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {SafeCast} from "@openzeppelin/contracts/utils/math/SafeCast.sol";
import {Checkpoints} from "@openzeppelin/contracts/utils/structs/Checkpoints.sol";

import {IStakeRegistry} from "../interfaces/IStakeRegistry.sol";
import {AutoClaim, IStakeRewards} from "../interfaces/IStakeRewards.sol";
import {IStakingManager, ShareCheckpoint} from "../interfaces/IStakingManager.sol";
import {BP} from "../lib/Bill.sol";
import {EraClock} from "../staking/EraClock.sol";
import {Eras} from "../staking/Eras.sol";
import {IndexPoint, RewardIndex} from "./RewardIndex.sol";

/// @title  StakeRewards: shares a provider's rewards among its owner and its delegators (SP-4, SP-37)
/// @notice See IStakeRewards. Immutable code without an administrator. The tokens are in StakingManager's pool of
///         unclaimed rewards. Rewards are counted here in shares of that pool, so a slash changes nothing here.
contract StakeRewards is IStakeRewards, Eras {
    using Checkpoints for Checkpoints.Trace208;
    using RewardIndex for IndexPoint[];
    using SafeCast for uint256;
    using SafeERC20 for IERC20;

    struct Account {
        uint112 reward; // counted and not paid
        uint32 era; // up to which rewards are counted
        uint32 position; // of the staker's checkpoint that holds after it
    }

    /// A provider's rewards between two total losses of them.
    struct Ledger {
        uint256 lastEra;
        mapping(uint256 stakeNonce => IndexPoint[]) indexes;
        mapping(address staker => Account) accounts;
    }

    uint256 private constant DEFAULT_COMMISSION = 1000;
    /// Others can add checkpoints by `delegateFor`; without a limit they could make a claim too large for a block.
    uint256 private constant MAX_CHECKPOINTS = 64;

    IERC20 private immutable TOKEN;
    IStakingManager private immutable STAKING;
    IStakeRegistry private immutable REGISTRY;
    address private immutable ERA_MANAGER;
    uint256 private immutable DEAD_SHARES;
    uint256 private immutable NOTICE_ERAS;

    mapping(uint256 provider => mapping(uint256 nonce => Ledger)) private _ledgers;
    /// By era: bp + 1.
    mapping(uint256 provider => Checkpoints.Trace208) private _commissions;
    /// @inheritdoc IStakeRewards
    mapping(uint256 provider => mapping(address staker => AutoClaim)) public autoClaimOf;

    constructor(EraClock clock, IERC20 token, IStakingManager staking, IStakeRegistry registry, address eraManager)
        Eras(clock)
    {
        (TOKEN, STAKING, REGISTRY, ERA_MANAGER) = (token, staking, registry, eraManager);
        DEAD_SHARES = staking.DEAD_SHARES();
        NOTICE_ERAS = Math.ceilDiv(staking.unbondingTime(), clock.LENGTH()) + 1;
        token.forceApprove(address(staking), type(uint256).max);
    }

    /// @inheritdoc IStakeRewards
    function share(uint256 provider, uint256 era, uint256 tokens) external {
        if (msg.sender != ERA_MANAGER) revert StakeRewards_NotEraManager(msg.sender);
        (uint256 reward, uint256 nonce) = STAKING.depositUnclaimed(provider, tokens);
        (uint256 shares, uint256 stakeNonce) = STAKING.sharesThroughout(provider, era);
        shares = Math.saturatingSub(shares, DEAD_SHARES);
        uint256 bp = shares == 0 ? BP : commissionAt(provider, era);
        address owner = REGISTRY.ownerOf(provider);
        Ledger storage ledger = _ledgers[provider][nonce];
        ledger.lastEra = era;
        ledger.accounts[owner].reward += (reward * bp / BP).toUint112();
        if (shares != 0) ledger.indexes[stakeNonce].add(era, reward - reward * bp / BP, shares);
        emit RewardsShared(provider, era, owner, tokens * bp / BP, tokens - tokens * bp / BP, shares, stakeNonce);
    }

    /// @inheritdoc IStakeRewards
    function claim(uint256 provider, address staker) external returns (uint256 tokens) {
        (,, uint256 nonce) = STAKING.unclaimedOf(provider);
        Ledger storage ledger = _ledgers[provider][nonce];
        (Account memory account,) = _count(ledger, provider, staker);
        ledger.accounts[staker] = Account(0, account.era, account.position);
        if (account.reward == 0) return 0;
        bool restakes = autoClaimOf[provider][staker] == AutoClaim.Restake;
        tokens = STAKING.redeemUnclaimed(provider, account.reward, restakes ? address(this) : staker);
        // Less might buy no share.
        bool restaked = restakes && tokens > DEAD_SHARES;
        emit RewardsClaimed(provider, staker, tokens, restaked);
        if (restaked) STAKING.delegateFor(provider, staker, tokens, 0);
        else if (restakes) TOKEN.safeTransfer(staker, tokens);
    }

    /// @inheritdoc IStakeRewards
    function setCommission(uint256 provider, uint256 bp) external {
        if (msg.sender != REGISTRY.ownerOf(provider)) revert StakeRewards_NotOwner(provider, msg.sender);
        if (bp > BP) revert StakeRewards_BadCommission(bp);
        uint256 fromEra = _era() + NOTICE_ERAS;
        _commissions[provider].push(fromEra.toUint48(), (bp + 1).toUint208());
        emit CommissionSet(provider, fromEra, bp);
    }

    /// @inheritdoc IStakeRewards
    function setAutoClaim(uint256 provider, AutoClaim mode) external {
        autoClaimOf[provider][msg.sender] = mode;
        emit AutoClaimSet(provider, msg.sender, mode);
    }

    /// @inheritdoc IStakeRewards
    function claimable(uint256 provider, address staker) external view returns (uint256 tokens, bool more) {
        (uint256 pooled, uint256 shares, uint256 nonce) = STAKING.unclaimedOf(provider);
        Account memory account;
        (account, more) = _count(_ledgers[provider][nonce], provider, staker);
        if (shares != 0) tokens = account.reward * pooled / shares;
    }

    /// @inheritdoc IStakeRewards
    function commissionAt(uint256 provider, uint256 era) public view returns (uint256) {
        uint256 stored = _commissions[provider].upperLookupRecent(era.toUint48());
        return stored == 0 ? DEFAULT_COMMISSION : stored - 1;
    }

    /// @inheritdoc IStakeRewards
    function commissionsAfter(uint256 provider, uint256 era)
        external
        view
        returns (uint256[] memory fromEras, uint256[] memory bps)
    {
        Checkpoints.Trace208 storage all = _commissions[provider];
        uint32 length = all.length().toUint32();
        uint32 count;
        while (count < length && all.pos(length - 1 - count)._key > era) ++count;
        (fromEras, bps) = (new uint256[](count), new uint256[](count));
        for (uint32 i; i < count; ++i) {
            Checkpoints.Checkpoint208 memory stored = all.pos(length - 1 - i);
            (fromEras[i], bps[i]) = (stored._key, stored._value - 1);
        }
    }

    /// @dev The staker's account with the rewards of the eras since its last claim. The shares of a checkpoint earn from
    ///      the era after it up to that of the next checkpoint, in which those that were unstaked earn nothing.
    function _count(Ledger storage ledger, uint256 provider, address staker)
        private
        view
        returns (Account memory account, bool more)
    {
        account = ledger.accounts[staker];
        uint256 lastEra = ledger.lastEra;
        ShareCheckpoint memory held = STAKING.checkpointOf(provider, staker, account.position);
        if (held.era == 0 || held.era >= lastEra) return (account, false);
        uint256 sum;
        for (uint256 i; i < MAX_CHECKPOINTS && account.era < lastEra; ++i) {
            ShareCheckpoint memory next = STAKING.checkpointOf(provider, staker, account.position + 1);
            uint256 until = next.era == 0 ? lastEra : Math.min(next.era, lastEra);
            IndexPoint[] storage index = ledger.indexes[held.nonce];
            uint256 end = index.sumAt(until);
            sum += held.shares * (end - index.sumAt(Math.max(held.era, account.era)));
            account.era = until.toUint32();
            if (until != next.era) break;
            if (next.unstaked != 0) sum -= next.unstaked * (end - index.sumAt(until - 1));
            held = next;
            ++account.position;
        }
        account.reward += (sum >> RewardIndex.PRECISION).toUint112();
        more = account.era < lastEra;
    }
}
