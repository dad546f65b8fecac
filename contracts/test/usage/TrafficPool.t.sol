// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IAccessManaged} from "@openzeppelin/contracts/access/manager/IAccessManaged.sol";

import {ITrafficPool} from "../../src/interfaces/ITrafficPool.sol";
import {IUsageBook} from "../../src/interfaces/IUsageBook.sol";
import {UsageBase} from "./UsageBase.sol";

/// @title  TrafficPool: the board, prizes, and the papers' figures
contract TrafficPoolTest is UsageBase {
    function setUp() public override {
        super.setUp();
        _fill(fund, 100_000_000e6);
    }

    /// SB-4: 80 GB of 1,000 win 80,000 of 1,000,000. SR-6: 100 of 1,000 win 10,000 of 100,000.
    function test_closeCycle_givesThePapersPrizes() public {
        uint96[3][2] memory table = [[uint96(80), 1_000_000e6, 80_000e6], [uint96(100), 100_000e6, 10_000e6]];
        _setShare(1000);
        for (uint256 row; row < table.length; ++row) {
            (uint96 own, uint96 amount) = (table[row][0], table[row][1]);
            uint96 perGigabyte = amount * 10 / 1000;
            _enterWith(1, own * perGigabyte);
            _enterWith(2, (1000 - own) * perGigabyte);
            assertEq(pool.poolOf(DOLLAR), amount);
            pool.closeCycle(DOLLAR);
            assertEq(pool.claim(DOLLAR, 1), table[row][2]);
            skip(10 minutes);
        }
        assertEq(dollar.balanceOf(escrow.payoutOf(1)), 90_000e6);
    }

    function test_closeCycle_resetsWinnersAndRollsOthersOver() public {
        _enterWith(1, 100e6);
        _earn(2, 900e6);
        pool.closeCycle(DOLLAR);
        _assertStanding(1, 0, 0, 4.5e6);
        _assertStanding(2, 900e6, 40.5e6, 0);
        assertEq(pool.boardOf(DOLLAR).length, 0);

        _enterWith(2, 100e6);
        vm.expectRevert(
            abi.encodeWithSelector(ITrafficPool.TrafficPool_TooEarly.selector, vm.getBlockTimestamp() + 10 minutes)
        );
        pool.closeCycle(DOLLAR);
        skip(10 minutes);
        pool.closeCycle(DOLLAR);
        assertEq(pool.claim(DOLLAR, 2), 45e6);
        assertEq(pool.claim(DOLLAR, 1), 4.5e6);
        vm.expectRevert(abi.encodeWithSelector(ITrafficPool.TrafficPool_NoPrize.selector, DOLLAR, 1));
        pool.claim(DOLLAR, 1);
        skip(10 minutes);
        vm.expectRevert(abi.encodeWithSelector(ITrafficPool.TrafficPool_BoardEmpty.selector, DOLLAR));
        pool.closeCycle(DOLLAR);
    }

    /// Traffic with a low share makes another's prize smaller, but does not get the difference.
    function test_closeCycle_keepsWhatAWinnerDidNotGet() public {
        _enterWith(1, 100e6);
        _setShare(1);
        _enterWith(2, 9900e6);
        pool.closeCycle(DOLLAR);
        _assertStanding(2, 0, 0, 0.99e6);
        _assertStanding(1, 98.78e6, 4.4451e6, 0.0549e6);
        pool.enter(DOLLAR, 1);
        skip(10 minutes);
        pool.closeCycle(DOLLAR);
        _assertStanding(1, 0, 0, 4.5e6);
    }

    function testFuzz_fakedTrafficLoses(uint96 faked, uint96 honest, uint16 share) public {
        _setShare(bound(share, 0, 9950));
        faked = uint96(bound(faked, 1, 1e12));
        _earn(2, uint96(bound(honest, 1, 1e12)));
        _earn(1, faked);
        try pool.enter(DOLLAR, 1) {
            pool.closeCycle(DOLLAR);
        } catch {}
        (,, uint256 won) = pool.standingOf(DOLLAR, 1);
        assertLt(_net(1) + won, faked);
    }

    function test_enter_needsTrafficThatContributed() public {
        bytes memory refusal = abi.encodeWithSelector(ITrafficPool.TrafficPool_NoTraffic.selector, DOLLAR, 1);
        vm.expectRevert(refusal);
        pool.enter(DOLLAR, 1);
        _setShare(0);
        _earn(1, 1e6);
        vm.expectRevert(refusal);
        pool.enter(DOLLAR, 1);
    }

    function test_enter_replacesTheLowestOfAFullBoard() public {
        for (uint96 provider = 1; provider <= 100; ++provider) {
            _enterWith(provider, provider == 50 ? 1e6 : 2e6);
        }
        _enterWith(7, 1e6);
        assertEq(pool.boardOf(DOLLAR)[6].traffic, 3e6);
        _earn(101, 1e6);
        vm.expectRevert(abi.encodeWithSelector(ITrafficPool.TrafficPool_BoardFull.selector, DOLLAR, 1e6));
        pool.enter(DOLLAR, 101);
        _enterWith(101, 1);
        assertEq(pool.boardOf(DOLLAR)[49].provider, 101);
        assertEq(pool.boardOf(DOLLAR).length, 100);
    }

    function test_shareAndCycle_areGovernedAndBounded() public {
        bytes memory refusal = abi.encodeWithSelector(IAccessManaged.AccessManagedUnauthorized.selector, address(this));
        vm.expectRevert(refusal);
        pool.setCycle(300);
        vm.expectRevert(refusal);
        book.setPoolShare(0);
        vm.startPrank(governor);
        vm.expectRevert(abi.encodeWithSelector(IUsageBook.UsageBook_ShareTooHigh.selector, 9951));
        book.setPoolShare(9951);
        vm.expectRevert(abi.encodeWithSelector(ITrafficPool.TrafficPool_BadCycle.selector, 59));
        pool.setCycle(59);
        vm.expectRevert(abi.encodeWithSelector(ITrafficPool.TrafficPool_BadCycle.selector, 31 days));
        pool.setCycle(31 days);
        pool.setCycle(300);
        assertEq(pool.cycle(), 300);
    }

    function _earn(uint160 provider, uint96 traffic) private {
        _pay(_open(provider, traffic), traffic, traffic);
    }

    function _enterWith(uint160 provider, uint96 traffic) private {
        _earn(provider, traffic);
        pool.enter(DOLLAR, provider);
    }

    function _assertStanding(uint256 provider, uint256 traffic, uint256 credit, uint256 unclaimed) private view {
        (uint256 a, uint256 b, uint256 c) = pool.standingOf(DOLLAR, provider);
        assertEq(a, traffic, "traffic");
        assertEq(b, credit, "credit");
        assertEq(c, unclaimed, "unclaimed");
    }
}
