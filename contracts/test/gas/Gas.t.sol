// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Spec, Terms} from "../../src/lib/Types.sol";
import {Permits} from "../Permits.sol";
import {MarketBase} from "../market/MarketBase.sol";

/// @title  Gas: gas of each step as a whole transaction, with a limit
/// @notice Runs isolated: every call is a separate transaction with cold storage, base cost and refunds. Measures the
///         typical case, the second order of a funded wallet, in a dollar token based on OpenZeppelin's ERC-20. Results
///         are in snapshots/gas.json; with FORGE_SNAPSHOT_CHECK=true a difference fails.
/// forge-config: default.isolate = true
contract GasTest is MarketBase {
    /// Key of the tenant who signs a permit.
    uint256 internal constant KEY = 0xA11CE;

    function setUp() public override {
        super.setUp();
        for (uint256 n = 1; n <= 8; ++n) {
            _provider(n);
        }
        // The first order creates ledgers, payout addresses and nonces.
        uint256 lease = _create();
        _bid(1, lease, RATE);
        _resolve(lease);
        _confirm(lease);
        skip(HOLDBACK + 1 hours);
        leases.settle(lease);
        escrow.cashOut(1, DOLLAR);
        skip(1 hours);
        leases.settle(lease);
    }

    function test_createOrder() public {
        _create();
        _checkGas("create_order", 130_000);
    }

    function test_placeBid() public {
        uint256 order = _create();
        _bid(1, order, RATE);
        _checkGas("place_bid", 62_000);
    }

    function test_placeBid_replacing() public {
        uint256 order = _create();
        _bid(1, order, RATE);
        _bid(1, order, RATE - 1);
        _checkGas("replace_bid", 45_000);
    }

    function test_resolve_threeBids() public {
        _match(3);
        _checkGas("resolve", 160_000);
    }

    function test_resolve_eightBids() public {
        _match(8);
        _checkGas("resolve_8_bids", 165_000);
    }

    /// The auction is the cheapest that there is: of the same order, with one bid.
    function test_accept_costsLessThanAnAuction() public {
        uint256 order = _createAllowing(1);
        _bid(1, order, RATE);
        uint256 auction = vm.lastCallGas().gasTotalUsed;
        _resolve(order);
        auction += vm.lastCallGas().gasTotalUsed;
        _confirm(order);
        auction += vm.lastCallGas().gasTotalUsed;
        vm.snapshotValue("gas", "bid_resolve_confirm", auction);

        _accept(1, _createAllowing(1), RATE);
        _checkGas("accept", auction * 2 / 3);
    }

    /// Clients add 30% and 50,000 gas to an estimate, which may be from before the first bid.
    function test_cancel_fitsTheMarginOfAnEstimateWithoutBids() public {
        _cancel(_create());
        uint256 withoutBids = vm.snapshotGasLastCall("gas", "cancel");
        escrow.cashOut(uint160(foundation), DOLLAR);
        _cancel(_orderWithBids(8));
        _checkGas("cancel_8_bids", withoutBids * 130 / 100 + 50_000);
    }

    function test_lifeOfALease() public {
        uint256 lease = _match(1);
        _confirm(lease);
        _checkGas("confirm", 42_000);
        skip(HOLDBACK + 2 hours);
        vm.prank(keeper);
        leases.settle(lease);
        _checkGas("settle", 46_000);
        vm.prank(keeper);
        escrow.cashOut(1, DOLLAR);
        _checkGas("cash_out", 50_000);
        vm.prank(tenant);
        leases.close(lease);
        // The optimiser trades some gas for room in the code.
        _checkGas("close", 55_500);
    }

    function test_permitAndCreate_emptyWallet() public {
        address signer = vm.addr(KEY);
        dollar.mint(signer, 10_000e6);
        uint256 empty = escrow.createWallet(signer);
        _permitAndCreate(signer, empty);
        _checkGas("permit_and_create", 207_000);
    }

    function test_permitAndCreate_newWallet() public {
        address signer = vm.addr(KEY);
        dollar.mint(signer, 10_000e6);
        _permitAndCreate(signer, 0);
        _checkGas("permit_and_create_with_wallet", 255_000);
    }

    function _permitAndCreate(address signer, uint256 from) private {
        Terms memory terms = _terms();
        terms.wallet = uint48(from);
        uint256 amount = 2000e6;
        uint256 deadline = block.timestamp + 1 hours;
        bytes32 digest = Permits.digestOf(address(dollar), signer, address(escrow), amount, deadline);
        (uint8 v, bytes32 r, bytes32 s) = vm.sign(KEY, digest);
        Spec memory spec = _spec();
        vm.prank(signer);
        orders.permitAndCreate(terms, spec, amount, deadline, v, r, s);
    }

    /// @dev An order with `count` bids, resolved.
    function _match(uint256 count) private returns (uint256 order) {
        order = _orderWithBids(count);
        _resolve(order);
    }

    function _orderWithBids(uint256 count) private returns (uint256 order) {
        order = _create();
        for (uint256 n = 1; n <= count; ++n) {
            _bid(n, order, RATE);
        }
        assertEq(orders.bidsOf(order).length, count, "two bids share a slot");
    }

    function _cancel(uint256 order) private {
        vm.prank(tenant);
        orders.cancel(order);
    }

    function _checkGas(string memory name, uint256 budget) private {
        uint256 gas = vm.snapshotGasLastCall("gas", name);
        assertLe(gas, budget, name);
    }
}
