// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {ReentrancyGuardTransient} from "@openzeppelin/contracts/utils/ReentrancyGuardTransient.sol";
import {EIP712} from "@openzeppelin/contracts/utils/cryptography/EIP712.sol";

import {IChallengeManager} from "../interfaces/IChallengeManager.sol";
import {IEventBlocks} from "../interfaces/IEventBlocks.sol";
import {IOperatorSets, Quorum} from "../interfaces/IOperatorSets.sol";
import {BP} from "../lib/Bill.sol";
import {EventBlocks} from "../lib/EventBlocks.sol";
import {EraClock} from "../staking/EraClock.sol";
import {SlotResults} from "./SlotResults.sol";
import {Standings} from "./Standings.sol";

/// @title  ChallengeManager: one report for each slot, signed by a quorum of Slark operators (SP-40 to SP-45, SB-3)
/// @notice See IChallengeManager. Immutable code, wired by constructor. A report's content is in its event; only its
///         hash is stored.
contract ChallengeManager is IEventBlocks, Standings, EIP712, ReentrancyGuardTransient {
    /// The rest of a report.
    struct Unapplied {
        bytes32 results; // hash
        uint256 from; // position in bytes
    }

    uint256 private constant RULES_VERSION = 2;
    bytes32 private constant REPORT_TYPEHASH =
        keccak256("SlotReport(uint256 slot,bytes32 seed,bytes results,bytes votes)");

    EraClock private immutable CLOCK;
    uint256 private immutable GENESIS;
    uint256 private immutable ERA_LENGTH;
    IOperatorSets private immutable OPERATORS;
    address private immutable RANDOMNESS;
    uint16 private immutable REPEAT_BP;

    /// @inheritdoc IChallengeManager
    mapping(uint256 slot => bytes32 digest) public reportOf;
    mapping(uint256 slot => Unapplied) private _unapplied;
    EventBlocks.Index private _eventBlocks;

    constructor(Wiring memory w) Standings(w) EIP712("Ionosphere ChallengeManager", "1") {
        if (slotLength == 0) revert ChallengeManager_BadWiring("clock");
        if (w.repeatBp > BP) revert ChallengeManager_BadWiring("repeatBp");
        CLOCK = EraClock(w.clock);
        (GENESIS, ERA_LENGTH) = (CLOCK.GENESIS(), CLOCK.LENGTH());
        (OPERATORS, RANDOMNESS, REPEAT_BP) = (IOperatorSets(w.operators), w.randomness, w.repeatBp);
        emit RulesVersion(RULES_VERSION);
        EventBlocks.add(_eventBlocks, 0);
    }

    /// @inheritdoc IChallengeManager
    function report(uint256 slot, bytes32 seed, bytes calldata results, bytes calldata votes, Quorum calldata quorum)
        external
        nonReentrant
    {
        Batch memory batch;
        (batch.slot, batch.gasBefore) = (slot, gasleft());
        uint256 signed = _accept(slot, reportDigest(slot, seed, results, votes), quorum);
        SlotResults.checkVotes(votes);
        SlotResults.check(results);
        emit SlotReported(slot, quorum.era, seed, signed, results, votes);
        EventBlocks.add(_eventBlocks, quorum.era);
        _applyFrom(batch, results, 0);
    }

    /// @inheritdoc IChallengeManager
    function continueReport(uint256 slot, bytes calldata results) external nonReentrant {
        Batch memory batch;
        (batch.slot, batch.gasBefore) = (slot, gasleft());
        Unapplied memory rest = _unapplied[slot];
        if (rest.results != keccak256(results)) revert ChallengeManager_NothingToContinue(slot);
        delete _unapplied[slot];
        emit ReportContinued(slot);
        _applyFrom(batch, results, rest.from);
    }

    /// @inheritdoc IChallengeManager
    function isIncomplete(uint256 slot) external view returns (bool) {
        return _unapplied[slot].results != 0;
    }

    /// @inheritdoc IChallengeManager
    function reportDigest(uint256 slot, bytes32 seed, bytes calldata results, bytes calldata votes)
        public
        view
        returns (bytes32)
    {
        return
            _hashTypedDataV4(keccak256(abi.encode(REPORT_TYPEHASH, slot, seed, keccak256(results), keccak256(votes))));
    }

    /// @inheritdoc IChallengeManager
    function currentSlot() public view returns (uint256) {
        return block.timestamp / slotLength;
    }

    /// @inheritdoc IChallengeManager
    function wiring() external view returns (Wiring memory) {
        return Wiring({
            clock: address(CLOCK),
            operators: address(OPERATORS),
            arbiter: ARBITER,
            leases: LEASES,
            registry: REGISTRY,
            staking: STAKING,
            randomness: RANDOMNESS,
            slashBp: SLASH_BP,
            repeatBp: REPEAT_BP
        });
    }

    /// @inheritdoc IEventBlocks
    function eventBlocks(uint256 subject, uint256 from) external view returns (uint256[] memory) {
        return EventBlocks.page(_eventBlocks, subject, from);
    }

    /// @return signed weight of the signers
    function _accept(uint256 slot, bytes32 digest, Quorum calldata quorum) private returns (uint256 signed) {
        if (slot >= currentSlot()) revert ChallengeManager_SlotNotOver(slot, currentSlot());
        if (reportOf[slot] != 0) revert ChallengeManager_Reported(slot);
        if (quorum.era != _eraOf(slot)) revert ChallengeManager_WrongSet(_eraOf(slot), quorum.era);
        (signed,) = OPERATORS.checkQuorum(digest, quorum);
        reportOf[slot] = digest;
        if (slot > _newestSlot) _newestSlot = slot;
    }

    function _applyFrom(Batch memory batch, bytes calldata results, uint256 from) private {
        from = _apply(batch, results, from);
        if (from == results.length) return;
        _unapplied[batch.slot] = Unapplied(keccak256(results), from);
        emit ReportIncomplete(batch.slot, from / SlotResults.RESULT_BYTES);
    }

    /// @dev The era in which the slot starts; 0 before the first.
    function _eraOf(uint256 slot) private view returns (uint256) {
        uint256 start = slot * slotLength;
        return start < GENESIS ? 0 : (start - GENESIS) / ERA_LENGTH + 1;
    }
}
