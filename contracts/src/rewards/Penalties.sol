// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {AccessManaged} from "@openzeppelin/contracts/access/manager/AccessManaged.sol";
import {IERC20} from "@openzeppelin/contracts/token/ERC20/IERC20.sol";
import {SafeERC20} from "@openzeppelin/contracts/token/ERC20/utils/SafeERC20.sol";
import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";

import {IArbiter, Seizure} from "../interfaces/IArbiter.sol";
import {IEraManager} from "../interfaces/IEraManager.sol";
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

    /// Both limit the gas of a transaction.
    uint256 private constant MAX_HARMS = 50;
    uint256 private constant MAX_SEIZURES = 16;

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
    /// @inheritdoc IPenalties
    mapping(uint256 seizure => bytes32) public claimsOf;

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
        if (harms.length > MAX_HARMS) revert Penalties_TooManyHarms(harms.length, MAX_HARMS);
        uint256 slashed = _seize(provider, STAKING.slashableOf(provider) * bp / BP, "misconduct", true);
        if (slashed != 0) _file(ARBITER.latestSeizureOf(provider), reporter, harms);
        emit Punished(provider, slashed, reporter, 0, evidence);
    }

    /// @inheritdoc IPenalties
    // slither-disable-next-line reentrancy-no-eth
    function settleEra(uint256 provider, uint256 penalty, uint256 seized, Harm[] calldata harms)
        external
        returns (uint256 taken, uint256)
    {
        if (msg.sender != ERA_MANAGER) revert Penalties_NotEraManager(msg.sender);
        _fileForOthers(provider, seized, harms[:Math.min(harms.length, MAX_HARMS)]);
        uint256 from = ARBITER.judgeFrom(address(this));
        if (from == 0 || block.timestamp < from || penalty == 0) return (0, 0);
        taken = _seize(provider, penalty, "downtime", false);
        if (taken != 0) _file(ARBITER.latestSeizureOf(provider), ERA_MANAGER, harms[:0]);
        return (taken, 0);
    }

    /// @inheritdoc IPenalties
    function release(uint256 seizure, address reporter, Harm[] calldata harms) external {
        Seizure memory s = ARBITER.seizureOf(seizure);
        _checkClaims(seizure, s, reporter, harms);
        (Restitution[] memory all, uint256 paid) = _restitutions(s.provider, harms, s.payout);
        uint256 share = reporter == address(0) ? 0 : Math.min(_reporterShare(s.tokens), s.payout - paid);
        ARBITER.release(seizure, address(this), paid + share);
        if (share != 0) _payReporter(seizure, reporter, share);
        for (uint256 i; i < all.length; ++i) {
            if (all[i].tokens == 0) continue;
            emit Compensated(harms[i].lease, all[i].tenant, all[i].secs, all[i].tokens);
            TOKEN.safeTransfer(all[i].tenant, all[i].tokens);
        }
    }

    function _seize(uint256 provider, uint256 tokens, bytes32 reason, bool marked) private returns (uint256) {
        bytes memory call = abi.encodeCall(IStakingManager.seize, (provider, tokens, reason, marked));
        return abi.decode(ARBITER.execute(address(STAKING), call), (uint256));
    }

    function _file(uint256 seizure, address reporter, Harm[] calldata harms) private {
        claimsOf[seizure] = keccak256(abi.encode(reporter, harms));
        emit ClaimsFiled(seizure, reporter, harms);
    }

    /// @dev Files the claims with the latest seizures of other judges that have none, until they amount to `tokens`.
    ///      Only the one that can pay most gets the harms, so that none is paid twice.
    function _fileForOthers(uint256 provider, uint256 tokens, Harm[] calldata harms) private {
        if (tokens == 0) return;
        uint256 seizure = ARBITER.latestSeizureOf(provider);
        uint256 best;
        uint256 payout;
        for (uint256 i; i < MAX_SEIZURES && seizure != 0 && tokens != 0; ++i) {
            Seizure memory s = ARBITER.seizureOf(seizure);
            if (s.tokens != 0 && claimsOf[seizure] == 0) {
                if (best == 0 || s.payout > payout) (best, payout, seizure) = (seizure, s.payout, best);
                if (seizure != 0) _file(seizure, ERA_MANAGER, harms[:0]);
                tokens = Math.saturatingSub(tokens, s.tokens);
            }
            seizure = s.previous;
        }
        if (best != 0) _file(best, ERA_MANAGER, harms);
    }

    /// @dev A seizure without claims waits twice as long, for a late record or for the judge that made it.
    function _checkClaims(uint256 seizure, Seizure memory s, address reporter, Harm[] calldata harms) private view {
        bytes32 claims = claimsOf[seizure];
        if (claims == 0) {
            uint256 until = s.releaseAt + ARBITER.window();
            if (block.timestamp < until) revert IArbiter.Arbiter_StillHeld(seizure, until);
            claims = keccak256(abi.encode(address(0), harms[:0]));
        }
        if (claims != keccak256(abi.encode(reporter, harms))) revert Penalties_OtherClaims(seizure);
    }

    function _reporterShare(uint256 tokens) private view returns (uint256) {
        EraRules memory rules = RULES.rulesAt(_era());
        return Math.min(tokens * rules.reporterBp / BP, uint256(rules.reporterCap) * 1e18);
    }

    function _payReporter(uint256 seizure, address reporter, uint256 share) private {
        emit ReporterPaid(seizure, reporter, share);
        TOKEN.safeTransfer(reporter, share);
        if (reporter == ERA_MANAGER) IEraManager(ERA_MANAGER).addReporterShare(share);
    }

    /// @dev If the harms exceed `limit`, all tenants get the same part.
    // slither-disable-next-line reentrancy-no-eth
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
            // Seconds that are not paid for do not count as compensated.
            uint256 unpaid = all[i].secs - Math.mulDiv(all[i].secs, limit, total, Math.Rounding.Ceil);
            compensated[harms[i].lease] -= unpaid;
            (all[i].secs, all[i].tokens) = (all[i].secs - unpaid, Math.mulDiv(all[i].tokens, limit, total));
            paid += all[i].tokens;
        }
    }

    /// @dev Counts only settled seconds, which nobody can refund, and only those at the lease's present rate, so that a
    ///      later update cannot raise the amount. It settles first, so that a provider cannot withhold them.
    function _restitution(uint256 provider, Harm calldata harm) private returns (Restitution memory r) {
        (Lease0 w0, Lease1 w1) = LEASES.leaseWords(harm.lease);
        if (w0.provider() != provider || w1.settledTo() == 0) return r;
        uint256[] memory leases = new uint256[](1);
        leases[0] = harm.lease;
        LEASES.settleMany(leases);
        r.secs = Math.min(harm.secs, Math.saturatingSub(LEASES.paidSeconds(harm.lease), compensated[harm.lease]));
        compensated[harm.lease] += r.secs;
        r.tenant = ESCROW.ownerOf(w0.wallet());
        r.tokens = w1.rate() * r.secs * _priceOf(w0.token()) / _priceOf(SPON_ID);
    }

    function _priceOf(uint256 token) private view returns (uint256) {
        return TokenWord.price(PAYMENT_TOKENS.tokenWord(token));
    }
}
