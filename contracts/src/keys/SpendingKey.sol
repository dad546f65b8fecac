// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {SafeCast} from "@openzeppelin/contracts/utils/math/SafeCast.sol";

import {Quote} from "../interfaces/ILeaseBook.sol";
import {ISpendingKey, KeyInfo} from "../interfaces/ISpendingKeys.sol";
import {Lease0, Lease1} from "../lib/LeaseWord.sol";
import {Order0} from "../lib/OrderWord.sol";
import {Spec, Terms} from "../lib/Types.sol";
import {KeyGroups} from "./KeyGroups.sol";
import {KeyRenewals} from "./KeyRenewals.sol";
import {KeyRights, KeyWiring} from "./KeyRights.sol";

/// @title  SpendingKey: passes a tenant's calls on to the books, and measures what each of them locks or frees
/// @notice See ISpendingKey. Each key is a clone of its own, because the market pays compensation to a wallet's owner
///         and weighs ratings by that owner. It calls only functions that the books of every release have, apart from
///         `allowCompletion`, `markFalseEnd` and `forfeitOf`. The books move no tokens, so none of these calls can come
///         back here.
// slither-disable-start reentrancy-no-eth
contract SpendingKey is KeyRenewals, KeyGroups {
    using SafeCast for uint256;

    /// @inheritdoc ISpendingKey
    mapping(uint256 lease => uint256 rate) public acceptedRateOf;
    /// @inheritdoc ISpendingKey
    mapping(uint256 provider => address account) public markerOf;

    constructor(KeyWiring memory wiring) KeyRights(wiring) {}

    /// @inheritdoc ISpendingKey
    function createOrder(Terms calldata terms, Spec calldata spec) public onlySignerOrOwner returns (uint256 order) {
        _requireOwnWallet(terms.wallet);
        _requireAllowed(terms.token, terms.maxRate);
        uint256 freeBefore = _freeBalance();
        order = ORDERS.createOrder(terms, spec);
        if (msg.sender != _owner) _countOrder(order, freeBefore - _freeBalance());
    }

    /// @inheritdoc ISpendingKey
    function createOrderIn(bytes32 group, bytes32 controller, Terms calldata terms, Spec calldata spec)
        external
        returns (uint256 order)
    {
        order = createOrder(terms, spec);
        _addToGroup(group, controller, order.toUint64());
    }

    /// @inheritdoc ISpendingKey
    function cancel(uint256 order) external onlySignerOrOwner {
        _requireOwnOrder(order);
        ORDERS.cancel(order);
        _uncountMatch(order);
    }

    /// @inheritdoc ISpendingKey
    function extend(uint256 lease, uint32 secs) external onlySignerOrOwner {
        _extend(lease, secs, type(uint256).max);
    }

    /// @inheritdoc ISpendingKey
    function extendCapped(uint256 lease, uint32 secs, uint256 maxRate) external onlySignerOrOwner {
        if (msg.sender == _owner) delete acceptedRateOf[lease];
        _extend(lease, secs, maxRate);
    }

    /// @inheritdoc ISpendingKey
    function update(Quote calldata quote, Spec calldata spec, bytes calldata signature) external onlySignerOrOwner {
        _update(quote, spec, signature);
    }

    /// @inheritdoc ISpendingKey
    function updateCapped(Quote calldata quote, Spec calldata spec, bytes calldata signature, uint256 maxAmount)
        external
        onlySignerOrOwner
    {
        // The lease may be paid in another token than the key's.
        uint256 token = _requireOwnOrder(quote.lease).token();
        uint256 freeBefore = ESCROW.balanceOf(_wallet, token);
        _update(quote, spec, signature);
        uint256 locked = Math.saturatingSub(freeBefore, ESCROW.balanceOf(_wallet, token));
        if (locked > maxAmount) revert SpendingKey_AboveNamedAmount(quote.lease, locked, maxAmount);
    }

    /// @inheritdoc ISpendingKey
    function close(uint256 lease) external onlySignerOrOwner {
        _requireOwnOrder(lease);
        uint256 freeBefore = _freeBalance();
        LEASES.close(lease);
        // The price of a pending lease is final only now.
        _uncountMatch(lease);
        _uncountClose(lease, _freeBalance() - freeBefore);
    }

    /// @inheritdoc ISpendingKey
    function setManifestHash(uint256 lease, bytes32 manifestHash) external onlySignerOrOwner {
        _requireOwnOrder(lease);
        LEASES.setManifestHash(lease, manifestHash);
    }

    /// @inheritdoc ISpendingKey
    function allowCompletion(uint256 lease) external onlySignerOrOwner {
        _requireOwnOrder(lease);
        LEASES.allowCompletion(lease);
    }

    /// @inheritdoc ISpendingKey
    function rate(uint256 lease, uint256 stars) external onlySignerOrOwner {
        _requireOwnOrder(lease);
        RATINGS.rate(lease, stars);
    }

    /// @inheritdoc ISpendingKey
    function markFalseEnd(uint256 lease, uint256[] calldata paidLeases) external onlySignerOrOwner {
        _requireOwnOrder(lease);
        // slither-disable-next-line unused-return
        (Lease0 word0,) = LEASES.leaseWords(lease);
        markerOf[word0.provider()] = msg.sender;
        RATINGS.markFalseEnd(lease, paidLeases);
    }

    /// @inheritdoc ISpendingKey
    function info() external view returns (KeyInfo memory) {
        return KeyInfo({
            owner: _owner,
            signer: _signer,
            name: _name,
            wallet: _wallet,
            token: _token,
            limits: _limits,
            used: _used(),
            free: _freeBalance()
        });
    }

    function _extend(uint256 lease, uint32 secs, uint256 maxRate) private {
        Order0 order = _requireOwnOrder(lease);
        // slither-disable-next-line unused-return
        (, Lease1 word1) = LEASES.leaseWords(lease);
        if (word1.rate() > maxRate) revert SpendingKey_AboveNamedRate(lease, word1.rate(), maxRate);
        _requireAllowed(order.token(), word1.rate());
        _uncountMatch(lease);
        uint256 freeBefore = _freeBalance();
        LEASES.extend(lease, secs);
        _countChange(lease, freeBefore);
    }

    function _update(Quote calldata quote, Spec calldata spec, bytes calldata signature) private {
        Order0 order = _requireOwnOrder(quote.lease);
        _requireAllowed(order.token(), quote.rate);
        // The book refuses a quote whose old rate is not the lease's.
        bool isSignersRaise = msg.sender != _owner && quote.rate > quote.oldRate;
        if (isSignersRaise && acceptedRateOf[quote.lease] == 0) acceptedRateOf[quote.lease] = quote.oldRate;
        _uncountMatch(quote.lease);
        uint256 freeBefore = _freeBalance();
        LEASES.update(quote, spec, signature);
        _countChange(quote.lease, freeBefore);
    }

    /// @dev Counts what the signer's call has locked, and gives back to the limit what anybody's call has freed.
    function _countChange(uint256 lease, uint256 freeBefore) private {
        uint256 free = _freeBalance();
        if (free >= freeBefore) _uncount(lease, free - freeBefore);
        else if (msg.sender != _owner) _count(lease, freeBefore - free);
    }

    /// @dev The limit is in the key's token, so the signer may spend no other.
    function _requireAllowed(uint256 token, uint256 leaseRate) private view {
        if (msg.sender == _owner) return;
        _requireOwnToken(token);
        if (leaseRate > _limits.maxRate) revert SpendingKey_RateTooHigh(leaseRate, _limits.maxRate);
    }
}
// slither-disable-end reentrancy-no-eth
