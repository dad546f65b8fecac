// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IMintLimit} from "../../src/interfaces/IMintLimit.sol";
import {EraBase} from "../rewards/EraBase.sol";

contract MintLimitTest is EraBase {
    function setUp() public override {
        super.setUp();
        vm.prank(governor);
        spon.setMintLimit(1000e18);
    }

    function test_allMintersShareTheLimit() public {
        vm.prank(governor);
        spon.mint(alice, 500e18);
        uint256 supply = spon.totalSupply();
        assertGt(_runEra(_perfect()), 0, "an era is closed with what is left");
        assertEq(spon.totalSupply(), supply + 500e18);
        skip(28 days);
        vm.expectPartialRevert(IMintLimit.SPON_MintLimit.selector);
        vm.prank(governor);
        spon.mint(alice, 1);
        skip(7 days);
        assertEq(spon.mintable(), 1000e18);
    }

    function test_aRaiseCountsAfterThirtyDays() public {
        vm.startPrank(governor);
        spon.setMintLimit(type(uint256).max);
        skip(30 days - 1);
        (uint256 limit, uint256 next,) = spon.mintLimit();
        assertEq(abi.encode(limit, next), abi.encode(1000e18, spon.cap()));
        vm.expectPartialRevert(IMintLimit.SPON_MintLimit.selector);
        spon.mint(alice, 990_000_000e18);
        skip(1);
        spon.mint(alice, 990_000_000e18);
    }
}
