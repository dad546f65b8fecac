// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IFizzRegistry} from "../../src/interfaces/IFizzRegistry.sol";
import {IFizzShares} from "../../src/interfaces/IFizzShares.sol";
import {IOrderBook} from "../../src/interfaces/IOrderBook.sol";
import {Guarded} from "../../src/lib/Guarded.sol";
import {LeaseState} from "../../src/lib/Types.sol";
import {FizzBase} from "../fizz/FizzBase.sol";

/// @dev Replaces FizzRegistry and answers LeaseBook in hostile ways.
contract HostileShares {
    enum Trick {
        Burn,
        Revert,
        Flood,
        Reenter
    }

    Trick private immutable TRICK;
    address private immutable ORDERS;

    constructor(Trick trick, address orders) {
        (TRICK, ORDERS) = (trick, orders);
    }

    function whyNot(uint256, uint256) external pure returns (string memory why) {}

    function shareOf(uint256, uint256 fizz) external returns (address, uint256) {
        if (TRICK == Trick.Burn) while (true) fizz = uint256(keccak256(abi.encode(fizz)));
        if (TRICK == Trick.Revert) revert("no");
        if (TRICK == Trick.Flood) {
            assembly {
                return(0, 1000000)
            }
        }
        IOrderBook(ORDERS).placeBid(fizz, 1, 0);
        return (address(this), 10_000);
    }
}

/// @title  FizzAttack: gateways and light nodes that try to take each other's share, and third parties that disturb
///         them
contract FizzAttack is FizzBase {
    address private mallory = makeAddr("mallory");

    // ---------------------------------------------------------------- a gateway against its light node

    /// Nothing that happens to a node between bid and match changes its payment.
    function test_gateway_cannotTakeTheShareBetweenBidAndMatch() public {
        uint256 fizz = _activeNode(alice, GATEWAY);
        uint256 order = _bidFor(GATEWAY, fizz);
        vm.startPrank(address(votes));
        fizzes.setExpelled(GATEWAY, alice, true);
        fizzes.setTerms(GATEWAY, _subnetTerms(0, 0));
        vm.stopPrank();
        _slash(GATEWAY, type(uint96).max);
        vm.prank(alice);
        fizzes.exit(fizz);
        // The era changes before the seed expires: blocks are slow here.
        _nextEra();
        _resolve(order);
        assertEq(_w0(order).fizzShare(), SHARE);
        assertEq(leases.payeeOf(order), nodePayout);
    }

    /// The caller of `resolve` chooses the gas. With any amount the match either fails as a whole or pays the node.
    function test_gateway_cannotStarveShareOf() public {
        uint256 order = _bidFor(GATEWAY, _activeNode(alice, GATEWAY));
        _mine(4);
        uint256 state = vm.snapshotState();
        uint256 matched;
        for (uint256 gas = 60_000; gas < 400_000; gas += 1500) {
            vm.prank(_hotKey(GATEWAY));
            try orders.resolve{gas: gas}(order) {
                assertEq(_w0(order).fizzShare(), SHARE, "matched without the node's share");
                ++matched;
                vm.revertToState(state);
            } catch {}
        }
        assertGt(matched, 10);
    }

    function test_gateway_cannotNameAnotherProvidersNode() public {
        uint256 fizz = _activeNode(alice, GATEWAY);
        uint256 order = _fizzOrder();
        vm.expectRevert(
            abi.encodeWithSelector(
                IOrderBook.OrderBook_Ineligible.selector, order, OTHER, "no light node of this provider"
            )
        );
        vm.prank(_hotKey(OTHER));
        orders.placeBid(order, RATE, uint32(fizz));
    }

    /// A stolen hot key can accept nodes, which binds nobody. It cannot change terms or members.
    function test_hotKey_cannotChangeTermsOrMembers() public {
        _activeNode(alice, GATEWAY);
        _nextEra();
        address hot = _hotKey(GATEWAY);
        bytes[4] memory calls = [
            abi.encodeCall(IFizzRegistry.setTerms, (GATEWAY, _subnetTerms(0, 0))),
            abi.encodeCall(IFizzRegistry.setExpelled, (GATEWAY, alice, true)),
            abi.encodeCall(IFizzRegistry.setPayout, (1, hot)),
            abi.encodeCall(IFizzRegistry.exit, (1))
        ];
        for (uint256 i; i < calls.length; ++i) {
            vm.prank(hot);
            (bool ok,) = fizzShares.call(calls[i]);
            assertFalse(ok);
        }
        vm.expectRevert();
        vm.prank(hot);
        votes.proposeTerms(GATEWAY, _subnetTerms(0, 0));
    }

    // ---------------------------------------------------------------- a light node against its gateway

    /// A node cannot bind a gateway: before it is accepted it is paid nothing, and bids cannot name it.
    function test_node_isNotPaidBeforeItIsAccepted() public {
        uint256 fizz = _proposeNode(mallory, GATEWAY);
        _delegate(mallory, GATEWAY, 100 * uint256(DELEGATION));
        (address payee, uint256 share) = fizzes.shareOf(GATEWAY, fizz);
        assertEq(payee, address(0));
        assertEq(share, 0);
        assertFalse(_isActive(GATEWAY, fizz));
    }

    /// A node's minimum share cannot rise after a bid, and its payout address cannot be a provider id.
    function test_node_cannotRaiseItsShare() public {
        uint256 fizz = _activeNode(alice, GATEWAY);
        uint256 order = _bidFor(GATEWAY, fizz);
        vm.startPrank(alice);
        vm.expectRevert(abi.encodeWithSelector(IFizzRegistry.FizzRegistry_BadShare.selector, 9000, SHARE));
        fizzes.lowerMinShare(fizz, 9000);
        vm.expectRevert(abi.encodeWithSelector(IFizzRegistry.FizzRegistry_BadRecord.selector, "payout"));
        fizzes.setPayout(fizz, address(uint160(OTHER)));
        vm.stopPrank();
        _resolve(order);
        assertEq(_w0(order).fizzShare(), SHARE);
    }

    // ---------------------------------------------------------------- strangers against both

    /// Any number of proposals, and of members in an open subnet, costs only the account that makes them.
    function test_stranger_manyRegistrationsHarmNobody() public {
        uint256 fizz = _activeNode(alice, GATEWAY);
        for (uint256 i; i < 50; ++i) {
            _proposeNode(mallory, GATEWAY);
        }
        vm.prank(_hotKey(GATEWAY));
        fizzes.setOpen(GATEWAY, true);
        for (uint256 i; i < 50; ++i) {
            _proposeNode(mallory, GATEWAY);
        }
        uint256 before = gasleft();
        assertTrue(_isActive(GATEWAY, fizz));
        assertLt(before - gasleft(), 50_000);
        (uint256 nodes,) = fizzes.memberOf(GATEWAY, alice);
        assertEq(nodes, 1, "other owners' nodes do not count");
        assertFalse(_isActive(GATEWAY, fizz + 100), "without a delegation");
        _bidFor(GATEWAY, fizz);
    }

    /// Registering another node's pin first neither blocks that node nor earns its payments.
    function test_stranger_copiesAPin() public {
        uint256 copied = _proposeNode(mallory, GATEWAY);
        vm.prank(mallory);
        fizzes.setPayout(copied, mallory);
        uint256 fizz = _activeNode(alice, GATEWAY);
        assertEq(fizzes.node(fizz).pin, fizzes.node(copied).pin);
        uint256 order = _bidFor(GATEWAY, fizz);
        _resolve(order);
        assertEq(leases.payeeOf(order), nodePayout);
    }

    // ---------------------------------------------------------------- a registry that turned hostile

    /// LeaseBook cannot be changed, so it must open leases even if the registry is hostile.
    function test_hostileRegistry_cannotStopAMatch() public {
        for (uint8 i; i <= uint8(HostileShares.Trick.Reenter); ++i) {
            uint256 state = vm.snapshotState();
            vm.etch(fizzShares, address(new HostileShares(HostileShares.Trick(i), address(orders))).code);
            uint256 order = _bidFor(GATEWAY, 7);
            _mine(4);
            uint256 before = gasleft();
            vm.prank(keeper);
            orders.resolve(order);
            assertLt(before - gasleft(), Guarded.GAS + 210_000);
            assertEq(uint8(_state(order)), uint8(LeaseState.Pending));
            assertEq(_w0(order).fizzShare(), 0);
            _confirmBy(GATEWAY, order);
            skip(2 * DURATION);
            leases.settle(order);
            assertEq(_net(GATEWAY), _gross(RATE, DURATION) * 7800 / 10_000);
            vm.revertToState(state);
        }
    }

    /// `shareOf` calls no other contract, so no other contract can make it fail.
    function test_shareOf_callsNoOtherContract() public {
        uint256 fizz = _activeNode(alice, GATEWAY);
        vm.etch(address(staking), hex"fe");
        vm.etch(address(registry), hex"fe");
        vm.etch(address(votes), hex"fe");
        vm.etch(address(clock), hex"fe");
        (address payee, uint256 share) = IFizzShares(fizzShares).shareOf(GATEWAY, fizz);
        assertEq(payee, nodePayout);
        assertEq(share, SHARE);
    }
}
