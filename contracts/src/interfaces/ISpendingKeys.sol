// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Spec, Terms} from "../lib/Types.sol";
import {Quote} from "./ILeaseBook.sol";

/// @notice What the signer of a spending key may do.
struct KeyLimits {
    /// Most that may be locked in any 24 hours, with all fees, in the smallest unit of the key's token.
    uint128 dailyLimit;
    /// Highest rate of one lease, in 1e-18 whole tokens per second.
    uint80 maxRate;
    /// Unix seconds from which the signer has no rights.
    uint40 expiresAt;
}

/// @notice A spending key as its owner has set it up, and what it can spend now.
struct KeyInfo {
    address owner;
    /// Zero for a revoked key.
    address signer;
    bytes32 name;
    uint48 wallet;
    uint16 token;
    KeyLimits limits;
    /// What counts against the daily limit now.
    uint256 used;
    /// The wallet's free balance in the key's token.
    uint256 free;
}

/// @notice How a lease is extended without its tenant.
struct Renewal {
    /// Seconds that one renewal adds; 0 for a lease that does not renew.
    uint32 period;
    /// Unix seconds beyond which no renewal extends the lease.
    uint40 until;
    /// Most that further renewals may lock together, in the smallest unit of the key's token.
    uint128 budget;
}

/// Whether a lease can be renewed now, or why not.
enum RenewalState {
    None, // the lease is not marked as renewing
    Waiting, // half a period or more is left, the provider drains, or the lease would become too long
    Due,
    NotActive, // the lease is pending, paused, closed or past its end, or its provider is suspended or lacks stake
    Finished, // the renewal has reached its last time or has used its budget
    KeyEnded, // the key was revoked, replaced or has expired, or it does not hold its wallet
    OverLimit, // the next period would exceed the key's daily limit or highest rate
    NoFunds // the wallet's free balance does not pay for the next period
}

/// @notice A lease's renewal, and what the next one would do.
struct RenewalInfo {
    Renewal renewal;
    /// `OverLimit` and `NoFunds` show before the renewal is due, so that the owner can be warned in time.
    RenewalState state;
    /// Unix seconds from which the next renewal is possible.
    uint256 dueAt;
    /// Seconds that it adds: a period, or less at the end.
    uint256 secs;
    /// Most that it locks.
    uint256 amount;
}

/// @title  SpendingKeys: creates and lists spending keys
/// @notice Holds no money and has no role, so it can be added to any market. Its address is that of the name
///         "SpendingKeys" for the market's deployer.
interface ISpendingKeys {
    event KeyCreated(uint256 indexed wallet, address indexed owner, address indexed key, bytes32 name);

    error SpendingKeys_NameTaken(address owner, bytes32 name, address key);
    error SpendingKeys_NoKey(uint256 lease);

    /// @notice Creates a key of the caller, with a new escrow wallet. Anybody can fill that with `Escrow.deposit`.
    function create(bytes32 name, uint16 token, address signer, KeyLimits calldata limits)
        external
        returns (address key, uint256 wallet);
    /// @notice `renew` of the key that the lease's wallet belongs to; anyone may call.
    function renew(uint256 lease) external;

    /// @return key that was created with this wallet; zero for any other wallet
    function keyOf(uint256 wallet) external view returns (address key);
    /// @return key zero if the owner has none of this name
    function keyNamed(address owner, bytes32 name) external view returns (address key);
    /// @param from position of the first to return, from 0
    /// @return keys at most 512, oldest first
    function keysOf(address owner, uint256 from) external view returns (address[] memory keys);
    /// @notice `renewalOf` of the key that the lease's wallet belongs to. All is zero for any other lease.
    function renewalOf(uint256 lease) external view returns (RenewalInfo memory);
}

/// @title  SpendingKey: owns one escrow wallet, from which a signer rents within a daily limit
/// @notice The functions for orders and leases have the signatures of those in OrderBook, LeaseBook and Ratings, and
///         `withdraw` that of Escrow. So a program sends the same call to the wallet's owner instead.
///         What a call of the signer or a renewal locks counts against the limit for 24 to 25 hours. What comes back
///         unspent, after a match below the highest rate or after a close, stops counting. Of a close by somebody else
///         the key learns only for the last 16 leases that began to count. The owner has no limit.
interface ISpendingKey {
    event SignerSet(address indexed signer);
    event LimitsSet(KeyLimits limits);
    /// `amount` counts against the daily limit.
    event Counted(uint256 indexed lease, uint256 amount);
    /// `amount` came back unspent, and counts no longer.
    event Uncounted(uint256 indexed lease, uint256 amount);
    event RenewalSet(uint256 indexed lease, Renewal renewal);
    event Renewed(uint256 indexed lease, uint256 secs, uint256 amount);
    event GroupClaimed(bytes32 indexed group, bytes32 controller);

    error SpendingKey_NotFactory(address caller);
    error SpendingKey_NotOwner(address caller);
    /// The caller is neither the owner nor the signer. The signer of a revoked key gets this too.
    error SpendingKey_NotSigner(address caller);
    error SpendingKey_Expired(uint256 expiresAt);
    error SpendingKey_OtherWallet(uint256 wallet, uint256 own);
    error SpendingKey_OtherToken(uint256 token, uint256 own);
    error SpendingKey_RateTooHigh(uint256 rate, uint256 maxRate);
    error SpendingKey_OverLimit(uint256 needed, uint256 left);
    error SpendingKey_AboveNamedRate(uint256 lease, uint256 rate, uint256 maxRate);
    error SpendingKey_AboveNamedAmount(uint256 lease, uint256 amount, uint256 maxAmount);
    error SpendingKey_NotRenewable(uint256 lease, RenewalState state);
    error SpendingKey_OtherController(bytes32 group, bytes32 controller);

    /// @notice SpendingKeys only, when it creates the key.
    function initialize(address owner, bytes32 name, uint16 token, address signer, KeyLimits calldata limits)
        external
        returns (uint256 wallet);

    /// @notice Owner only. The former signer loses the lease API too, and all renewals end. Zero revokes the key.
    function setSigner(address signer) external;
    /// @notice Owner only. What was counted stays counted.
    function setLimits(KeyLimits calldata limits) external;
    /// @notice Owner only: pays out of the wallet's free balance.
    function withdraw(uint256 wallet, uint256 token, uint256 amount, address to) external;
    /// @notice Owner only: any call in the name of this contract. It collects compensation that was paid to the wallet's
    ///         owner, names delegates, or takes the whole wallet out with `Escrow.transferWallet`.
    function execute(address target, bytes calldata data) external returns (bytes memory result);

    /// @notice This function and the following ones are for the signer and the owner, and only for the key's wallet.
    function createOrder(Terms calldata terms, Spec calldata spec) external returns (uint256 order);
    function cancel(uint256 order) external;
    function extend(uint256 lease, uint32 secs) external;
    /// @notice `extend` that reverts if the lease's rate is above `maxRate`. An owner should use it, since the signer
    ///         can raise the rate just before. It also accepts that rate for the owner: see `acceptedRateOf`.
    function extendCapped(uint256 lease, uint32 secs, uint256 maxRate) external;
    function update(Quote calldata quote, Spec calldata spec, bytes calldata signature) external;
    /// @notice `update` that reverts if it locks more than `maxAmount`. An owner should use it, since the signer can
    ///         add time just before, for which the new rate would be locked too.
    function updateCapped(Quote calldata quote, Spec calldata spec, bytes calldata signature, uint256 maxAmount)
        external;
    function setManifestHash(uint256 lease, bytes32 manifestHash) external;
    function allowCompletion(uint256 lease) external;
    function close(uint256 lease) external;
    function rate(uint256 lease, uint256 stars) external;
    function markFalseEnd(uint256 lease, uint256[] calldata paidLeases) external;
    /// @notice Marks an order or a lease as renewing, in place of an earlier mark. A period of 0 ends the renewal.
    function setRenewal(uint256 lease, Renewal calldata renewal) external;
    /// @notice Names the one program that may order in a group, such as the replicas of a service.
    function claimGroup(bytes32 group, bytes32 controller) external;
    /// @notice `createOrder` that lists the order in a group. Reverts unless `controller` has the group's latest claim.
    function createOrderIn(bytes32 group, bytes32 controller, Terms calldata terms, Spec calldata spec)
        external
        returns (uint256 order);

    /// @notice Extends a lease whose renewal is due; anyone may call. It counts against the limit, whoever marked it.
    function renew(uint256 lease) external;

    function info() external view returns (KeyInfo memory);
    function renewalOf(uint256 lease) external view returns (RenewalInfo memory);
    /// @return rate that the lease had before a signer first raised it; 0 if none has since the owner's last
    ///         `extendCapped`
    function acceptedRateOf(uint256 lease) external view returns (uint256 rate);
    /// @return account the owner or the signer that made the key's latest mark against the provider; zero for none
    function markerOf(uint256 provider) external view returns (address account);
    /// @return controller of the latest claim; zero for a group that nobody has claimed
    /// @return orderCount number of all orders that were ever placed in the group
    function groupOf(bytes32 group) external view returns (bytes32 controller, uint256 orderCount);
    /// @param from position of the first to return, from 0
    /// @return orders at most 512, oldest first
    function ordersOf(bytes32 group, uint256 from) external view returns (uint256[] memory orders);
    /// @return names of at most 512 groups that were ever claimed, oldest first
    function groups(uint256 from) external view returns (bytes32[] memory names);
}
