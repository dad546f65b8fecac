// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Quorum} from "./IOperatorSets.sol";

/// What the members of a challenge found about a provider.
enum Outcome {
    None,
    Passed,
    Verified, // passed for the first time, or for the first time after failures
    Failed, // it answered, but has less than it registered
    Down // it did not answer in the whole slot; that time is not billed
}

/// @title  ChallengeManager: outcomes of challenges, signed by a quorum of Slark operators (SP-40 to SP-45, SB-3)
/// @notice An era has 24 slots. After each slot the operators sign one report about all providers that were challenged
///         or did not answer (EIP-712, domain "Ionosphere ChallengeManager" "1"):
///
///         SlotReport(uint256 slot,bytes32 seed,bytes results,bytes votes)
///
///         `results`, 16 bytes for each provider, big-endian and sorted by provider:
///         provider 32 | outcome 4 | missing 4 (bits: 1 CPU, 2 memory, 4 disk, 8 GPU) | seats 8 | agreeing 8 |
///         asked 28 (7 each: percent of the registered CPU, memory, disk, GPUs) | response 12 (ms) |
///         download 16 | upload 16 (Mbit/s).
///         `votes`, 8 bytes for each operator that had seats, sorted:
///         operator 32 | seats 16 | agreeing 16 (seats whose vote was that of the majority).
///
///         Each result needs at least 5 seats and the agreement of more than half of them.
///
///         `Down`: the slot is not billed to the provider's tenants, and in the second such slot running the provider
///         is suspended. `Failed`: two in a row suspend it, and the third costs a part of its stake; the second counts
///         only with at least 21 seats, the third with 61. From the third on the slots are not billed. Silence does not
///         end the row, a pass does. `Verified` also lifts the suspension, and verifies capacity that has grown.
///
///         Acts through the Arbiter, where governance must appoint this contract; before it may act there, reports have
///         no consequences. A report that comes after that of a later slot only stops the billing.
///
///         A transaction applies results until it has used ten million gas. `continueReport` applies the rest.
interface IChallengeManager {
    /// @notice Cannot be changed after deployment.
    struct Wiring {
        address clock; // EraClock
        address operators; // SlarkRegistry
        address arbiter;
        address leases; // LeaseBook, whose `downtimePeriod` is the length of a slot
        address registry; // ProviderRegistry
        address staking; // of providers
        address randomness;
        uint16 slashBp; // part of a provider's stake that it loses in the third failure
        uint16 repeatBp; // chance that a provider is challenged again in the same era, for each slot
    }

    /// By the constructor: the rules by which Slark nodes plan slots and derive records. Without this event it is 1.
    event RulesVersion(uint256 version);
    /// Only the first `applied` results are applied.
    event ReportIncomplete(uint256 indexed slot, uint256 applied);
    /// Comes before the events of the results that `continueReport` applies.
    event ReportContinued(uint256 indexed slot);
    event SlotReported(uint256 indexed slot, uint256 setEra, bytes32 seed, uint256 signed, bytes results, bytes votes);
    /// The provider was suspended, or it lost `slashed` wei of its stake. `failures` counts its failures in a row.
    event ProviderPunished(uint256 indexed provider, uint256 indexed slot, uint256 failures, uint256 slashed);

    error ChallengeManager_BadWiring(string what);
    error ChallengeManager_SlotNotOver(uint256 slot, uint256 current);
    error ChallengeManager_Reported(uint256 slot);
    /// The set that signed is not the one of the slot's era.
    error ChallengeManager_WrongSet(uint256 era, uint256 setEra);
    /// `what` is the first field that is wrong in `results` or, with that prefix, in `votes`.
    error ChallengeManager_BadResults(string what);
    /// All results of the slot are applied, or these are not its results.
    error ChallengeManager_NothingToContinue(uint256 slot);

    /// @notice Records a slot's outcomes and acts on them; anyone may call.
    function report(uint256 slot, bytes32 seed, bytes calldata results, bytes calldata votes, Quorum calldata quorum)
        external;
    /// @notice Applies further results of an incomplete report; anyone may call.
    function continueReport(uint256 slot, bytes calldata results) external;

    function isIncomplete(uint256 slot) external view returns (bool);
    function reportDigest(uint256 slot, bytes32 seed, bytes calldata results, bytes calldata votes)
        external
        view
        returns (bytes32);
    /// @return digest that the operators signed for the slot; 0 when it was not reported
    function reportOf(uint256 slot) external view returns (bytes32 digest);
    /// @return failures number of failures in a row, at most 3
    /// @return silent number of slots in a row up to the newest report in which it did not answer, at most 24
    /// @return suspended whether this contract suspended it
    /// @return verified whether it has passed since it registered, grew or was suspended
    function standingOf(uint256 provider)
        external
        view
        returns (uint256 failures, uint256 silent, bool suspended, bool verified);
    /// @return seconds of a slot
    function slotLength() external view returns (uint256);
    function currentSlot() external view returns (uint256);
    function wiring() external view returns (Wiring memory);
}
