// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Channel, Fund, USAGE_NOTICE} from "../../src/interfaces/IUsageBook.sol";
import {UsageBase} from "../usage/UsageBase.sol";
import {UsageHandler} from "./UsageHandler.sol";

/// @title  UsageInvariants: invariants of billing by use under random deposits, channels, vouchers and cycles
/// @notice U1 deposits = withdrawals + the fund + what its channels paid; that is in ledgers, the pool or prizes
///         U2 a fund's reserve is what its open channels may still pay
///         U3 a channel has paid at most its limit and its highest voucher, however often vouchers are redeemed
///         U4 a manager reserves at most its limit in a day
///         U5 a provider that pays itself loses: it gets less than its channels paid, prizes included
///         U6 the pool holds exactly what providers can still win
///         U7 no exit is blocked: after a notice the owner gets all that is left, and providers all their credit
///         U8 every possible call succeeds (fail-on-revert)
///         U9 after a notice, a payee is paid though the chain halts for a day and it is a day late
contract UsageInvariants is UsageBase {
    UsageHandler private handler;

    function setUp() public override {
        super.setUp();
        handler = new UsageHandler(book, pool, dollar, fund, governor);
        targetContract(address(handler));
    }

    /// forge-config: default.invariant.fail-on-revert = true
    function invariant_usage() public view {
        Fund memory f = book.fundOf(fund);
        uint256[3] memory paid;
        uint256 reserved;
        for (uint256 i; i < f.channelCount; i += 100) {
            Channel[] memory page = book.channelsOf(fund, i);
            for (uint256 j; j < page.length; ++j) {
                Channel memory c = page[j];
                assertLe(c.paid, c.limit, "U3");
                assertLe(c.paid, handler.promised(_id(c.key)), "U3");
                paid[c.key.payee <= 2 ? c.key.payee : 0] += c.paid;
                if (!c.closed) reserved += c.limit - c.paid;
            }
        }
        assertEq(f.reserved, reserved, "U2");
        assertEq(handler.lostByDelay(), 0, "U9");
        uint256 spent = paid[0] + paid[1] + paid[2];
        assertEq(1000e6 + handler.deposited(), handler.withdrawn() + f.free + f.reserved + spent, "U1");
        assertEq(dollar.balanceOf(address(book)), 0, "U1");
        assertLe(handler.reservedByManager(vm.getBlockTimestamp() / 1 days), DAILY, "U4");
        assertEq(_net(uint160(address(handler))) + _fee(uint160(address(handler))), paid[0], "U1");
        assertEq(_checkProvider(1, paid[1]) + _checkProvider(2, paid[2]), pool.poolOf(DOLLAR), "U6");
    }

    function afterInvariant() public {
        vm.startPrank(payer);
        uint256 count = book.fundOf(fund).channelCount;
        for (uint256 i; i < count; ++i) {
            book.giveNotice(book.channelsOf(fund, i)[0].key);
        }
        skip(USAGE_NOTICE);
        for (uint256 i; i < count; ++i) {
            book.close(book.channelsOf(fund, i)[0].key);
        }
        book.withdraw(fund, DOLLAR, book.fundOf(fund).free, payer);
        vm.stopPrank();
        assertEq(escrow.balanceOf(book.fundOf(fund).wallet, DOLLAR), 0, "U7");
        handler.cycle(1, false);
        handler.cycle(2, false);
        handler.cycle(0, true);
        assertEq(_net(uint160(address(pool))) + dollar.balanceOf(address(pool)), 0, "U7");
    }

    function _checkProvider(uint256 provider, uint256 paid) private view returns (uint256 credit) {
        uint256 unclaimed;
        (, credit, unclaimed) = pool.standingOf(DOLLAR, provider);
        uint256 got = _net(provider) + unclaimed + dollar.balanceOf(escrow.payoutOf(provider));
        assertEq(got + credit + _fee(provider), paid, "U1");
        if (paid != 0) assertLt(got + credit, paid, "U5");
    }
}
