// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IArbiter} from "../interfaces/IArbiter.sol";
import {IChallengeManager, Outcome} from "../interfaces/IChallengeManager.sol";
import {ILeaseBook} from "../interfaces/ILeaseBook.sol";
import {IProviderRegistry} from "../interfaces/IProviderRegistry.sol";
import {IStakingManager} from "../interfaces/IStakingManager.sol";
import {BP} from "../lib/Bill.sol";
import {Guarded} from "../lib/Guarded.sol";
import {ProfileWord} from "../lib/ProfileWord.sol";
import {Profile, ProfileFlags} from "../lib/Types.sol";
import {SlotResult, SlotResults} from "./SlotResults.sol";

/// @title  Standings: what the results of slots mean for providers (SP-45, SB-3)
/// @notice See IChallengeManager for the rules. A provider's standing has four bits, so that a report about 1,000
///         providers that passed reads 16 slots. Calls that concern one provider are guarded: if one fails, the report
///         continues, and the next result of that provider tries it again.
abstract contract Standings is IChallengeManager {
    using ProfileWord for Profile;

    /// Fields of a standing: failures in a row 2 (at most 3) | suspended 1 | verified 1.
    uint256 private constant FAILURES = 3;
    uint256 private constant SUSPENDED = 4;
    uint256 private constant VERIFIED = 8;
    uint256 private constant STANDING = 15;

    /// Number of seats that the second and the third failure in a row need.
    uint256 private constant SECOND_SEATS = 21;
    uint256 private constant THIRD_SEATS = 61;
    /// Limits the work of `standingOf`.
    uint256 private constant MAX_SILENT = 24;

    uint256 private constant REGISTRY_GAS = 150_000;
    uint256 private constant SLASH_GAS = 500_000;
    bytes32 private constant SLASH_REASON = "failed challenges";

    address internal immutable ARBITER;
    address internal immutable LEASES;
    address internal immutable REGISTRY;
    address internal immutable STAKING;
    uint16 internal immutable SLASH_BP;

    /// The newest slot with a report.
    uint256 private _newestSlot;
    /// Standings of 64 providers each.
    mapping(uint256 group => uint256) private _standings;

    constructor(Wiring memory w) {
        if (w.slashBp > BP) revert ChallengeManager_BadWiring("slashBp");
        (ARBITER, LEASES, REGISTRY, STAKING) = (w.arbiter, w.leases, w.registry, w.staking);
        SLASH_BP = w.slashBp;
    }

    /// @inheritdoc IChallengeManager
    function standingOf(uint256 provider)
        external
        view
        returns (uint256 failures, uint256 silent, bool suspended, bool verified)
    {
        uint256 standing = (_standings[provider >> 6] >> _shiftOf(provider)) & STANDING;
        while (silent < MAX_SILENT && ILeaseBook(LEASES).wasDown(provider, _newestSlot - silent)) ++silent;
        return (standing & FAILURES, silent, standing & SUSPENDED != 0, standing & VERIFIED != 0);
    }

    /// @dev Checks all results and acts on them.
    function _apply(uint256 slot, bytes calldata results) internal {
        uint256[] memory down = SlotResults.check(results);
        bool isNewest = slot > _newestSlot;
        if (isNewest) _newestSlot = slot;
        uint256 from = IArbiter(ARBITER).judgeFrom(address(this));
        if (from == 0 || block.timestamp < from) return;
        if (isNewest) _updateStandings(slot, results);
        if (down.length == 0) return;
        IArbiter(ARBITER).execute(LEASES, abi.encodeCall(ILeaseBook.recordDowntime, (slot, down)));
    }

    function _updateStandings(uint256 slot, bytes calldata results) private {
        uint256 group = type(uint256).max;
        uint256 standings; // of the group
        for (uint256 from; from < results.length;) {
            SlotResult r = SlotResults.read(results, from);
            unchecked {
                from += SlotResults.RESULT_BYTES;
            }
            uint256 provider = r.provider();
            if (provider >> 6 != group) {
                group = provider >> 6;
                standings = _standings[group];
            }
            uint256 old = (standings >> _shiftOf(provider)) & STANDING;
            if (old == VERIFIED && r.outcome() == Outcome.Passed) continue;
            uint256 changes = _standingAfter(slot, r, old) ^ old;
            if (changes == 0) continue;
            standings ^= changes << _shiftOf(provider);
            _standings[group] = standings;
        }
    }

    function _standingAfter(uint256 slot, SlotResult r, uint256 standing) private returns (uint256) {
        if (r.outcome() == Outcome.Down) return _afterSilence(slot, r.provider(), standing);
        if (r.outcome() == Outcome.Failed) return _afterFailure(slot, r, standing);
        return _afterPass(r, standing & ~FAILURES);
    }

    /// @dev Only `Verified` lifts a suspension.
    function _afterPass(SlotResult r, uint256 standing) private returns (uint256) {
        uint256 provider = r.provider();
        if (standing & SUSPENDED != 0) {
            if (r.outcome() != Outcome.Verified || !_setSuspended(provider, false)) return standing;
            standing &= ~SUSPENDED;
        }
        if (standing & VERIFIED == 0 && _setVerified(provider, r.proven())) standing |= VERIFIED;
        return standing;
    }

    function _afterSilence(uint256 slot, uint256 provider, uint256 standing) private returns (uint256) {
        if (standing & SUSPENDED != 0 || !ILeaseBook(LEASES).wasDown(provider, slot - 1)) return standing;
        return _suspend(slot, provider, standing);
    }

    /// @dev Failures after the third have no further consequences until the provider passes.
    function _afterFailure(uint256 slot, SlotResult r, uint256 standing) private returns (uint256) {
        uint256 provider = r.provider();
        uint256 failures = standing & FAILURES;
        if (failures == FAILURES) return standing;
        if (failures == 1 && r.seats() < SECOND_SEATS) return standing;
        if (failures == 2 && r.seats() < THIRD_SEATS) return standing;
        // A number that does not exist may later belong to a new provider.
        if (Profile.unwrap(IProviderRegistry(REGISTRY).profile(provider)) == 0) return standing;
        ++standing;
        if (failures != 0 && standing & SUSPENDED == 0) standing = _suspend(slot, provider, standing);
        if (failures == 2) _slash(slot, provider);
        return standing;
    }

    /// @dev Does nothing when governance has suspended the provider: only governance may then lift it.
    function _suspend(uint256 slot, uint256 provider, uint256 standing) private returns (uint256) {
        uint256 flags = IProviderRegistry(REGISTRY).profile(provider).flags();
        if (flags & ProfileFlags.SUSPENDED != 0 || !_setSuspended(provider, true)) return standing;
        if (standing & VERIFIED != 0) _setVerified(provider, 0);
        emit ProviderPunished(provider, slot, standing & FAILURES, 0);
        return (standing & FAILURES) | SUSPENDED;
    }

    /// @dev Includes unbonding stake: otherwise a provider could unstake after its first failure. The era's record
    ///      later names the tenants that are compensated from the seized tokens.
    function _slash(uint256 slot, uint256 provider) private {
        uint256 tokens = IStakingManager(STAKING).slashableOf(provider) * SLASH_BP / BP;
        bytes memory call = abi.encodeCall(IStakingManager.seize, (provider, tokens, SLASH_REASON, true));
        if (tokens != 0 && _tryExecute(STAKING, SLASH_GAS, call)) {
            emit ProviderPunished(provider, slot, FAILURES, tokens);
        }
    }

    function _setSuspended(uint256 provider, bool on) private returns (bool) {
        return _tryExecute(REGISTRY, REGISTRY_GAS, abi.encodeCall(IProviderRegistry.setSuspended, (provider, on)));
    }

    function _setVerified(uint256 provider, uint256 marks) private returns (bool) {
        return _tryExecute(REGISTRY, REGISTRY_GAS, abi.encodeCall(IProviderRegistry.setVerified, (provider, marks)));
    }

    function _tryExecute(address target, uint256 gasLimit, bytes memory call) private returns (bool) {
        return Guarded.tryCall(ARBITER, gasLimit, abi.encodeCall(IArbiter.execute, (target, call)));
    }

    function _shiftOf(uint256 provider) private pure returns (uint256) {
        return (provider & 63) << 2;
    }
}
