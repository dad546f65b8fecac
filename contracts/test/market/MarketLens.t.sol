// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {BidView, Found, LeaseView, OrderView, ProviderView} from "../../src/interfaces/IMarketLens.sol";
import {LeaseState, OrderState} from "../../src/lib/Types.sol";
import {MarketLens} from "../../src/market/MarketLens.sol";
import {Built} from "../Built.sol";
import {MarketBase} from "./MarketBase.sol";

/// @title  MarketLens: decodes the words correctly
contract MarketLensTest is MarketBase {
    MarketLens private lens;

    function setUp() public override {
        super.setUp();
        lens = MarketLens(Built.make("MarketLens", abi.encode(orders, leases, registry, staking, escrow)));
    }

    function test_ordersAndBids() public {
        uint256 order = _active();
        uint256 open = _create();
        _bid(1, open, RATE);
        OrderView[] memory page = lens.orders(1, 10);
        assertEq(page.length, 2);
        assertTrue(page[0].state == OrderState.Matched);
        assertTrue(page[1].state == OrderState.Open);
        assertEq(page[1].order, open);
        assertEq(page[1].wallet, wallet);
        assertEq(page[1].token, DOLLAR);
        assertEq(page[1].maxRate, MAX_RATE);
        assertEq(page[1].duration, DURATION);
        assertEq(page[1].closeBlock, vm.getBlockNumber() + 2);
        assertEq(page[1].units, 2);
        assertEq(page[1].payerFee, 200);
        assertEq(page[1].matchFee, 0.05e6);
        assertEq(page[1].bids, 1);
        BidView[] memory bids = lens.bids(open);
        assertEq(bids.length, 1);
        assertEq(bids[0].provider, 1);
        assertEq(bids[0].rate, RATE);
        assertEq(bids[0].trustTier, 7);
        assertEq(bids[0].stake, 1000);
        assertEq(lens.orders(order + 1, 1)[0].order, open);
    }

    function test_leases() public {
        uint256 lease = _active();
        uint256 start = vm.getBlockTimestamp();
        _create(); // without a lease
        LeaseView[] memory page = lens.leases(1, 10);
        assertEq(page.length, 2);
        assertTrue(page[0].state == LeaseState.Active);
        assertEq(page[0].start, start);
        assertEq(page[0].end, start + DURATION);
        assertEq(page[0].provider, 1);
        assertEq(page[0].rate, RATE);
        assertEq(page[0].locked, leases.lockedOf(lease));
        assertTrue(page[1].state == LeaseState.None);
        lease = _pending();
        assertEq(lens.leases(lease, 1)[0].start, 0);
    }

    function test_providers() public {
        _provider(1);
        _provider(2);
        ProviderView[] memory page = lens.providers(2, 5);
        assertEq(page.length, 1);
        assertEq(page[0].provider, 2);
        assertEq(page[0].owner, _owner(2));
        assertEq(page[0].account, registry.accountOf(2));
        assertEq(page[0].payout, page[0].account);
        assertEq(page[0].record.endpoint, "provider.test:8443");
        assertEq(page[0].totalUnits, 16);
        assertEq(page[0].freeGpus, 4);
        assertEq(page[0].countedStake / 1e18, 1000);
        assertEq(page[0].owed, 0);
    }

    function test_walletsOf_followsTransfers() public {
        uint256 other = escrow.createWallet(stranger);
        uint256 second = escrow.createWallet(tenant);
        _assertFound(lens.walletsOf(tenant, 0), abi.encode(wallet, second), second + 1, false);
        vm.prank(tenant);
        escrow.transferWallet(wallet, stranger);
        _assertFound(lens.walletsOf(stranger, 1), abi.encode(wallet, other), second + 1, false);
        _assertFound(lens.walletsOf(stranger, second), "", second + 1, false);
        _assertFound(lens.walletsOf(stranger, 99), "", 99, false);
    }

    function test_ordersOf() public {
        _create();
        wallet = escrow.createWallet(tenant);
        vm.prank(tenant);
        escrow.deposit(wallet, DOLLAR, 10_000e6);
        _create();
        _create();
        uint256[] memory wallets = new uint256[](3);
        (wallets[0], wallets[1], wallets[2]) = (wallet, 7, 9);
        _assertFound(lens.ordersOf(wallets, 1), abi.encode(2, 3), 4, false);
        (wallets[0], wallets[1], wallets[2]) = (0, 0, 1);
        _assertFound(lens.ordersOf(wallets, 1), abi.encode(1), 4, false);
        _assertFound(lens.ordersOf(new uint256[](0), 1), "", 4, false);
    }

    function test_poolsAndRequestsOf_includeThoseThatEnded() public {
        _provider(1);
        _provider(2);
        for (uint256 n = 1; n <= 2; ++n) {
            uint256 shares = staking.sharesOf(n, _owner(n));
            vm.prank(_owner(n));
            staking.unstake(n, shares);
        }
        skip(staking.unbondingTime());
        vm.prank(_owner(1));
        staking.withdraw(1);
        _assertFound(lens.poolsOf(address(staking), _owner(2), 1, 2), abi.encode(2), 3, false);
        _assertFound(lens.poolsOf(address(staking), _owner(2), 1, 1), "", 2, false);
        _assertFound(lens.requestsOf(address(staking), _owner(1), 1), abi.encode(1), 3, false);
        _assertFound(lens.requestsOf(address(staking), _owner(2), 1), abi.encode(2), 3, false);
    }

    function test_aPageEnds_whenItIsFullOrGasIsLow() public {
        for (uint256 i; i < 512; ++i) {
            escrow.createWallet(tenant);
        }
        Found memory full = lens.walletsOf(tenant, 1);
        assertEq(abi.encode(full.ids.length, full.ids[511], full.next, full.more), abi.encode(512, 512, 513, true));
        _assertFound(lens.walletsOf(tenant, full.next), abi.encode(513), 514, false);
        Found memory short = lens.walletsOf{gas: 400_000}(tenant, 1);
        assertTrue(short.more && short.next > 1 && short.next < 513);
        assertEq(short.ids.length, short.next - 1);
    }

    function test_aPageEnds_after10000Ids() public {
        vm.mockCall(address(escrow), abi.encodeCall(escrow.walletCount, ()), abi.encode(20_000));
        _assertFound(lens.walletsOf(tenant, 1), abi.encode(wallet), 10_001, true);
    }

    function _assertFound(Found memory found, bytes memory ids, uint256 next, bool more) private pure {
        assertEq(abi.encodePacked(found.ids), ids);
        assertEq(found.next, next);
        assertEq(found.more, more);
    }

    function test_pagesEnd() public {
        assertEq(lens.orders(1, 5).length, 0);
        _provider(1);
        assertEq(lens.providers(0, 5).length, 0);
        assertEq(lens.providers(2, 5).length, 0);
        assertEq(lens.providers(1, 0).length, 0);
    }
}
