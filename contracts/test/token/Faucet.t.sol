// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IERC20} from "@openzeppelin/contracts/token/ERC20/IERC20.sol";
import {Test} from "forge-std/Test.sol";

import {IFaucet} from "../../src/interfaces/IFaucet.sol";
import {Built} from "../Built.sol";

/// @title  Faucet: 100 for each account and day, 200 for all, and 450 in all
contract FaucetTest is Test {
    IFaucet private faucet;
    address private dollar;

    function setUp() public {
        vm.warp(20_000 days);
        dollar = Built.make("TestDollar", abi.encode(this, 450));
        (address[] memory tokens, uint256[] memory limits) = (new address[](1), new uint256[](1));
        (tokens[0], limits[0]) = (dollar, 100);
        faucet = IFaucet(Built.make("Faucet", abi.encode(tokens, limits, 2)));
        IERC20(dollar).transfer(address(faucet), 450);
    }

    function test_take_upToTheLimitOfAnAccountAndDay() public {
        vm.expectEmit();
        emit IFaucet.Taken(address(1), dollar, 60);
        _take(1, 60);
        _assertRefused(1, dollar, 41, 40);
        _take(1, 40);
        skip(1 days - 1);
        _assertRefused(1, dollar, 1, 0);
        skip(1);
        _take(1, 100);
        assertEq(IERC20(dollar).balanceOf(address(1)), 200);
    }

    function test_take_upToTheLimitOfAllAccountsAndTheBalance() public {
        for (uint256 day; day < 2; ++day) {
            _take(1, 100);
            _take(2, 70);
            _assertRefused(3, dollar, 31, 30);
            _take(3, 30);
            skip(1 days);
        }
        _assertRefused(1, dollar, 51, 50);
    }

    function test_take_RevertIf_NothingOrAnotherToken() public {
        _assertRefused(1, dollar, 0, 100);
        _assertRefused(1, address(this), 1, 0);
    }

    function _take(uint160 account, uint256 amount) private {
        vm.prank(address(account));
        faucet.take(dollar, amount);
    }

    function _assertRefused(uint160 account, address token, uint256 amount, uint256 left) private {
        vm.expectRevert(abi.encodeWithSelector(IFaucet.Faucet_Limit.selector, amount, left));
        vm.prank(address(account));
        faucet.take(token, amount);
    }
}
