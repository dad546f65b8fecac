// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Test} from "forge-std/Test.sol";

import {ILimitOrders as Orders, LimitOrder} from "../../src/interfaces/ILimitOrders.sol";
import {DevDollar} from "../../src/token/DevDollar.sol";
import {Built} from "../Built.sol";

/// @title  LimitOrders: a maker sells 100 of one token for 150 of another (SS-9)
contract LimitOrdersTest is Test {
    uint256 private constant KEY = 7;

    Orders private orders;
    DevDollar private sell;
    DevDollar private buy;
    LimitOrder private order;
    bytes private signature;

    function setUp() public {
        orders = Orders(Built.make("LimitOrders", ""));
        (sell, buy) = (DevDollar(Built.make("DevDollar", "")), DevDollar(Built.make("DevDollar", "")));
        order = LimitOrder(vm.addr(KEY), address(sell), address(buy), 100, 150, 1000, 0);
        (uint8 v, bytes32 r, bytes32 s) = vm.sign(KEY, orders.digestOf(order));
        signature = abi.encodePacked(r, s, v);
        sell.mint(order.maker, 1000);
        vm.prank(order.maker);
        sell.approve(address(orders), 1000);
        buy.mint(address(this), 1000);
        buy.approve(address(orders), 1000);
    }

    function testFuzz_theMakerGetsItsPriceAndSellsOnce(uint256 first) public {
        first = bound(first, 1, 99);
        assertGe(orders.fill(order, signature, first) * 100, first * 150);
        _refuse(101 - first, Orders.LimitOrders_BadAmount.selector);
        orders.fill(order, signature, orders.leftOf(order));
        _refuse(1, Orders.LimitOrders_BadAmount.selector);
        assertEq(sell.balanceOf(address(this)), 100);
        assertEq(buy.balanceOf(order.maker), 150 + first % 2);
    }

    function test_anOrderExpires() public {
        vm.warp(1000);
        _refuse(0, Orders.LimitOrders_BadAmount.selector);
        orders.fill(order, signature, 1);
        vm.warp(1001);
        _refuse(1, Orders.LimitOrders_Expired.selector);
    }

    function test_onlyTheMakerCancels() public {
        vm.expectPartialRevert(Orders.LimitOrders_NotMaker.selector);
        orders.cancel(order);
        vm.prank(order.maker);
        orders.cancel(order);
        _refuse(1, Orders.LimitOrders_BadAmount.selector);
    }

    function test_aSignatureServesOneOrderOnOneChain() public {
        order.buyAmount = 1;
        _refuse(1, Orders.LimitOrders_BadSignature.selector);
        order.buyAmount = 150;
        vm.chainId(5);
        _refuse(1, Orders.LimitOrders_BadSignature.selector);
    }

    function _refuse(uint256 amount, bytes4 selector) private {
        vm.expectPartialRevert(selector);
        orders.fill(order, signature, amount);
    }
}
