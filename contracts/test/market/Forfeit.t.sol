// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IEscrow} from "../../src/interfaces/IEscrow.sol";
import {IOrderBook} from "../../src/interfaces/IOrderBook.sol";
import {Bid, Terms} from "../../src/lib/Types.sol";
import {MarketBase} from "./MarketBase.sol";

/// @title  Forfeit: what an order pays for holding its bidders' machines, however it ends
contract ForfeitTest is MarketBase {
    uint256 private constant DEPOSIT = 10_000e6;
    /// 36 cents an hour, and a thousandth of a dollar in ten seconds.
    uint256 private constant LOW_RATE = 0.0001e18;
    uint256 private constant PER_BID = 0.001e6;

    function setUp() public override {
        super.setUp();
        for (uint256 n = 1; n <= 12; ++n) {
            _provider(n);
        }
    }

    /// The order's highest rate is a hundred times that of the bids, and does not matter.
    function test_aCancellationPaysTenSecondsOfEachBid() public {
        uint256 order = _withBids(_create(), 3, LOW_RATE);
        vm.expectEmit(address(orders));
        emit IOrderBook.OrderForfeited(order, 3 * PER_BID);
        _cancel(order);
        _assertPaid(3 * PER_BID, 3 * PER_BID);
        assertEq(orders.forfeitOf(order), 3 * PER_BID);
    }

    function test_anOrderWithoutBidsPaysNothing() public {
        _cancel(_create());
        _resolve(_create());
        _assertPaid(0, 0);
    }

    function test_anOrderWhoseSeedExpiredPays() public {
        uint256 order = _withBids(_create(), 3, LOW_RATE);
        vm.roll(vm.getBlockNumber() + 9000);
        assertEq(_resolve(order), 0);
        _assertPaid(3 * PER_BID, 3 * PER_BID);
        assertEq(_net(uint160(keeper)), 0);
    }

    function test_aMatchTakesItOutOfTheMatchFee() public {
        _resolve(_withBids(_create(), 3, LOW_RATE));
        _assertPaid(_lock(LOW_RATE, DURATION) + MATCH_FEE, 3 * PER_BID);
        assertEq(_net(uint160(keeper)), MATCH_FEE - 3 * PER_BID);
    }

    function test_aQuorumsMatchPaysItOnceEvenIfItIsAmended() public {
        uint256 order = _withBids(_create(), 3, LOW_RATE);
        vm.startPrank(address(tasks));
        orders.award(order, orders.bidsOf(order)[0], "seed", "response");
        orders.amend(order, orders.bidsOf(order)[1]);
        _assertPaid(_lock(LOW_RATE, DURATION) + MATCH_FEE, 3 * PER_BID);
        assertEq(_net(uint160(address(tasks))), MATCH_FEE - 3 * PER_BID);
    }

    /// The stranger orders one second, wins with a bid of next to nothing, resolves, and closes before the confirmation.
    function test_aTenantWithItsOwnProviderAndKeeperPaysAllTheSame() public {
        Terms memory terms = _terms();
        terms.duration = 1;
        terms.maxRate = uint80(LOW_RATE);
        uint256 order = _withBids(_create(terms, _spec()), 3, LOW_RATE);
        _bid(4, order, 1);
        _mine(4);
        vm.startPrank(tenant);
        assertEq(orders.resolve(order), 4);
        leases.close(order);
        assertEq(_free() + _net(uint160(tenant)) + _net(4), DEPOSIT - 3 * PER_BID);
        assertEq(_net(uint160(foundation)), 3 * PER_BID);
    }

    function test_biddersCannotRaiseItAboveHalfOfTheMatchFee() public {
        _cancel(_withBids(_create(), 8, MAX_RATE));
        _assertPaid(MATCH_FEE / 2, MATCH_FEE / 2);
    }

    function test_atMostEightBidsCount() public {
        assertEq(orders.forfeitOf(_withBids(_create(), 9, LOW_RATE)), 8 * PER_BID);
    }

    function test_aStrangerCannotMakeATenantForfeit() public {
        uint256 order = _withBids(_create(), 1, LOW_RATE);
        vm.prank(stranger);
        vm.expectPartialRevert(IEscrow.Escrow_NotOwner.selector);
        orders.cancel(order);
    }

    /// @dev Providers bid in turn until so many slots are taken.
    function _withBids(uint256 order, uint256 count, uint256 rate) private returns (uint256) {
        for (uint256 n = 1; orders.bidsOf(order).length < count; ++n) {
            uint256 slot = uint256(keccak256(abi.encode(order, n))) % 64;
            if (Bid.unwrap(orders.bidAt(order, slot)) == 0) _bid(n, order, rate);
        }
        return order;
    }

    function _cancel(uint256 order) private {
        vm.prank(tenant);
        orders.cancel(order);
    }

    function _assertPaid(uint256 byTenant, uint256 toFoundation) private view {
        assertEq(_free(), DEPOSIT - byTenant, "tenant");
        assertEq(_net(uint160(foundation)), toFoundation, "foundation");
    }
}
