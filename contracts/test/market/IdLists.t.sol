// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Terms} from "../../src/lib/Types.sol";
import {MarketBase} from "./MarketBase.sol";

/// @title  IdLists: the lists by which a client finds an account's wallets and a wallet's orders
contract IdListsTest is MarketBase {
    function test_aWalletListsOnlyItsOwnOrders() public {
        Terms memory others = _terms();
        vm.prank(tenant);
        others.wallet = uint48(escrow.depositTo(tenant, 0, DOLLAR, 1000e6));
        uint256 first = _create();
        _create(others, _spec());
        uint256 second = _create();
        assertEq(orders.walletOrders(wallet, 0).length, 2);
        assertEq(orders.walletOrders(wallet, 0)[0], first);
        assertEq(orders.walletOrders(wallet, 1)[0], second);
        assertEq(orders.walletOrders(wallet, 2).length, 0);
        assertEq(orders.walletOrders(wallet, type(uint256).max).length, 0);
    }

    function test_aTransferredWalletIsListedForBothOwners() public {
        vm.prank(tenant);
        escrow.transferWallet(wallet, stranger);
        assertEq(escrow.ownedWallets(tenant, 0)[0], wallet);
        assertEq(escrow.ownedWallets(stranger, 0)[0], wallet);
    }

    function test_aLongListComesInPages() public {
        uint256 last;
        for (uint256 i; i < 513; ++i) {
            last = escrow.createWallet(stranger);
        }
        assertEq(escrow.ownedWallets(stranger, 0).length, 512);
        assertEq(escrow.ownedWallets(stranger, 512).length, 1);
        assertEq(escrow.ownedWallets(stranger, 512)[0], last);
    }
}
