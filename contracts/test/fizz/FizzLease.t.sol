// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IOrderBook} from "../../src/interfaces/IOrderBook.sol";
import {ProfileWord} from "../../src/lib/ProfileWord.sol";
import {Profile, ProfileFlags} from "../../src/lib/Types.sol";
import {FizzBase} from "./FizzBase.sol";

/// @title  FizzLease: bids for light nodes, payments of their leases, and effects on the subnet (SP-37)
contract FizzLeaseTest is FizzBase {
    using ProfileWord for Profile;

    // ---------------------------------------------------------------- bids

    function test_bid_forAnActiveNode() public {
        uint256 fizz = _activeNode(alice, GATEWAY);
        uint256 order = _bidFor(GATEWAY, fizz);
        assertEq(orders.bidsOf(order).length, 1);
    }

    function test_bid_forNoOther() public {
        _expectIneligible(GATEWAY, 1, "no light node of this provider");
        uint256 fizz = _proposeNode(alice, GATEWAY);
        _expectIneligible(GATEWAY, fizz, "light node: not accepted yet");
        vm.prank(_hotKey(GATEWAY));
        fizzes.accept(fizz);
        _expectIneligible(GATEWAY, fizz, "light node: its owner's delegation is too small");
        _delegate(alice, GATEWAY, DELEGATION);
        _expectIneligible(OTHER, fizz, "no light node of this provider");
        _bidFor(GATEWAY, fizz);
        vm.prank(address(votes));
        fizzes.setExpelled(GATEWAY, alice, true);
        _expectIneligible(GATEWAY, fizz, "light node: expelled");
        vm.prank(alice);
        fizzes.exit(fizz);
        _expectIneligible(GATEWAY, fizz, "light node: has left");
    }

    // ---------------------------------------------------------------- pay

    function test_lease_paysTheNode() public {
        uint256 lease = _lease(_activeNode(alice, GATEWAY));
        assertEq(_w0(lease).fizzShare(), SHARE);
        assertEq(leases.payeeOf(lease), nodePayout);
        skip(2 * DURATION);
        leases.settle(lease);
        uint256 all = _gross(RATE, DURATION) * 7800 / 10_000;
        assertEq(_net(uint160(nodePayout)), all * SHARE / 10_000);
        assertEq(_net(GATEWAY), all - all * SHARE / 10_000);
        escrow.cashOut(uint160(nodePayout), DOLLAR);
        assertEq(dollar.balanceOf(nodePayout), all * SHARE / 10_000);
    }

    /// A running lease keeps the payee and share that it started with.
    function test_lease_keepsItsShare() public {
        uint256 fizz = _activeNode(alice, GATEWAY);
        _nextEra();
        uint256 lease = _lease(fizz);
        _decideTerms(GATEWAY, _subnetTerms(1, DELEGATION));
        vm.startPrank(alice);
        fizzes.setPayout(fizz, bob);
        fizzes.lowerMinShare(fizz, 0);
        fizzes.exit(fizz);
        vm.stopPrank();
        _nextEra();
        _expel(GATEWAY, alice);
        _unstakeAll(alice, GATEWAY);
        assertEq(_w0(lease).fizzShare(), SHARE);
        leases.settle(lease);
        uint256 all = _gross(RATE, DURATION) * 7800 / 10_000;
        assertEq(_net(uint160(nodePayout)), all * SHARE / 10_000);
    }

    /// Payee and share are read when the lease opens; the node's owner chooses the payee.
    function test_lease_paysWhereTheOwnerSays() public {
        uint256 fizz = _activeNode(alice, GATEWAY);
        vm.prank(alice);
        fizzes.setPayout(fizz, bob);
        assertEq(leases.payeeOf(_lease(fizz)), bob);
    }

    // ---------------------------------------------------------------- what the subnet shares

    /// Faults of a light node are recorded in its provider's profile, which affects all bids of the subnet.
    function test_subnet_sharesItsRecord() public {
        uint256 fizz = _activeNode(alice, GATEWAY);
        _nextEra();
        staking.sync(GATEWAY);
        assertEq(registry.profile(GATEWAY).stake(), 1100, "includes delegations of light nodes");
        uint256 lease = _bidFor(GATEWAY, fizz);
        _resolve(lease);
        _mine(CONFIRM_WINDOW + 1);
        leases.expire(lease);
        Profile p = registry.profile(GATEWAY);
        assertEq(p.slashes(), 1);
        assertEq(p.flags() & ProfileFlags.BARRED, ProfileFlags.BARRED);
    }

    /// Rewards are added to the pool, so that light nodes earn them through their delegation.
    function test_subnet_sharesItsRewards() public {
        _activeNode(alice, GATEWAY);
        uint256 before = staking.tokensFor(GATEWAY, staking.sharesOf(GATEWAY, alice));
        vm.startPrank(governor);
        spon.approve(address(staking), 110e18);
        staking.addReward(GATEWAY, 110e18);
        vm.stopPrank();
        skip(clock.LENGTH());
        uint256 gained = staking.tokensFor(GATEWAY, staking.sharesOf(GATEWAY, alice)) - before;
        assertApproxEqAbs(gained, 10e18, 1e16);
    }

    function _lease(uint256 fizz) private returns (uint256 lease) {
        lease = _bidFor(GATEWAY, fizz);
        assertEq(_resolve(lease), GATEWAY);
        _confirmBy(GATEWAY, lease);
    }

    function _expectIneligible(uint256 provider, uint256 fizz, string memory why) private {
        uint256 order = _fizzOrder();
        vm.expectRevert(abi.encodeWithSelector(IOrderBook.OrderBook_Ineligible.selector, order, provider, why));
        vm.prank(_hotKey(provider));
        orders.placeBid(order, RATE, uint32(fizz));
    }
}
