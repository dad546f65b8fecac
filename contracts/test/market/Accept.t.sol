// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Vm} from "forge-std/Vm.sol";

import {IFizzShares} from "../../src/interfaces/IFizzShares.sol";
import {ILeaseBook} from "../../src/interfaces/ILeaseBook.sol";
import {IOrderBook} from "../../src/interfaces/IOrderBook.sol";
import {ProviderRecord} from "../../src/interfaces/IProviderRegistry.sol";
import {Lease0, Lease1} from "../../src/lib/LeaseWord.sol";
import {Order0} from "../../src/lib/OrderWord.sol";
import {LeaseState, OrderFlags, OrderState, Profile, Spec, Terms} from "../../src/lib/Types.sol";
import {MarketBase} from "./MarketBase.sol";

/// @title  Accept: direct orders, which their provider turns into a running lease in one transaction
contract AcceptTest is MarketBase {
    uint256 private constant DEPOSIT = 10_000e6;

    function setUp() public override {
        super.setUp();
        _provider(1);
        _provider(2);
    }

    function test_startsTheLeaseAndReturnsTheMatchFee() public {
        uint256 order = _createAllowing(1);
        _accept(1, order, RATE);
        assertTrue(_orderState(order) == OrderState.Matched);
        assertTrue(_state(order) == LeaseState.Active);
        assertEq(_w1(order).end(), block.timestamp + DURATION);
        assertEq(leases.lockedOf(order), _lock(RATE, DURATION));
        assertEq(_free(), DEPOSIT - _lock(RATE, DURATION));
        assertEq(orders.forfeitOf(order), 0);
    }

    function testFuzz_givesTheSameLeaseAsAnAuction(uint256 rate) public {
        rate = bound(rate, 1, MAX_RATE);
        uint256 order = _createAllowing(1);
        uint256 state = vm.snapshotState();
        _bid(1, order, rate);
        _resolve(order);
        _confirm(order);
        bytes32 auctioned = _leaseAndProfile(order);
        uint256 start = vm.getBlockTimestamp();

        assertTrue(vm.revertToState(state));
        vm.warp(start);
        _accept(1, order, rate);
        assertEq(_leaseAndProfile(order), auctioned);
    }

    /// Programs of older releases follow these events, and take the deadline of a pending lease from its creation.
    function test_emitsTheEventsOfAMatchAndAConfirmation() public {
        uint256 order = _createAllowing(1);
        vm.recordLogs();
        _accept(1, order, RATE);
        Vm.Log[] memory logs = vm.getRecordedLogs();
        assertEq(logs[0].topics[0], IOrderBook.OrderMatched.selector);
        (, bytes32 seed, address paidKeeper) = abi.decode(logs[0].data, (uint256, bytes32, address));
        assertEq(seed, 0);
        assertEq(paidKeeper, address(0));
        assertEq(logs[1].topics[0], ILeaseBook.LeaseCreated.selector);
        (, Lease1 created) = abi.decode(logs[1].data, (Lease0, Lease1));
        assertEq(created.end(), block.timestamp + CONFIRM_WINDOW);
        assertEq(logs[logs.length - 1].topics[0], ILeaseBook.LeaseConfirmed.selector);
    }

    function test_worksUntilTheCloseBlock() public {
        uint256 inTime = _createAllowing(1);
        uint256 late = _createAllowing(1);
        _mine(2);
        _accept(1, inTime, RATE);
        _mine(1);
        _expectRefusal(1, late, RATE, IOrderBook.OrderBook_BiddingClosed.selector);
        assertEq(_resolve(late), 0);
        assertEq(_free(), DEPOSIT - _lock(RATE, DURATION));
    }

    function test_aCancellationAndAnAcceptanceExcludeEachOther() public {
        uint256 cancelled = _createAllowing(1);
        vm.prank(tenant);
        orders.cancel(cancelled);
        assertEq(_free(), DEPOSIT);
        _expectRefusal(1, cancelled, RATE, IOrderBook.OrderBook_NotOpen.selector);

        uint256 accepted = _createAllowing(1);
        _accept(1, accepted, RATE);
        _expectRefusal(1, accepted, RATE, IOrderBook.OrderBook_NotOpen.selector);
        vm.prank(tenant);
        vm.expectPartialRevert(IOrderBook.OrderBook_NotOpen.selector);
        orders.cancel(accepted);
    }

    function test_needsAnAllowListOfOne() public {
        _expectRefusal(1, _create(), RATE, IOrderBook.OrderBook_NotDirect.selector);
        _expectRefusal(1, _createAllowing(1 | (2 << 32)), RATE, IOrderBook.OrderBook_NotDirect.selector);
        Terms memory denying = _terms();
        denying.flags |= OrderFlags.DENY_LIST;
        Spec memory spec = _spec();
        spec.providers = 2;
        _expectRefusal(1, _create(denying, spec), RATE, IOrderBook.OrderBook_NotDirect.selector);
    }

    function test_hasTheConditionsOfABid() public {
        uint256 order = _createAllowing(1);
        _expectRefusal(2, order, RATE, IOrderBook.OrderBook_Ineligible.selector);
        _expectRefusal(3, order, RATE, IOrderBook.OrderBook_NotProvider.selector);
        _expectRefusal(1, order, 0, IOrderBook.OrderBook_BadTerms.selector);
        _expectRefusal(1, order, MAX_RATE + 1, IOrderBook.OrderBook_RateTooHigh.selector);
        address owner = _owner(1);
        vm.prank(owner);
        registry.setDraining(1, true);
        _expectRefusal(1, order, RATE, IOrderBook.OrderBook_Ineligible.selector);
    }

    function test_refusesAnotherOrderWithTheSameNumber() public {
        uint256 order = _createAllowing(1);
        (Order0 word0,,) = orders.orderWords(order);
        address hot = _hotKey(1);
        vm.prank(hot);
        vm.expectPartialRevert(IOrderBook.OrderBook_OtherOrder.selector);
        orders.accept(order, Order0.wrap(Order0.unwrap(word0) + 1), RATE, 0);
    }

    function test_aProviderThatHasBidWaitsForTheMatch() public {
        uint256 order = _createAllowing(1);
        _bid(1, order, RATE);
        _expectRefusal(1, order, MAX_RATE, IOrderBook.OrderBook_HasBid.selector);
        assertEq(_resolve(order), 1);
    }

    function test_waitsForTheEndOfAPause() public {
        uint256 order = _createAllowing(1);
        vm.prank(governor);
        tokens.setEntryPaused(true);
        _expectRefusal(1, order, RATE, IOrderBook.OrderBook_TokenDisabled.selector);
        vm.prank(governor);
        tokens.setEntryPaused(false);
        _accept(1, order, RATE);
    }

    function test_aGatewayAcceptsForALightNode() public {
        ProviderRecord memory record = _record(_hotKey(3));
        record.offersFizz = true;
        _providerWith(3, record, 1000e18);
        _allowAnyFizz();
        vm.mockCall(fizzShares, abi.encodeWithSelector(IFizzShares.shareOf.selector), abi.encode(stranger, 8000));
        (Terms memory terms, Spec memory spec) = _allowing(3, _terms());
        terms.flags |= OrderFlags.FIZZ;
        uint256 order = _create(terms, spec);
        (Order0 word0,,) = orders.orderWords(order);
        vm.prank(record.hotKey);
        orders.accept(order, word0, RATE, 7);
        assertEq(_w0(order).fizz(), 7);
        assertEq(leases.payeeOf(order), stranger);
    }

    function _expectRefusal(uint256 n, uint256 order, uint256 rate, bytes4 refusal) private {
        (Order0 word0,,) = orders.orderWords(order);
        address hot = _hotKey(n);
        vm.prank(hot);
        vm.expectPartialRevert(refusal);
        orders.accept(order, word0, uint80(rate), 0);
    }

    function _leaseAndProfile(uint256 lease) private view returns (bytes32) {
        Profile profile = registry.profile(1);
        return keccak256(abi.encode(_w0(lease), _w1(lease), profile));
    }
}
