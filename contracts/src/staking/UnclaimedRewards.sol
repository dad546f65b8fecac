// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {SafeERC20} from "@openzeppelin/contracts/token/ERC20/utils/SafeERC20.sol";

import {IStakingManager} from "../interfaces/IStakingManager.sol";
import {SPON} from "../token/SPON.sol";
import {SharePool, SharePools} from "./SharePool.sol";
import {StakingBase} from "./StakingBase.sol";

/// @title  UnclaimedRewards: rewards that wait for their claim, and are slashed with the provider's stake (SP-51)
/// @notice A depositor, such as StakeRewards, knows whom its shares belong to. They do not count as stake.
abstract contract UnclaimedRewards is StakingBase {
    using SafeERC20 for SPON;
    using SharePools for SharePool;

    /// A pool with more shares for a wei is not slashed, so that no small slash can dilute it and be a total loss.
    uint256 private constant SLASHED_SHARES_PER_TOKEN = 1000;

    /// @inheritdoc IStakingManager
    mapping(uint256 provider => SharePool) public unclaimedOf;
    mapping(uint256 provider => mapping(uint256 nonce => mapping(address depositor => uint256))) private _deposited;

    /// @inheritdoc IStakingManager
    function depositUnclaimed(uint256 provider, uint256 tokens) external returns (uint256 shares, uint256 nonce) {
        SharePool storage pool = unclaimedOf[provider];
        (shares, nonce) = (pool.deposit(tokens), pool.nonce);
        _deposited[provider][nonce][msg.sender] += shares;
        TOKEN.safeTransferFrom(msg.sender, address(this), tokens);
    }

    /// @inheritdoc IStakingManager
    function redeemUnclaimed(uint256 provider, uint256 shares, address to) external returns (uint256 tokens) {
        SharePool storage pool = unclaimedOf[provider];
        mapping(address depositor => uint256) storage deposited = _deposited[provider][pool.nonce];
        if (shares > deposited[msg.sender]) revert StakingManager_InsufficientShares(deposited[msg.sender], shares);
        deposited[msg.sender] -= shares;
        tokens = pool.redeem(shares);
        TOKEN.safeTransfer(to, tokens);
    }

    function _slashableRewards(uint256 provider) internal view returns (uint256 tokens) {
        tokens = unclaimedOf[provider].tokens;
        if (unclaimedOf[provider].shares > tokens * SLASHED_SHARES_PER_TOKEN) return 0;
    }
}
