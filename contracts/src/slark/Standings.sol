// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {LibBitmap} from "solady/utils/LibBitmap.sol";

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
import {Slots} from "./Slots.sol";

/// @title  Standings: what the results of slots mean for providers (SP-45, SB-3)
/// @notice See IChallengeManager for the rules. A provider's standing has four bits, so that a report about 1,000
///         providers that passed reads 16 slots. Calls that concern one provider are guarded: if one fails, the report
///         continues, and the next result of that provider tries it again.
abstract contract Standings is IChallengeManager {
    using LibBitmap for LibBitmap.Bitmap;
    using ProfileWord for Profile;

    /// The results of a slot that one transaction applies.
    struct Batch {
        uint256 slot;
        uint256 gasBefore; // left when the call began
        uint256[] down; // providers whose leases are not billed, until that is recorded
        uint256 count; // of them
    }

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

    /// Leaves room below a transaction's 16.7 million (EIP-7825) for calldata, one more result and its downtime.
    uint256 private constant BATCH_GAS = 10_000_000;
    /// Providers in one call of `recordDowntime`. So its gas is measured, whatever storage costs.
    uint256 private constant DOWNTIME_CHUNK = 16;
    bytes32 private constant SLASH_REASON = "failed challenges";

    address internal immutable ARBITER;
    address internal immutable LEASES;
    address internal immutable REGISTRY;
    address internal immutable STAKING;
    uint16 internal immutable SLASH_BP;
    /// @inheritdoc IChallengeManager
    uint256 public immutable slotLength;

    /// The newest slot with a report.
    uint256 internal _newestSlot;
    /// Standings of 64 providers each.
    mapping(uint256 group => uint256) private _standings;
    /// By slot: downtime for failures, in which the provider was not silent.
    mapping(uint256 provider => LibBitmap.Bitmap) private _failedDown;

    constructor(Wiring memory w) {
        if (w.slashBp > BP) revert ChallengeManager_BadWiring("slashBp");
        (ARBITER, LEASES, REGISTRY, STAKING) = (w.arbiter, w.leases, w.registry, w.staking);
        (SLASH_BP, slotLength) = (w.slashBp, Slots.lengthFor(w.clock, w.leases));
    }

    /// @inheritdoc IChallengeManager
    function standingOf(uint256 provider)
        external
        view
        returns (uint256 failures, uint256 silent, bool suspended, bool verified)
    {
        uint256 standing = (_standings[provider >> 6] >> _shiftOf(provider)) & STANDING;
        while (silent < MAX_SILENT && _wasSilent(provider, _newestSlot - silent)) ++silent;
        verified = standing & VERIFIED != 0 && !_hasGrown(provider);
        return (standing & FAILURES, silent, standing & SUSPENDED != 0, verified);
    }

    /// @dev Acts on checked results from a position on, until they end or the batch's gas is used.
    /// @return the position of the first result that is left, in bytes
    // slither-disable-next-line reentrancy-no-eth
    function _apply(Batch memory batch, bytes calldata results, uint256 from) internal returns (uint256) {
        uint256 start = IArbiter(ARBITER).judgeFrom(address(this));
        if (start == 0 || block.timestamp < start) return results.length;
        batch.down = new uint256[](DOWNTIME_CHUNK);
        uint256 group = type(uint256).max;
        uint256 standings; // of the group
        while (from < results.length) {
            SlotResult r = SlotResults.read(results, from);
            unchecked {
                from += SlotResults.RESULT_BYTES;
            }
            if (r.provider() >> 6 != group) {
                group = r.provider() >> 6;
                standings = _standings[group];
            }
            uint256 old = (standings >> _shiftOf(r.provider())) & STANDING;
            if (old == VERIFIED && r.outcome() == Outcome.Passed) continue;
            uint256 changes = _applyResult(batch, r, old) ^ old;
            if (changes != 0) {
                standings ^= changes << _shiftOf(r.provider());
                _standings[group] = standings;
            }
            if (batch.count == DOWNTIME_CHUNK) _recordDowntime(batch);
            if (batch.gasBefore - gasleft() > BATCH_GAS) break;
        }
        _recordDowntime(batch);
        return from;
    }

    /// @return the standing afterwards
    function _applyResult(Batch memory batch, SlotResult r, uint256 standing) private returns (uint256) {
        if (r.outcome() == Outcome.Down) batch.down[batch.count++] = r.provider();
        if (batch.slot != _newestSlot) return standing;
        if (r.outcome() == Outcome.Down) return _afterSilence(batch.slot, r.provider(), standing);
        if (r.outcome() != Outcome.Failed) return _afterPass(batch.slot, r, standing & ~FAILURES);
        standing = _afterFailure(batch.slot, r, standing);
        if (standing & FAILURES == FAILURES && r.seats() >= THIRD_SEATS) {
            batch.down[batch.count++] = r.provider();
            _failedDown[r.provider()].set(batch.slot);
        }
        return standing;
    }

    function _recordDowntime(Batch memory batch) private {
        (uint256[] memory down, uint256 count) = (batch.down, batch.count);
        if (count == 0) return;
        batch.count = 0;
        assembly ("memory-safe") {
            mstore(down, count)
        }
        IArbiter(ARBITER).execute(LEASES, abi.encodeCall(ILeaseBook.recordDowntime, (batch.slot, down)));
    }

    /// @dev Only `Verified` lifts a suspension. Capacity that was added after the slot's start was not tested.
    function _afterPass(uint256 slot, SlotResult r, uint256 standing) private returns (uint256) {
        uint256 provider = r.provider();
        if (standing & SUSPENDED != 0) {
            if (r.outcome() != Outcome.Verified || !_setSuspended(provider, false)) return standing;
            standing &= ~SUSPENDED;
        }
        if (_hasGrown(provider)) {
            standing &= ~VERIFIED;
            if (IProviderRegistry(REGISTRY).grownAt(provider) >= slot * slotLength) return standing;
        }
        if (standing & VERIFIED == 0 && _setVerified(provider, r.proven())) standing |= VERIFIED;
        return standing;
    }

    function _afterSilence(uint256 slot, uint256 provider, uint256 standing) private returns (uint256) {
        if (standing & SUSPENDED != 0 || !ILeaseBook(LEASES).wasDown(provider, slot - 1)) return standing;
        return _suspend(slot, provider, standing);
    }

    /// @dev Failures after the third cost no further stake until the provider passes.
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
        uint256 before = IStakingManager(STAKING).seizedOf(provider);
        _tryExecute(STAKING, call);
        // The slash limit may allow less.
        tokens = IStakingManager(STAKING).seizedOf(provider) - before;
        if (tokens != 0) emit ProviderPunished(provider, slot, FAILURES, tokens);
    }

    function _wasSilent(uint256 provider, uint256 slot) private view returns (bool) {
        return ILeaseBook(LEASES).wasDown(provider, slot) && !_failedDown[provider].get(slot);
    }

    function _hasGrown(uint256 provider) private view returns (bool) {
        return IProviderRegistry(REGISTRY).profile(provider).flags() & ProfileFlags.GROWN != 0;
    }

    function _setSuspended(uint256 provider, bool on) private returns (bool) {
        return _tryExecute(REGISTRY, abi.encodeCall(IProviderRegistry.setSuspended, (provider, on)));
    }

    function _setVerified(uint256 provider, uint256 marks) private returns (bool) {
        return _tryExecute(REGISTRY, abi.encodeCall(IProviderRegistry.setVerified, (provider, marks)));
    }

    function _tryExecute(address target, bytes memory call) private returns (bool) {
        return Guarded.tryCall(ARBITER, Guarded.GAS, abi.encodeCall(IArbiter.execute, (target, call)));
    }

    function _shiftOf(uint256 provider) private pure returns (uint256) {
        return (provider & 63) << 2;
    }
}
