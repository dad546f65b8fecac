// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Lease0, Lease1} from "../lib/LeaseWord.sol";
import {Order0, Order1} from "../lib/OrderWord.sol";
import {Bid, CloseReason, LeaseState, Spec} from "../lib/Types.sol";

/// @notice A provider's signed offer to change a lease (EIP-712, domain "Ionosphere LeaseBook" "1"). `version` is the
///         lease's manifest version: any later change of the lease makes the quote invalid.
struct Quote {
    uint256 lease;
    uint16 version;
    uint80 oldRate;
    bytes32 specHash; // keccak256(abi.encode(Spec)) of the new spec
    uint80 rate;
    uint40 expiry; // unix seconds
}

/// @title  LeaseBook: running leases and their billing (SP-14, SP-19 to SP-24)
/// @notice Lease id = order id. Let r = end − settledTo − unbilled be the seconds that are still payable, and
///         gross(r) = ⌊rate × r ÷ 10^(18 − decimals)⌋ in token units. A lease locks gross(r) plus the payer's fee on
///         it. Every operation changes r and moves the difference, so money is conserved and a lease never pays more
///         than its lock. `settle` pays for the time until now − holdback. Closing a lease refunds the remaining time
///         at once, and a later `settle` pays the held-back part.
interface ILeaseBook {
    /// @notice Cannot be changed after deployment. `arbiter` acts on proven downtime. Times in seconds.
    struct Wiring {
        address orderBook;
        address escrow;
        address paymentTokens;
        address registry;
        address staking;
        address arbiter;
        address fizzShares;
        uint40 holdback;
        uint40 confirmWindow;
        uint40 maxPause;
    }

    event LeaseCreated(
        uint256 indexed lease, uint256 indexed wallet, uint256 indexed provider, Lease0 word0, Lease1 word1
    );
    /// A pending lease was assigned to another provider.
    event LeaseReopened(uint256 indexed lease, uint256 indexed provider, Lease0 word0, Lease1 word1);
    event LeaseConfirmed(uint256 indexed lease, uint256 indexed provider, uint256 start, uint256 end);
    event LeaseSettled(
        uint256 indexed lease, uint256 indexed provider, uint256 settledTo, uint256 net, uint256 fee, uint256 fizz
    );
    event LeasePaused(uint256 indexed lease, uint256 since);
    event LeaseResumed(uint256 indexed lease, uint256 unbilledSeconds, uint256 refund);
    event LeaseRefunded(uint256 indexed lease, uint256 unbilledSeconds, uint256 refund);
    /// The providers' leases are not billed for this hour (unix time ÷ `downtimePeriod`).
    event DowntimeRecorded(uint256 indexed hour, uint256[] providers);
    event LeaseExtended(uint256 indexed lease, uint256 end, uint256 amount);
    /// New spec and rate from the provider's quote. The time until now was billed at the old rate.
    event LeaseUpdated(uint256 indexed lease, uint256 rate, uint256 version, Spec spec);
    /// The manifest changed, the resources did not.
    event ManifestChanged(uint256 indexed lease, bytes32 manifestHash, uint256 version);
    /// The provider may close the lease as Completed.
    event CompletionAllowed(uint256 indexed lease);
    /// By the constructor, in seconds: a lease was matched so long before its confirmation is due.
    event ConfirmWindowSet(uint256 secs);
    /// Before `LeaseClosed` of a lease that held its capacity longer than it was billed: until `time`, in unix seconds.
    event LeaseClosedLate(uint256 indexed lease, uint256 time);
    event LeaseClosed(
        uint256 indexed lease,
        uint256 indexed wallet,
        uint256 indexed provider,
        CloseReason reason,
        uint256 end,
        uint256 refund
    );

    error LeaseBook_WrongState(uint256 lease, LeaseState state);
    error LeaseBook_NotTenant(uint256 lease, address caller);
    error LeaseBook_NotProvider(uint256 lease, address caller);
    /// A lease can be resumed only by the party that paused it.
    error LeaseBook_NotPauser(uint256 lease, address caller);
    error LeaseBook_NotBook(address caller);
    error LeaseBook_NotArbiter(address caller);
    error LeaseBook_ConfirmTooLate(uint256 lease, uint256 confirmBy);
    error LeaseBook_ConfirmStillOpen(uint256 lease, uint256 confirmBy);
    error LeaseBook_NotExpired(uint256 lease, uint256 end);
    error LeaseBook_BadReason(CloseReason reason);
    error LeaseBook_BadSince(uint256 since, uint256 earliest, uint256 latest);
    error LeaseBook_TooLong(uint256 duration, uint256 maximum);
    error LeaseBook_QuoteExpired(uint256 expiry);
    error LeaseBook_QuoteMismatch(string what);
    error LeaseBook_NothingToSettle(uint256 lease);
    error LeaseBook_HourNotOver(uint256 hour);
    /// Until `from` the tenant has time to send or correct its manifest.
    error LeaseBook_FaultTooEarly(uint256 lease, uint256 from);
    /// The provider is draining: its leases cannot be extended.
    error LeaseBook_Draining(uint256 lease, uint256 provider);
    error LeaseBook_BeyondBracket(uint256 neededCents, uint256 heldCents);

    /// @notice OrderBook only: creates a pending lease, which must be confirmed within the confirmation window.
    function open(uint256 lease, Order0 orderWord0, Order1 orderWord1, Bid bid) external returns (uint256 locked);
    /// @notice OrderBook only: assigns a pending lease to another bid. If the new rate needs a higher lock, the
    ///         difference is taken from the wallet's free balance.
    /// @return stands false when that balance is too small: the lease is then closed and refunded
    function reopen(uint256 lease, Order0 orderWord0, Order1 orderWord1, Bid bid) external returns (bool stands);

    /// @notice Provider's hot key, or OrderBook when that key accepts an order: starts the lease and its billing
    ///         (SP-19).
    function confirm(uint256 lease) external;
    /// @notice Pays for the time until now − holdback; anyone may call.
    function settle(uint256 lease) external returns (uint256 net);
    function settleMany(uint256[] calldata leases) external;
    /// @notice Provider's hot key or the arbiter: stops billing from `since` on, at the earliest from the last
    ///         settlement. The arbiter may take over a lease that its provider paused. If it names an earlier time, the
    ///         last settlement's is used.
    function pause(uint256 lease, uint256 since) external;
    /// @notice The party that paused the lease: refunds the paused seconds at once.
    function resume(uint256 lease) external;
    /// @notice Arbiter only: `secs` is the total downtime proven since the last settlement. The tenant gets the part
    ///         that was not refunded before.
    function refund(uint256 lease, uint256 secs) external returns (uint256 amount);
    /// @notice Provider's hot key only, also after the close: refunds the downtime in [from, to), in unix seconds.
    ///         Time before `refundedUntil` is left out, so the call can be repeated. Proven hours in the range are not
    ///         refunded twice, unless a pause has ended after `to`. The money comes from the lease's lock alone: settled
    ///         seconds are made up for by as many later ones, as far as the lease has any.
    function refundDowntime(uint256 lease, uint256 from, uint256 to) external returns (uint256 amount);
    /// @notice Arbiter only: marks an hour that has ended as downtime of these providers. Later settlements refund its
    ///         cost to the tenants of all their leases, except for seconds that a pause refunded before.
    /// @param hour unix time ÷ `downtimePeriod`
    function recordDowntime(uint256 hour, uint256[] calldata providers) external;
    /// @notice Tenant only: locks more at the lease's rate (SP-22). Not possible while the provider is draining.
    function extend(uint256 lease, uint32 secs) external;
    /// @notice Tenant only, with the provider's quote (SP-23). Settles the old terms up to now, without holdback.
    function update(Quote calldata quote, Spec calldata spec, bytes calldata signature) external;
    /// @notice Tenant only: another manifest for the same resources.
    function setManifestHash(uint256 lease, bytes32 manifestHash) external;
    /// @notice Tenant only, in any state but Closed: the provider may close this lease as Completed, at any time and
    ///         without a penalty. It is for a workload that ends by itself, and lapses when the manifest changes.
    function allowCompletion(uint256 lease) external;
    /// @notice Tenant only, in any state but Closed. A lease that was not confirmed in time closes as by `expire`.
    function close(uint256 lease) external;
    /// @notice Provider's hot key only, with ProviderClosed or a fault of the tenant as the reason. A fault of the
    ///         tenant is accepted from `faultDelay` after the start on, and not while the arbiter has paused the lease.
    ///         If the lease earned nothing, the provider is penalised as for ProviderClosed. Completed is accepted
    ///         after `allowCompletion` for a confirmed lease that the arbiter has not paused.
    function closeByProvider(uint256 lease, CloseReason reason) external;
    /// @notice Closes a lease that reached its end (SP-21), was not confirmed in time, or has been paused for longer
    ///         than `maxPause`; anyone may call. A missed confirmation closes as NotConfirmed, or as Expired and without
    ///         a penalty if the chain had an outage since the match.
    function expire(uint256 lease) external;

    function wiring() external view returns (Wiring memory);
    function leaseWords(uint256 lease) external view returns (Lease0 word0, Lease1 word1);
    /// @return amount locked for the lease, including the payer's fee
    function lockedOf(uint256 lease) external view returns (uint256 amount);
    /// @notice Settled seconds at the lease's present rate, which decide whether it may be rated (SP-9). Refunded
    ///         seconds and those before an update do not count.
    function paidSeconds(uint256 lease) external view returns (uint256);
    /// @notice Whether `allowCompletion` was called for the lease's present manifest.
    function isCompletionAllowed(uint256 lease) external view returns (bool);
    /// @notice Whether the lease was closed before its provider had confirmed it.
    function isClosedUnconfirmed(uint256 lease) external view returns (bool);
    /// @return updatedIn block of the lease's latest `LeaseUpdated`; 0 for none
    /// @return manifestChangedIn block of its latest `ManifestChanged`; 0 for none
    /// @return paidBefore price of the seconds before that update, with the payer's fee. Payments round otherwise, so
    ///         their sum may differ by some of the token's smallest units
    function changesOf(uint256 lease)
        external
        view
        returns (uint256 updatedIn, uint256 manifestChangedIn, uint256 paidBefore);
    /// @return payee of the light node's share; zero when there is none
    function payeeOf(uint256 lease) external view returns (address);
    /// @return unix seconds up to which `refundDowntime` has refunded; 0 for never
    function refundedUntil(uint256 lease) external view returns (uint256);
    /// @notice Whether the market has a feed of the chain's sequencer, and that shows an outage after this unix time.
    function wasSequencerDown(uint256 since) external view returns (bool);
    /// @notice The usual time of a block, by which missing blocks are counted; 0 if they are not. A match measures it
    ///         anew if the last measurement is an hour old. It then falls at once, but rises by at most a half.
    function blockMilliseconds() external view returns (uint256);
    function wasDown(uint256 provider, uint256 hour) external view returns (bool);
    /// @return seconds of an hour of downtime: the 24th part of an era, 3,600 by default
    function downtimePeriod() external view returns (uint256);
    function quoteHash(Quote calldata quote) external view returns (bytes32);
    function holdback() external view returns (uint256);
    function confirmWindow() external view returns (uint256);
    /// @return seconds after a lease's start during which the provider cannot blame the tenant
    function faultDelay() external view returns (uint256);
}
