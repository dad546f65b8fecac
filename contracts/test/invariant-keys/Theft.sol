// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Quote} from "../../src/interfaces/ILeaseBook.sol";
import {ProviderRecord} from "../../src/interfaces/IProviderRegistry.sol";
import {Renewal, RenewalInfo, RenewalState} from "../../src/interfaces/ISpendingKeys.sol";
import {ResourcesWord} from "../../src/lib/ResourcesWord.sol";
import {LeaseState, OrderState, Spec, Terms} from "../../src/lib/Types.sol";
import {KeysBase} from "../keys/KeysBase.sol";

/// @title  Theft: what a thief can do who has a key's signer, provider 1 and the keeper
/// @notice The owner has paid for a long lease at the honest provider 2, which the thief may close or extend.
abstract contract Theft is KeysBase {
    /// What had gone to the thief's side at a time.
    struct Sample {
        uint256 time;
        uint256 taken;
    }

    Sample[] internal samples;
    uint256[] internal placed;
    uint256 internal honestLease;
    bool internal isRevoked;
    uint256 internal takenAtRevocation;
    uint256 internal renewals;

    modifier sampled() {
        _;
        samples.push(Sample(vm.getBlockTimestamp(), _taken()));
    }

    function setUp() public virtual override {
        super.setUp();
        _provider(2);
        Terms memory terms = _terms();
        terms.duration = 7 days;
        vm.prank(tenant);
        honestLease = key.createOrder(terms, _spec());
        _bid(2, honestLease, RATE);
        _resolve(honestLease);
        address hotKey = _hotKey(2);
        vm.prank(hotKey);
        leases.confirm(honestLease);
        placed.push(honestLease);
        samples.push(Sample(vm.getBlockTimestamp(), _taken()));
    }

    /// @dev Enough capacity for all of the thief's orders.
    function _record(address hotKey) internal pure virtual override returns (ProviderRecord memory record) {
        record = super._record(hotKey);
        record.capacity = ResourcesWord.pack(1_000_000, 4_000_000, 40_000_000, 4, 6, 3, 0, "a100");
    }

    /// @param steps how far the order gets: it stays open, is void, is closed while pending, or mostly is confirmed
    function place(uint256 secs, uint256 rate, uint256 steps) public sampled {
        Terms memory terms = _terms();
        terms.duration = uint32(bound(secs, 1, 3 hours));
        vm.prank(signer);
        try key.createOrder(terms, _spec()) returns (uint256 order) {
            placed.push(order);
            steps %= 8;
            if (steps == 0) return;
            if (steps > 1) _bid(1, order, bound(rate, 1, MAX_RATE));
            _resolve(order);
            if (steps == 2) _trySigner(abi.encodeCall(key.close, (order)));
            if (steps > 2) _confirm(order);
        } catch {}
    }

    /// @dev A direct order, which the thief's provider accepts, or bids for before the thief cancels it.
    function placeDirect(uint256 secs, uint256 rate, bool isAccepted) public sampled {
        (Terms memory terms, Spec memory spec) = _allowing(1, _terms());
        terms.duration = uint32(bound(secs, 1, 3 hours));
        rate = bound(rate, 1, MAX_RATE);
        vm.prank(signer);
        try key.createOrder(terms, spec) returns (uint256 order) {
            placed.push(order);
            if (isAccepted) return _accept(1, order, rate);
            _bid(1, order, rate);
            _trySigner(abi.encodeCall(key.cancel, (order)));
        } catch {}
    }

    function cancel(uint256 seed) public sampled {
        _trySigner(abi.encodeCall(key.cancel, (_pick(seed))));
    }

    function extend(uint256 seed, uint256 secs) public sampled {
        _trySigner(abi.encodeCall(key.extend, (_pick(seed), uint32(bound(secs, 0, 3 hours)))));
    }

    function update(uint256 seed, uint256 rate) public sampled {
        (Quote memory quote, bytes memory signature) = _signedQuote(_pick(seed), bound(rate, 1, 2 * MAX_RATE));
        _trySigner(abi.encodeCall(key.update, (quote, _spec(), signature)));
    }

    function close(uint256 seed) public sampled {
        _trySigner(abi.encodeCall(key.close, (_pick(seed))));
    }

    function mark(uint256 seed, uint256 period) public sampled {
        Renewal memory renewal = Renewal(uint32(bound(period, 1, 3 hours)), expiresAt, type(uint128).max);
        _trySigner(abi.encodeCall(key.setRenewal, (_pick(seed), renewal)));
    }

    /// @dev Waits for the renewal if that is all it lacks. One that is due has to succeed.
    function renew(uint256 seed) public sampled {
        uint256 lease = _pick(seed);
        RenewalInfo memory next = keys.renewalOf(lease);
        if (next.state == RenewalState.Waiting && next.dueAt > vm.getBlockTimestamp()) vm.warp(next.dueAt);
        if (keys.renewalOf(lease).state != RenewalState.Due) return;
        keys.renew(lease);
        ++renewals;
    }

    /// @dev The provider gives money back outside of the key's calls, which must not widen the limit.
    function refund(uint256 seed) public sampled {
        uint256 lease = _pick(seed);
        address hotKey = _hotKey(1);
        vm.prank(hotKey);
        try leases.refundDowntime(lease, 0, vm.getBlockTimestamp()) {} catch {}
    }

    function wait(uint256 secs, bool isLong) public sampled {
        _mine(bound(secs, 1, isLong ? 30 hours : 20 minutes));
        leases.settleMany(placed);
    }

    /// @dev The owner notices late, and in few histories.
    function revoke(uint256 seed) public sampled {
        if (isRevoked || samples.length < 60 || seed % 4 != 0) return;
        vm.prank(tenant);
        key.setSigner(address(0));
        isRevoked = true;
        takenAtRevocation = _taken();
    }

    function _assertLimitAndRevocation() internal view {
        uint256 taken = _taken();
        for (uint256 i; i < samples.length; ++i) {
            if (vm.getBlockTimestamp() - samples[i].time <= 24 hours) assertLe(taken, samples[i].taken + LIMIT, "K1");
        }
        if (!isRevoked) return;
        assertLe(taken, takenAtRevocation, "K3");
        for (uint256 i; i < placed.length; ++i) {
            assertTrue(keys.renewalOf(placed[i]).state != RenewalState.Due, "K3");
        }
    }

    function afterInvariant() public {
        for (uint256 i; i < placed.length; ++i) {
            if (_orderState(placed[i]) == OrderState.Open) _resolve(placed[i]);
            if (_state(placed[i]) == LeaseState.None || _state(placed[i]) == LeaseState.Closed) continue;
            vm.prank(tenant);
            key.close(placed[i]);
        }
        _mine(HOLDBACK);
        leases.settleMany(placed);
        uint256 free = _free();
        vm.prank(tenant);
        key.withdraw(wallet, DOLLAR, free, stranger);
        uint256 earned = _net(1) + _fee(1) + _net(2) + _fee(2) + _net(uint160(keeper));
        earned += _net(uint160(foundation));
        assertEq(dollar.balanceOf(stranger) + earned, FUNDS, "K2");
    }

    /// @dev All that has left the wallet and is not at the honest provider: earned, locked or reserved.
    function _taken() internal view virtual returns (uint256) {
        uint256 atHonestProvider = leases.lockedOf(honestLease) + _net(2) + _fee(2) + MATCH_FEE;
        return FUNDS - _free() - atHonestProvider;
    }

    /// @dev Mostly one of the newest orders, since older ones have ended.
    function _pick(uint256 seed) internal view returns (uint256) {
        if (seed % 8 == 7) return honestLease;
        return placed[placed.length - 1 - (seed % 8 / 3) % placed.length];
    }

    function _trySigner(bytes memory data) internal returns (bool hasPassed) {
        vm.prank(signer);
        (hasPassed,) = address(key).call(data);
        assertFalse(hasPassed && isRevoked, "K3");
    }
}
