// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IERC20} from "@openzeppelin/contracts/token/ERC20/IERC20.sol";
import {SafeERC20} from "@openzeppelin/contracts/token/ERC20/utils/SafeERC20.sol";
import {SafeCast} from "@openzeppelin/contracts/utils/math/SafeCast.sol";

import {ILicenseRewards} from "../interfaces/ILicenseRewards.sol";
import {IStakingManager} from "../interfaces/IStakingManager.sol";
import {BP} from "../lib/Bill.sol";

/// @title  LicenseRewards: earnings of the owners of Slark licenses (SP-47, SP-48)
/// @notice See ILicenseRewards. Immutable code without an administrator.
contract LicenseRewards is ILicenseRewards {
    using SafeCast for uint256;
    using SafeERC20 for IERC20;

    struct Earnings {
        uint112 liquid;
        uint112 toDelegate;
        uint32 provider;
    }

    uint256 private constant LIQUID_BP = 2000;

    IERC20 private immutable TOKEN;
    IStakingManager private immutable STAKING;
    address private immutable ERA_MANAGER;

    /// @inheritdoc ILicenseRewards
    mapping(address owner => Earnings) public earningsOf;

    constructor(IERC20 token, IStakingManager staking, address eraManager) {
        (TOKEN, STAKING, ERA_MANAGER) = (token, staking, eraManager);
        token.forceApprove(address(staking), type(uint256).max);
    }

    /// @inheritdoc ILicenseRewards
    function credit(address owner, uint256 tokens) external {
        if (msg.sender != ERA_MANAGER) revert LicenseRewards_NotEraManager(msg.sender);
        uint256 liquid = tokens * LIQUID_BP / BP;
        earningsOf[owner].liquid += liquid.toUint112();
        earningsOf[owner].toDelegate += (tokens - liquid).toUint112();
    }

    /// @inheritdoc ILicenseRewards
    function choose(uint256 provider) external {
        STAKING.stakeOf(provider); // reverts if the provider does not exist
        earningsOf[msg.sender].provider = provider.toUint32();
        emit ProviderChosen(msg.sender, provider);
    }

    /// @inheritdoc ILicenseRewards
    function claim(address owner) external {
        Earnings memory e = earningsOf[owner];
        // Less might buy no share.
        uint112 delegated = e.provider != 0 && e.toDelegate > STAKING.DEAD_SHARES() ? e.toDelegate : 0;
        earningsOf[owner] = Earnings(0, e.toDelegate - delegated, e.provider);
        emit LicenseRewardsClaimed(owner, e.liquid, e.provider, delegated);
        TOKEN.safeTransfer(owner, e.liquid);
        if (delegated != 0) STAKING.delegateVesting(e.provider, owner, delegated);
    }
}
