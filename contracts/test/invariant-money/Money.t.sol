// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IERC20} from "@openzeppelin/contracts/token/ERC20/IERC20.sol";

import {Bill} from "../../src/lib/Bill.sol";
import {Lease0, Lease1} from "../../src/lib/LeaseWord.sol";
import {Order0, Order1} from "../../src/lib/OrderWord.sol";
import {ProfileWord} from "../../src/lib/ProfileWord.sol";
import {CloseReason, LeaseState, OrderState, Profile} from "../../src/lib/Types.sol";
import {MarketBase} from "../market/MarketBase.sol";
import {Handler} from "./Handler.sol";

/// @title  Invariants of money, numbered as in README.md
/// @notice Violations persist, and each check reads all orders, so only every fifth call and the last one are checked.
/// forge-config: default.invariant.fail-on-revert = true
/// forge-config: default.invariant.check-interval = 5
contract MoneyInvariants is MarketBase {
    using ProfileWord for Profile;

    Handler internal handler;
    address[] internal tenants;
    address[] internal hotKeys;

    function setUp() public override {
        super.setUp();
        // The penalty for a missed confirmation counts from the second after the deployment.
        skip(1);
        vm.prank(tenant);
        escrow.withdraw(wallet, DOLLAR, 10_000e6, tenant);
        for (uint256 n = 1; n <= 4; ++n) {
            _provider(n);
            hotKeys.push(_hotKey(n));
        }
        tenants.push(tenant);
        tenants.push(stranger);
        tenants.push(makeAddr("third tenant"));
        for (uint256 i; i < tenants.length; ++i) {
            dollar.mint(tenants[i], 1_000_000e6);
            vm.prank(governor);
            spon.transfer(tenants[i], 1_000_000e18);
            vm.startPrank(tenants[i]);
            dollar.approve(address(escrow), type(uint256).max);
            spon.approve(address(escrow), type(uint256).max);
            vm.stopPrank();
            if (i != 0) escrow.createWallet(tenants[i]);
        }
        handler = new Handler(escrow, orders, leases, tokens, keeper, arbiter, address(tasks), tenants, hotKeys);
        // Creates balances, so that the first calls can succeed.
        for (uint256 w = 1; w <= 3; ++w) {
            handler.deposit(w - 1, DOLLAR, 50_000e6);
            handler.deposit(w - 1, 0, 50_000e18);
        }
        targetContract(address(handler));
    }

    /// Checks 1 to 5, 7, 8 and 10 together, since most need all orders and leases.
    function invariant_books() public view {
        assertEq(handler.misjudged(), 0, "8: an outage or a silence");
        uint256[2] memory booked;
        uint256[5] memory units;
        uint256 count = orders.orderCount();
        for (uint256 id = 1; id <= count; ++id) {
            (Order0 w0, Order1 w1,) = orders.orderWords(id);
            if (w0.state() == OrderState.Open) {
                booked[w0.token()] += Bill.lockOf(w1.maxRate(), w0.duration(), w0.decimals(), w1.payerFee())
                + w1.matchFee();
            }
            if (w0.state() == OrderState.Matched) _checkLease(id, booked, units);
            assertLe(orders.forfeitOf(id), w1.occupancy() == 0 ? 0 : w1.matchFee() / 2, "10: the forfeit");
        }
        for (uint256 token; token < 2; ++token) {
            for (uint256 w = 1; w <= escrow.walletCount(); ++w) {
                booked[token] += escrow.balanceOf(w, token);
            }
            for (uint256 i; i < handler.PAYEES(); ++i) {
                (uint256 net, uint256 fee) = escrow.ledgerOf(handler.payeeAt(i), token);
                booked[token] += net + fee;
            }
            uint256 balance = IERC20(tokens.assetOf(token)).balanceOf(address(escrow));
            assertEq(balance, booked[token], "1: balance");
            assertEq(balance, handler.expectedBalance(token), "5: what left");
        }
        for (uint256 n = 1; n <= 4; ++n) {
            Profile p = registry.profileOf(hotKeys[n - 1]);
            // An overbooked provider has leased more than its capacity.
            uint256 free = units[n] < p.totalUnits() * 60 ? p.totalUnits() * 60 - units[n] : 0;
            assertEq(p.freeUnits() * 60 + p.freeSixtieths(), free, "4: capacity");
        }
    }

    function _checkLease(uint256 id, uint256[2] memory booked, uint256[5] memory units) private view {
        (Lease0 w0, Lease1 w1) = leases.leaseWords(id);
        uint256 locked = leases.lockedOf(id);
        booked[w0.token()] += locked;
        assertEq(locked + handler.lockRemoved(id), handler.lockAdded(id), "2: a lease's lock");
        assertLe(handler.paid(id), handler.billableCost(id), "7: paid for hours that were proven down");
        LeaseState state = w1.state();
        if (state != LeaseState.Closed) units[w0.provider()] += w0.units() * 60 - w1.unused();
        if (state == LeaseState.Pending) return;
        uint256 until = state == LeaseState.Closed ? w1.stoppedAt() : w1.end();
        assertLe(w1.settledTo() + w1.unbilled(), until, "3: seconds");
    }

    /// 6: every exit succeeds in every state, and afterwards the escrow is empty.
    function afterInvariant() public {
        uint256 count = orders.orderCount();
        for (uint256 id = 1; id <= count; ++id) {
            (Order0 w0,,) = orders.orderWords(id);
            if (w0.state() == OrderState.Open) _endOrder(id, w0);
        }
        for (uint256 id = 1; id <= count; ++id) {
            LeaseState state = _state(id);
            if (state != LeaseState.None && state != LeaseState.Closed) _endLease(id);
        }
        skip(HOLDBACK + 1);
        for (uint256 id = 1; id <= count; ++id) {
            uint256[] memory one = new uint256[](1);
            one[0] = id;
            leases.settleMany(one);
            assertEq(leases.lockedOf(id), 0, "6: a lock is left");
        }
        for (uint256 token; token < 2; ++token) {
            _cashOutLedgers(token);
            for (uint256 w = 1; w <= escrow.walletCount(); ++w) {
                uint256 free = escrow.balanceOf(w, token);
                if (free == 0) continue;
                address owner = escrow.ownerOf(w);
                vm.prank(owner);
                escrow.withdraw(w, token, free, owner);
            }
            assertEq(IERC20(tokens.assetOf(token)).balanceOf(address(escrow)), 0, "6: something is left");
        }
    }

    /// @dev Cancelled by its tenant while bids are accepted, else resolved by anyone.
    function _endOrder(uint256 id, Order0 w0) private {
        if (vm.getBlockNumber() <= w0.closeBlock()) {
            vm.prank(escrow.ownerOf(w0.wallet()));
            orders.cancel(id);
        } else {
            uint256 ready = w0.closeBlock() + 2;
            if (vm.getBlockNumber() < ready) vm.roll(ready);
            orders.resolve(id);
        }
    }

    /// @dev Ended by time, by its tenant, or by its provider.
    function _endLease(uint256 id) private {
        Lease0 w0 = _w0(id);
        if (vm.getBlockTimestamp() > _w1(id).end()) {
            leases.expire(id);
        } else if (id % 2 == 0) {
            vm.prank(escrow.ownerOf(w0.wallet()));
            leases.close(id);
        } else {
            vm.prank(hotKeys[w0.provider() - 1]);
            leases.closeByProvider(id, CloseReason.ProviderClosed);
        }
    }

    function _cashOutLedgers(uint256 token) private {
        uint256[] memory payees = new uint256[](4);
        for (uint256 i; i < 4; ++i) {
            payees[i] = i + 1;
        }
        escrow.collectFees(payees, token);
        for (uint256 i; i < handler.PAYEES(); ++i) {
            uint256 payee = handler.payeeAt(i);
            (uint256 net,) = escrow.ledgerOf(payee, token);
            if (net != 0) escrow.cashOut(payee, token);
        }
        (uint256 own,) = escrow.ledgerOf(uint160(address(this)), token); // match fees for resolving the last orders
        if (own != 0) escrow.cashOut(uint160(address(this)), token);
    }
}
