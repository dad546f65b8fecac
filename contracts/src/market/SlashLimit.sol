// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {AccessManaged} from "@openzeppelin/contracts/access/manager/AccessManaged.sol";
import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {SafeCast} from "@openzeppelin/contracts/utils/math/SafeCast.sol";

import {IArbiter} from "../interfaces/IArbiter.sol";
import {IProviderRegistry} from "../interfaces/IProviderRegistry.sol";
import {IStakingManager} from "../interfaces/IStakingManager.sol";
import {BP} from "../lib/Bill.sol";
import {Guarded} from "../lib/Guarded.sol";
import {Limit, RateLimit, Usage} from "../lib/RateLimit.sol";

/// @title  SlashLimit: the part of a provider's stake that can be taken before a staker has left
/// @notice It sums the fractions that slashes took, not their tokens. So it holds for each share, whoever stakes or
///         leaves in between.
abstract contract SlashLimit is IArbiter, AccessManaged {
    using RateLimit for Limit;
    using SafeCast for uint256;

    /// By this much the window outlasts unbonding: a staker unstakes a day late, the chain halts for a day, and the
    /// staker has a day to withdraw.
    uint256 private constant REACTION_TIME = 3 days;
    /// Not even a staker who misses the notice of a raise loses everything at once.
    uint256 private constant MAX_LIMIT_BP = 5000;
    uint256 private constant PARTS_PER_BP = RateLimit.WHOLE / BP;
    /// A provider is barred when less than a quarter of the limit is left.
    uint256 private constant BAR_DIVISOR = 4;

    IStakingManager internal immutable STAKING;
    address internal immutable REGISTRY;
    /// @inheritdoc IArbiter
    uint256 public immutable window;

    Limit private _limit;
    mapping(uint256 provider => Usage) internal _byJudges;
    /// Penalties for lost leases, which the provider causes itself.
    mapping(uint256 provider => Usage) internal _byLeases;

    constructor(IStakingManager staking, address registry, uint256 bp) {
        if (bp > MAX_LIMIT_BP) revert Arbiter_BadLimit(bp);
        STAKING = staking;
        REGISTRY = registry;
        window = staking.unbondingTime() + REACTION_TIME;
        _limit.later = (bp * PARTS_PER_BP).toUint32();
        emit SlashLimitSet(bp, block.timestamp);
    }

    /// @inheritdoc IArbiter
    function setSlashLimit(uint256 bp) external restricted {
        if (bp > MAX_LIMIT_BP) revert Arbiter_BadLimit(bp);
        emit SlashLimitSet(bp, _limit.set(bp * PARTS_PER_BP, window));
    }

    /// @inheritdoc IArbiter
    function slashLimit() external view returns (uint256 bp, uint256 nextBp, uint256 from) {
        return (_limit.present() / PARTS_PER_BP, _limit.later / PARTS_PER_BP, _limit.from);
    }

    /// @inheritdoc IArbiter
    function slashableNow(uint256 provider) external view returns (uint256) {
        return STAKING.slashableOf(provider) * _left(_byJudges[provider]) / RateLimit.WHOLE;
    }

    /// @inheritdoc IArbiter
    function limitLeftOf(uint256 provider) external view returns (uint256 left, uint256 limit) {
        return (_left(_byJudges[provider]), _limit.present());
    }

    /// @dev Counts a slash that is about to happen. A provider that has little left to lose gets no new leases until
    ///      all that counts has left the window: otherwise a slash of a small stake would buy a window without any.
    /// @return tokens that it may take
    /// @return stake of the provider before it
    function _useLimit(mapping(uint256 => Usage) storage usages, uint256 provider, uint256 wanted)
        internal
        returns (uint256 tokens, uint256 stake)
    {
        stake = STAKING.slashableOf(provider);
        tokens = Math.min(wanted, stake * _left(usages[provider]) / RateLimit.WHOLE);
        if (tokens == 0) return (0, stake);
        usages[provider] = usages[provider].add(Math.ceilDiv(tokens * RateLimit.WHOLE, stake), window);
        if (_left(usages[provider]) * BAR_DIVISOR >= _limit.present()) return (tokens, stake);
        uint256 until = block.timestamp + RateLimit.longestAge(window);
        if (IProviderRegistry(REGISTRY).barredUntil(provider) >= until) return (tokens, stake);
        Guarded.tryCall(REGISTRY, Guarded.INNER_GAS, abi.encodeCall(IProviderRegistry.barUntil, (provider, until)));
    }

    function _left(Usage usage) private view returns (uint256) {
        return usage.left(_limit.present(), window);
    }
}
