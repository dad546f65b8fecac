// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IEscrow} from "../../src/interfaces/IEscrow.sol";
import {IFoundationDelegation} from "../../src/interfaces/IFoundationDelegation.sol";
import {ISlarkLicense} from "../../src/interfaces/ISlarkLicense.sol";
import {Built} from "../Built.sol";
import {EraBase} from "../rewards/EraBase.sol";
import {MoodyToken} from "./HostileTokens.sol";

/// @title  Foundation: one call replaces its account in the whole market
contract FoundationTest is EraBase {
    address private successor = makeAddr("successor");
    IFoundationDelegation private support;

    function setUp() public override {
        super.setUp();
        bytes memory args = abi.encode(spon, staking, registry, escrow, 5000, 0);
        support = IFoundationDelegation(Built.make("FoundationDelegation", args));
    }

    function test_setFoundation_redirectsFeesLicensesAndEmission() public {
        vm.expectEmit(address(escrow));
        emit IEscrow.FoundationSet(foundation, successor);
        _replace(governor, successor);
        assertEq(escrow.wiring().foundation, successor);
        _payAndCollectFee(DOLLAR, 5e6);
        assertEq(_net(uint160(successor)), 5e6);

        vm.prank(governor);
        licenses.setSale(1, ISlarkLicense.Sale(address(dollar), 7e6, 1));
        vm.startPrank(tenant);
        dollar.approve(address(licenses), 7e6);
        licenses.buy(1, 1, address(dollar), 7e6);
        vm.stopPrank();
        assertEq(dollar.balanceOf(successor), 7e6);

        _runEra(_perfect());
        assertEq(spon.balanceOf(successor), EMISSION / 10);
        assertEq(spon.balanceOf(foundation), 0);
    }

    function test_setFoundation_handsOverTheDelegations() public {
        uint256 shares = _delegateAs(foundation);
        vm.startPrank(foundation);
        escrow.setFoundation(successor);
        vm.expectPartialRevert(IFoundationDelegation.FoundationDelegation_NotFoundation.selector);
        support.reclaim(1, shares);
        vm.stopPrank();

        _nextEra();
        vm.prank(successor);
        uint256 request = support.reclaim(1, shares);
        skip(30 days);
        support.withdraw(request);
        assertEq(spon.balanceOf(successor), 100e18);
    }

    function test_setFoundation_freesTheFeesOfABlockedAccount() public {
        MoodyToken coin = new MoodyToken();
        vm.prank(governor);
        uint256 token = tokens.enableToken(address(coin), 1e8);
        coin.mint(address(this), 24e18);
        coin.approve(address(escrow), 24e18);
        escrow.deposit(wallet, token, 24e18);
        _payAndCollectFee(token, 24e18);
        coin.block_(foundation);

        _replace(foundation, successor);
        _replace(successor, successor);
        escrow.cashOut(uint160(successor), token);
        assertEq(coin.balanceOf(successor), 24e18);
        vm.expectPartialRevert(IEscrow.Escrow_NothingToCashOut.selector);
        escrow.cashOut(uint160(foundation), token);
    }

    function test_setFoundation_givesGovernanceNobodysLedger() public {
        _payAndCollectFee(DOLLAR, 5e6);
        escrow.charge(wallet, DOLLAR, uint160(keeper), 9e6, 0);
        _replace(governor, keeper);
        _replace(governor, governor);
        assertEq(_net(uint160(foundation)), 5e6);
        assertEq(_net(uint160(keeper)), 9e6);
        assertEq(_net(uint160(governor)), 0);
    }

    function test_setFoundation_givesGovernanceNoStake() public {
        uint256 half = _delegateAs(foundation) / 2;
        vm.prank(foundation);
        uint256 early = support.reclaim(1, half);
        _replace(governor, successor);
        skip(365 days);
        vm.startPrank(successor);
        vm.expectPartialRevert(IFoundationDelegation.FoundationDelegation_HeldByFormer.selector);
        support.reclaim(1, half);
        vm.expectPartialRevert(IFoundationDelegation.FoundationDelegation_HeldByFormer.selector);
        support.delegate(1, 1e18, 0);
        vm.startPrank(foundation);
        uint256 late = support.reclaim(1, half);
        vm.stopPrank();

        uint256 shares = _delegateAs(successor);
        vm.prank(successor);
        uint256 own = support.reclaim(1, shares);
        skip(30 days);
        support.withdraw(early);
        support.withdraw(late);
        support.withdraw(own);
        assertEq(spon.balanceOf(foundation), 100e18);
        assertEq(spon.balanceOf(successor), 100e18);
    }

    function test_setFoundation_refusals() public {
        address[3] memory unusable = [address(0), address(uint160(type(uint32).max)), address(escrow)];
        for (uint256 i; i < unusable.length; ++i) {
            vm.expectRevert(abi.encodeWithSelector(IEscrow.Escrow_BadFoundation.selector, unusable[i]));
            _replace(foundation, unusable[i]);
        }
        _replace(foundation, successor);
        vm.expectRevert(abi.encodeWithSelector(IEscrow.Escrow_NotFoundation.selector, foundation));
        _replace(foundation, foundation);
    }

    function _delegateAs(address account) private returns (uint256 shares) {
        vm.prank(governor);
        spon.transfer(account, 100e18);
        vm.startPrank(account);
        spon.approve(address(support), 100e18);
        shares = support.delegate(1, 100e18, 0);
        vm.stopPrank();
    }

    function _replace(address caller, address account) private {
        vm.prank(caller);
        escrow.setFoundation(account);
    }

    function _payAndCollectFee(uint256 token, uint256 fee) private {
        vm.prank(tenant);
        escrow.allowBook(wallet, address(this), token, type(uint256).max);
        escrow.charge(wallet, token, 1, 0, fee);
        uint256[] memory payees = new uint256[](1);
        payees[0] = 1;
        escrow.collectFees(payees, token);
    }
}
