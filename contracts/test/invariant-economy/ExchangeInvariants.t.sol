// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {ExchangeBase} from "../economy/ExchangeBase.sol";

/// @title  ExchangeInvariants: invariants of STB and the swap reserve; this contract is its own handler
/// @notice X1 each STB is backed by a dollar, and at last all are redeemed
///         X2 a trade around a purchase gains nothing after fees
///         X3 the reserve's dollars go only to the pool, at most 0.25% of it at once, and it keeps no SPON
contract ExchangeInvariants is ExchangeBase {
    uint256 private given;
    uint256 private spent;

    function setUp() public override {
        super.setUp();
        _fillPool(100_000);
        targetContract(address(this));
        bytes4[] memory actions = new bytes4[](4);
        (actions[0], actions[1]) = (this.wrap.selector, this.unwrap.selector);
        (actions[2], actions[3]) = (this.movePrice.selector, this.tradeAround.selector);
        targetSelector(FuzzSelector(address(this), actions));
    }

    function wrap(uint32 amount, bool forReserve) external {
        dollar.mint(address(this), amount);
        dollar.approve(address(stb), amount);
        stb.depositFor(forReserve ? address(reserve) : address(this), amount);
        if (forReserve) given += amount;
    }

    function unwrap(uint32 amount) external {
        stb.withdrawTo(stranger, bound(amount, 0, stb.balanceOf(address(this))));
    }

    function movePrice(uint32 amount, bool isUp) external {
        if (isUp) dollar.mint(address(this), uint256(amount) + 1e6);
        else _mintSpon(address(this), (uint256(amount) + 1e6) * 1e12);
        if (isUp) _trade(address(dollar), address(spon), uint256(amount) + 1e6);
        else _trade(address(spon), address(dollar), (uint256(amount) + 1e6) * 1e12);
    }

    function tradeAround(uint32 size, uint16 early) external {
        uint256 amount = uint256(size) + 1e6;
        skip(1 hours);
        dollar.mint(address(this), amount);
        uint256 bought = _trade(address(dollar), address(spon), amount);
        skip(early % 2 hours);
        uint256 pool = dollar.balanceOf(reserve.pair());
        try reserve.buy() {} catch {}
        spent += dollar.balanceOf(reserve.pair()) - pool;
        assertLe(dollar.balanceOf(reserve.pair()) - pool, pool / 400, "X3");
        assertLt(_trade(address(spon), address(dollar), bought), amount, "X2");
    }

    /// forge-config: default.invariant.fail-on-revert = true
    function invariant_exchange() public view {
        assertEq(dollar.balanceOf(address(stb)), stb.totalSupply(), "X1");
        assertEq(dollar.balanceOf(address(reserve)) + stb.balanceOf(address(reserve)) + spent, given, "X3");
        assertEq(spon.balanceOf(address(reserve)), 0, "X3");
    }

    function afterInvariant() public {
        address[2] memory holders = [address(this), address(reserve)];
        for (uint256 i; i < 2; ++i) {
            uint256 wrapped = stb.balanceOf(holders[i]);
            vm.prank(holders[i]);
            stb.withdrawTo(stranger, wrapped);
        }
        assertEq(dollar.balanceOf(address(stb)), 0, "X1");
    }
}
