// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {AccessManaged} from "@openzeppelin/contracts/access/manager/AccessManaged.sol";
import {IERC20} from "@openzeppelin/contracts/token/ERC20/IERC20.sol";
import {SafeERC20} from "@openzeppelin/contracts/token/ERC20/utils/SafeERC20.sol";
import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";

import {IArbiter} from "../interfaces/IArbiter.sol";
import {IEscrow} from "../interfaces/IEscrow.sol";
import {ILeaseBook} from "../interfaces/ILeaseBook.sol";
import {IPaymentTokens, SPON_ID} from "../interfaces/IPaymentTokens.sol";
import {Harm, IPenalties} from "../interfaces/IPenalties.sol";
import {EraRules, IRewardRules} from "../interfaces/IRewardRules.sol";
import {IStakingManager} from "../interfaces/IStakingManager.sol";
import {BP} from "../lib/Bill.sol";
import {Lease0, Lease1} from "../lib/LeaseWord.sol";
import {TokenWord} from "../lib/TokenWord.sol";
import {EraClock} from "../staking/EraClock.sol";
import {Eras} from "../staking/Eras.sol";

/// @title  Penalties: slashes for downtime and misconduct, and what becomes of the tokens (SP-47, SP-50, SP-51)
/// @notice See IPenalties. Immutable code, wired by constructor. It holds no tokens between calls.
contract Penalties is IPenalties, Eras, AccessManaged {
    using SafeERC20 for IERC20;

    struct Restitution {
        address tenant;
        uint256 secs;
        uint256 tokens;
    }

    IERC20 private immutable TOKEN;
    IArbiter private immutable ARBITER;
    IStakingManager private immutable STAKING;
    ILeaseBook private immutable LEASES;
    IEscrow private immutable ESCROW;
    IPaymentTokens private immutable PAYMENT_TOKENS;
    IRewardRules private immutable RULES;
    address private immutable ERA_MANAGER;

    /// @inheritdoc IPenalties
    mapping(uint256 lease => uint256) public compensated;

    constructor(address authority, Wiring memory w) Eras(EraClock(w.clock)) AccessManaged(authority) {
        (TOKEN, ARBITER, STAKING) = (IERC20(w.token), IArbiter(w.arbiter), IStakingManager(w.staking));
        (LEASES, ESCROW, PAYMENT_TOKENS) = (ILeaseBook(w.leases), IEscrow(w.escrow), IPaymentTokens(w.paymentTokens));
        (RULES, ERA_MANAGER) = (IRewardRules(w.rules), w.eras);
    }

    /// @inheritdoc IPenalties
    function punish(uint256 provider, uint256 bp, address reporter, Harm[] calldata harms, string calldata evidence)
        external
        restricted
    {
        if (bp == 0 || bp > BP) revert Penalties_BadShare(bp);
        uint256 slashed = _seize(provider, STAKING.slashableOf(provider) * bp / BP, "misconduct", true);
        emit Punished(provider, slashed, reporter, _release(provider, slashed, reporter, harms), evidence);
    }

    /// @inheritdoc IPenalties
    function settleEra(uint256 provider, uint256 penalty, uint256 seized, Harm[] calldata harms)
        external
        returns (uint256 taken, uint256 share)
    {
        if (msg.sender != ERA_MANAGER) revert Penalties_NotEraManager(msg.sender);
        uint256 from = ARBITER.judgeFrom(address(this));
        if (from == 0 || block.timestamp < from) return (0, 0);
        seized = Math.min(seized, STAKING.seizedOf(provider));
        taken = _seize(provider, penalty, "downtime", false);
        share = _release(provider, taken + seized, msg.sender, harms);
    }

    function _seize(uint256 provider, uint256 tokens, bytes32 reason, bool marked) private returns (uint256) {
        bytes memory call = abi.encodeCall(IStakingManager.seize, (provider, tokens, reason, marked));
        return abi.decode(ARBITER.execute(address(STAKING), call), (uint256));
    }

    /// @return share wei paid to the reporter
    function _release(uint256 provider, uint256 tokens, address reporter, Harm[] calldata harms)
        private
        returns (uint256 share)
    {
        (Restitution[] memory all, uint256 paid) = _restitutions(provider, harms, tokens / 2);
        if (reporter != address(0)) {
            EraRules memory rules = RULES.rulesAt(_era());
            share = Math.min(tokens * rules.reporterBp / BP, uint256(rules.reporterCap) * 1e18);
            share = Math.min(share, tokens / 2 - paid);
        }
        bytes memory call =
            abi.encodeCall(IStakingManager.releaseSeized, (provider, tokens, address(this), paid + share));
        ARBITER.execute(address(STAKING), call);
        if (share != 0) TOKEN.safeTransfer(reporter, share);
        for (uint256 i; i < all.length; ++i) {
            if (all[i].tokens == 0) continue;
            emit Compensated(harms[i].lease, all[i].tenant, all[i].secs, all[i].tokens);
            TOKEN.safeTransfer(all[i].tenant, all[i].tokens);
        }
    }

    /// @dev If the harms exceed `limit`, all tenants get the same part.
    function _restitutions(uint256 provider, Harm[] calldata harms, uint256 limit)
        private
        returns (Restitution[] memory all, uint256 paid)
    {
        all = new Restitution[](harms.length);
        uint256 total;
        for (uint256 i; i < harms.length; ++i) {
            all[i] = _restitution(provider, harms[i]);
            total += all[i].tokens;
        }
        if (total <= limit) return (all, total);
        for (uint256 i; i < all.length; ++i) {
            all[i].tokens = Math.mulDiv(all[i].tokens, limit, total);
            paid += all[i].tokens;
        }
    }

    /// @dev Counts only seconds at the lease's present rate, so that a later update cannot raise the amount.
    function _restitution(uint256 provider, Harm calldata harm) private returns (Restitution memory r) {
        (Lease0 w0, Lease1 w1) = LEASES.leaseWords(harm.lease);
        if (w0.provider() != provider || w1.settledTo() == 0) return r;
        uint256 until = Math.min(block.timestamp, w1.stoppedAt() == 0 ? w1.end() : w1.stoppedAt());
        uint256 billed = LEASES.paidSeconds(harm.lease) + Math.saturatingSub(until, w1.settledTo() + w1.unbilled());
        r.secs = Math.min(harm.secs, Math.saturatingSub(billed, compensated[harm.lease]));
        compensated[harm.lease] += r.secs;
        r.tenant = ESCROW.ownerOf(w0.wallet());
        r.tokens = w1.rate() * r.secs * _priceOf(w0.token()) / _priceOf(SPON_ID);
    }

    function _priceOf(uint256 token) private view returns (uint256) {
        return TokenWord.price(PAYMENT_TOKENS.tokenWord(token));
    }
}
