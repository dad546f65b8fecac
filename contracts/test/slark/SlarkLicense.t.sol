// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IERC721Errors} from "@openzeppelin/contracts/interfaces/draft-IERC6093.sol";
import {Base64} from "@openzeppelin/contracts/utils/Base64.sol";

import {ISlarkLicense} from "../../src/interfaces/ISlarkLicense.sol";
import {ISlarkRegistry} from "../../src/interfaces/ISlarkRegistry.sol";
import {SlarkLicense} from "../../src/slark/SlarkLicense.sol";
import {SlarkBase} from "./SlarkBase.sol";

/// @title  SlarkLicenseTest: sale, lock, bans and transfers of licenses
contract SlarkLicenseTest is SlarkBase {
    // ---------------------------------------------------------------- sale

    function test_setSale() public {
        vm.expectEmit(address(licenses));
        emit ISlarkLicense.SaleChanged(2, address(dollar), PRICE, 5);
        _sell(2, 5);
        ISlarkLicense.Sale memory sale = licenses.saleOf(2);
        assertEq(sale.asset, address(dollar));
        assertEq(sale.price, PRICE);
        assertEq(sale.left, 5);
    }

    function test_setSale_EndsTheSale() public {
        _sell(2, 5);
        licenses.setSale(2, ISlarkLicense.Sale(address(0), 0, 0));
        _expectBuyReverts(2, 1, address(0), 0, abi.encodeWithSelector(ISlarkLicense.SlarkLicense_SoldOut.selector, 2));
    }

    function test_setSale_RevertIf_NothingCanBeSold() public {
        _expectBadTier(0);
        licenses.setSale(0, ISlarkLicense.Sale(address(dollar), PRICE, 1));
        _expectBadTier(7);
        licenses.setSale(7, ISlarkLicense.Sale(address(dollar), PRICE, 1));
        _expectBadSale("asset");
        licenses.setSale(1, ISlarkLicense.Sale(alice, PRICE, 1));
        _expectBadSale("price");
        licenses.setSale(1, ISlarkLicense.Sale(address(dollar), 0, 1));
    }

    function test_buy() public {
        _sell(3, 5);
        licenses.grant(bob, 1);
        _fund(alice, 2 * PRICE);
        for (uint256 license = 2; license <= 3; ++license) {
            vm.expectEmit(address(licenses));
            emit ISlarkLicense.LicenseSold(license, alice, 3, PRICE);
        }
        vm.prank(alice);
        assertEq(licenses.buy(3, 2, address(dollar), PRICE), 2);
        assertEq(dollar.balanceOf(foundation), 2 * PRICE);
        assertEq(dollar.balanceOf(alice), 0);
        assertEq(licenses.saleOf(3).left, 3);
        assertEq(licenses.licenseCount(), 3);
        for (uint256 license = 2; license <= 3; ++license) {
            assertEq(licenses.ownerOf(license), alice);
            assertEq(licenses.soldTierOf(license), 3);
            assertEq(licenses.lockedUntil(license), block.timestamp + LOCK_TIME);
            assertFalse(licenses.isBanned(license));
        }
    }

    function test_buy_RevertIf_SoldOut() public {
        _sell(3, 2);
        bytes memory soldOut = abi.encodeWithSelector(ISlarkLicense.SlarkLicense_SoldOut.selector, 3);
        _expectBuyReverts(3, 3, address(dollar), PRICE, soldOut);
    }

    function test_buy_RevertIf_PriceOrAssetChanged() public {
        _sell(3, 2);
        bytes memory other =
            abi.encodeWithSelector(ISlarkLicense.SlarkLicense_OtherPrice.selector, address(dollar), PRICE);
        _expectBuyReverts(3, 1, address(dollar), PRICE - 1, other);
        _expectBuyReverts(3, 1, address(this), PRICE, other);
    }

    function test_buy_RevertIf_BadTierOrCount() public {
        _sell(3, 2);
        bytes memory badTier = abi.encodeWithSelector(ISlarkLicense.SlarkLicense_BadTier.selector, 7);
        _expectBuyReverts(7, 1, address(dollar), PRICE, badTier);
        bytes memory badCount = abi.encodeWithSelector(ISlarkLicense.SlarkLicense_BadSale.selector, "count");
        _expectBuyReverts(3, 0, address(dollar), PRICE, badCount);
    }

    function test_buy_RevertIf_NotPaid() public {
        _sell(3, 2);
        vm.prank(alice);
        dollar.approve(address(licenses), PRICE);
        vm.expectPartialRevert(bytes4(keccak256("ERC20InsufficientBalance(address,uint256,uint256)")));
        vm.prank(alice);
        licenses.buy(3, 1, address(dollar), PRICE);
    }

    function test_grant() public {
        vm.expectEmit(address(licenses));
        emit ISlarkLicense.LicenseSold(1, alice, 6, 0);
        assertEq(licenses.grant(alice, 6), 1);
        assertEq(licenses.ownerOf(1), alice);
        assertEq(licenses.lockedUntil(1), block.timestamp + LOCK_TIME);
        _expectBadTier(0);
        licenses.grant(alice, 0);
    }

    function test_RevertIf_NotGovernance() public {
        licenses.grant(alice, 1);
        _expectUnauthorized(alice);
        licenses.setSale(1, ISlarkLicense.Sale(address(dollar), 1, 1));
        _expectUnauthorized(alice);
        licenses.grant(alice, 1);
        _expectUnauthorized(alice);
        licenses.setBanned(1, false);
    }

    // ---------------------------------------------------------------- transfers

    function test_SP48_transfer_RevertIf_Locked() public {
        licenses.grant(alice, 1);
        uint256 until = block.timestamp + LOCK_TIME;
        vm.prank(alice);
        licenses.approve(bob, 1);
        vm.warp(until - 1);
        vm.expectRevert(abi.encodeWithSelector(ISlarkLicense.SlarkLicense_Locked.selector, 1, until));
        vm.prank(bob);
        licenses.transferFrom(alice, bob, 1);
        vm.warp(until);
        vm.prank(bob);
        licenses.transferFrom(alice, bob, 1);
        assertEq(licenses.ownerOf(1), bob);
        assertEq(licenses.lockedUntil(1), until, "the new owner can transfer it at once");
    }

    function test_transfer_EndsTheUse() public {
        (uint256 operator, uint256 license) = _join(1);
        _unlock();
        uint256 era = registry.currentEra();
        vm.expectEmit(address(registry));
        emit ISlarkRegistry.LicenseReleased(license, operator, address(licenses));
        _transfer(license, alice, bob);
        assertEq(registry.operatorUsing(license), 0);
        _expectSet(era, 10, 1);
        _expectSet(era + 1, 0, 0);
    }

    function test_transfer_ToItsOwnerChangesNothing() public {
        (uint256 operator, uint256 license) = _join(1);
        _unlock();
        _transfer(license, alice, alice);
        assertEq(registry.operatorUsing(license), operator);
    }

    // ---------------------------------------------------------------- bans

    function test_setBanned() public {
        (uint256 operator, uint256 license) = _join(1);
        vm.expectEmit(address(licenses));
        emit ISlarkLicense.LicenseBanned(license, true);
        licenses.setBanned(license, true);
        assertTrue(licenses.isBanned(license));
        assertEq(registry.operatorUsing(license), 0);
        _expectSet(registry.currentEra() + 1, 0, 0);

        licenses.setBanned(license, false);
        assertFalse(licenses.isBanned(license));
        _offer(license, operator);
        _accept(license);
        assertEq(registry.operatorUsing(license), operator);
    }

    function test_RevertIf_UnknownLicense() public {
        bytes memory unknown = abi.encodeWithSelector(ISlarkLicense.SlarkLicense_Unknown.selector, 9);
        vm.expectRevert(unknown);
        licenses.setBanned(9, true);
        vm.expectRevert(unknown);
        licenses.isBanned(9);
        vm.expectRevert(unknown);
        licenses.lockedUntil(9);
        vm.expectRevert(unknown);
        licenses.soldTierOf(9);
        vm.expectRevert(unknown);
        licenses.tokenURI(9);
        vm.expectRevert(abi.encodeWithSelector(IERC721Errors.ERC721NonexistentToken.selector, 9));
        licenses.ownerOf(9);
    }

    // ---------------------------------------------------------------- metadata and wiring

    function test_tokenURI() public {
        licenses.grant(alice, 4);
        bytes memory json =
            '{"name":"Slark license 1","description":"Allows to run a Slark node, which challenges the providers of Ionosphere.","attributes":[{"trait_type":"Sold tier","value":4}]}';
        assertEq(licenses.tokenURI(1), string.concat("data:application/json;base64,", Base64.encode(json)));
    }

    function test_wiring() public {
        assertEq(licenses.FOUNDATION(), foundation);
        assertEq(licenses.LOCK_TIME(), LOCK_TIME);
        assertEq(address(licenses.REGISTRY()), address(registry));
        address authority = address(manager);
        _expectBadWiring("escrow");
        new SlarkLicense(authority, address(0), LOCK_TIME, registry);
        _expectBadWiring("lockTime");
        new SlarkLicense(authority, foundation, 3650 days + 1, registry);
        _expectBadWiring("registry");
        new SlarkLicense(authority, foundation, 3650 days, ISlarkRegistry(address(0)));
    }

    // ---------------------------------------------------------------- helpers

    function _sell(uint256 tier, uint32 count) private {
        licenses.setSale(tier, ISlarkLicense.Sale(address(dollar), PRICE, count));
    }

    function _fund(address buyer, uint256 amount) private {
        dollar.mint(buyer, amount);
        vm.prank(buyer);
        dollar.approve(address(licenses), amount);
    }

    function _transfer(uint256 license, address from, address to) private {
        vm.prank(from);
        licenses.transferFrom(from, to, license);
    }

    function _expectBuyReverts(uint256 tier, uint256 count, address asset, uint256 maxPrice, bytes memory why) private {
        _fund(alice, 10 * PRICE);
        vm.expectRevert(why);
        vm.prank(alice);
        licenses.buy(tier, count, asset, maxPrice);
    }

    function _expectBadTier(uint256 tier) private {
        vm.expectRevert(abi.encodeWithSelector(ISlarkLicense.SlarkLicense_BadTier.selector, tier));
    }

    function _expectBadSale(string memory what) private {
        vm.expectRevert(abi.encodeWithSelector(ISlarkLicense.SlarkLicense_BadSale.selector, what));
    }

    function _expectBadWiring(string memory what) private {
        vm.expectRevert(abi.encodeWithSelector(ISlarkLicense.SlarkLicense_BadWiring.selector, what));
    }
}
