// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IEscrow} from "../../src/interfaces/IEscrow.sol";
import {ILeaseAccess} from "../../src/interfaces/ILeaseAccess.sol";
import {LeaseAccess} from "../../src/market/LeaseAccess.sol";
import {Built} from "../Built.sol";
import {Test} from "forge-std/Test.sol";

/// @title  LeaseAccessTest: grants belong to the owner who made them, expire, and are void after a transfer
contract LeaseAccessTest is Test {
    uint256 private constant WALLET = 3;

    address private escrow = makeAddr("escrow");
    address private owner = makeAddr("owner");
    address private buyer = makeAddr("buyer");
    address private helper = makeAddr("helper");
    LeaseAccess private leaseAccess;
    uint40 private expiry;

    function setUp() public {
        vm.warp(1_800_000_000);
        expiry = uint40(vm.getBlockTimestamp() + 1 days);
        leaseAccess = LeaseAccess(Built.make("LeaseAccess", abi.encode(IEscrow(escrow))));
        _setOwner(WALLET, owner);
        _setOwner(99, address(0));
    }

    function test_owner() public view {
        _assertAccess(owner, true, true);
        _assertAccess(helper, false, false);
        _assertAccess(address(0), false, false);
    }

    function test_delegate_readOrWrite() public {
        vm.expectEmit(address(leaseAccess));
        emit ILeaseAccess.DelegateSet(WALLET, helper, expiry, false);
        vm.prank(owner);
        leaseAccess.setDelegate(WALLET, helper, expiry, false);
        _assertAccess(helper, true, false);
        vm.prank(owner);
        leaseAccess.setDelegate(WALLET, helper, expiry, true);
        _assertAccess(helper, true, true);
        (uint256 until, bool write) = leaseAccess.delegateOf(WALLET, helper);
        assertEq(until, expiry);
        assertTrue(write);
    }

    function test_delegates_areListedOnce_inPages() public {
        vm.startPrank(owner);
        leaseAccess.setDelegate(WALLET, helper, expiry, false);
        leaseAccess.setDelegate(WALLET, helper, 0, false);
        leaseAccess.setDelegate(WALLET, helper, expiry, true);
        assertEq(abi.encodePacked(leaseAccess.delegatedWallets(helper, 0)), abi.encode(WALLET));
        assertEq(leaseAccess.delegatedWallets(helper, 2).length, 0);
        for (uint160 account = 1; account <= 512; ++account) {
            leaseAccess.setDelegate(WALLET, address(account), expiry, false);
        }
        address[] memory first = leaseAccess.walletDelegates(WALLET, 0);
        assertEq(abi.encode(first.length, first[0], first[511]), abi.encode(512, helper, 511));
        assertEq(abi.encodePacked(leaseAccess.walletDelegates(WALLET, 512)), abi.encode(512));
    }

    function test_delegate_expires() public {
        vm.prank(owner);
        leaseAccess.setDelegate(WALLET, helper, expiry, true);
        vm.warp(expiry - 1);
        _assertAccess(helper, true, true);
        vm.warp(expiry);
        _assertAccess(helper, false, false);
    }

    function test_delegate_revoked() public {
        vm.startPrank(owner);
        leaseAccess.setDelegate(WALLET, helper, expiry, true);
        leaseAccess.setDelegate(WALLET, helper, 0, true);
        _assertAccess(helper, false, false);
    }

    function test_delegate_isOfOneWallet() public {
        _setOwner(4, owner);
        vm.prank(owner);
        leaseAccess.setDelegate(WALLET, helper, expiry, true);
        (bool read,,) = leaseAccess.access(4, helper);
        assertFalse(read);
    }

    function test_transferVoidsGrants() public {
        vm.prank(owner);
        leaseAccess.setDelegate(WALLET, helper, expiry, true);
        _setOwner(WALLET, buyer);
        _assertAccess(helper, false, false);
        _assertAccess(owner, false, false);
        _assertAccess(buyer, true, true);
        (uint256 until,) = leaseAccess.delegateOf(WALLET, helper);
        assertEq(until, 0);
        vm.prank(buyer);
        leaseAccess.setDelegate(WALLET, owner, expiry, false);
        _assertAccess(owner, true, false);
    }

    function test_onlyOwner() public {
        vm.startPrank(helper);
        vm.expectRevert(abi.encodeWithSelector(ILeaseAccess.LeaseAccess_NotOwner.selector, WALLET, helper));
        leaseAccess.setDelegate(WALLET, helper, expiry, true);
        vm.expectRevert(abi.encodeWithSelector(ILeaseAccess.LeaseAccess_NotOwner.selector, WALLET, helper));
        leaseAccess.revokeAuthorisations(WALLET);
        vm.expectRevert(abi.encodeWithSelector(ILeaseAccess.LeaseAccess_NotOwner.selector, 99, helper));
        leaseAccess.setDelegate(99, helper, expiry, true);
    }

    function test_revokeAuthorisations_raisesTheNonce() public {
        assertEq(leaseAccess.nonceOf(WALLET), 0);
        vm.expectEmit(address(leaseAccess));
        emit ILeaseAccess.AuthorisationsRevoked(WALLET, 1);
        vm.startPrank(owner);
        leaseAccess.revokeAuthorisations(WALLET);
        leaseAccess.revokeAuthorisations(WALLET);
        (,, uint256 nonce) = leaseAccess.access(WALLET, owner);
        assertEq(nonce, 2);
        (,, nonce) = leaseAccess.access(WALLET, helper);
        assertEq(nonce, 2);
    }

    function _setOwner(uint256 wallet, address account) private {
        vm.mockCall(escrow, abi.encodeCall(IEscrow.ownerOf, (wallet)), abi.encode(account));
    }

    function _assertAccess(address account, bool read, bool write) private view {
        (bool r, bool w,) = leaseAccess.access(WALLET, account);
        assertEq(r, read, "read");
        assertEq(w, write, "write");
    }
}
