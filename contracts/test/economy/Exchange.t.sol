// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IERC20} from "@openzeppelin/contracts/token/ERC20/IERC20.sol";

import {FeeSplit, FeeTerms, ICallFees} from "../../src/interfaces/ICallFees.sol";
import {ISwapReserve as Reserve} from "../../src/interfaces/ISwapReserve.sol";
import {ExchangeBase, IPool} from "./ExchangeBase.sol";

/// @title  Exchange: the split of call fees, STB, and the swap reserve
contract ExchangeTest is ExchangeBase {
    /// The paper calls its seven parameters parts of the cost or of a margin. They give its table only as parts of the
    /// whole payment.
    function test_SS8_aCostOf100DollarsIsSplitAsInThePaper() public {
        _fillPool(1e6);
        reserve.buy();
        _earn(200e6);
        assertEq(_net(1), 110e6 + 40e6);
        assertEq(_net(uint160(address(reserve))), 10e6 + 20e6 + 20e6);
        assertEq(_fee(1), 0);

        uint256 supply = spon.totalSupply();
        skip(1 hours);
        reserve.buy();
        uint256 bought = 1e24 - spon.balanceOf(reserve.pair());
        assertApproxEqRel(bought, 50e18, 0.004e18);
        assertEq(spon.balanceOf(support), bought * 20 / 50);
        // 15% of the payment.
        assertEq(supply - spon.totalSupply(), bought - bought * 20 / 50);
        assertEq(dollar.balanceOf(address(reserve)) + spon.balanceOf(address(reserve)), 0);
    }

    function test_aVersionKeepsItsSplit() public {
        _settle(_call(_signedCalls(), 0), 0, 10e6, 10e6);
        book.claim(version, 0);
        assertEq(_net(1), 9.95e6);
        _earn(20e6);
        bytes32 second = version;
        _settle(_call(_signedCalls(), 0), 1, 20e6, 20e6);
        _setSplit(FeeSplit(0, 0, 0, 7500, 0, 7500, 0));
        book.claim(second, 1);
        assertEq(_net(2), 15e6);
    }

    function test_otherTokensAreNotSplit() public {
        assertEq(reserve.tokens(), 1 | 1 << DOLLAR | 1 << (tokens.tokenCount() - 1));
        (, uint256 share) = fees.reserveAt(vm.getBlockNumber(), 40);
        assertEq(share, 0);
    }

    function test_thePartsAddUpToTheirMargins() public {
        FeeTerms[4] memory wrong;
        wrong[0].split.stableNode = 1;
        wrong[1].split.sponMargin = 1;
        wrong[2].split = FeeSplit(7501, 7501, 0, 0, 0, 0, 0);
        wrong[3] = FeeTerms(stranger, 1, _paperSplit());
        for (uint256 i; i < wrong.length; ++i) {
            _expect(ICallFees.CallFees_BadTerms.selector);
            vm.prank(governor);
            fees.setTerms(wrong[i]);
        }
    }

    function test_anEmptyPoolAndAFrozenReserveStopNoNode() public {
        _expect(Reserve.SwapReserve_EmptyPool.selector);
        reserve.buy();
        vm.mockCallRevert(address(dollar), abi.encodeWithSelector(IERC20.transfer.selector, reserve), "frozen");
        _earn(200e6);
        assertEq(escrow.cashOut(1, DOLLAR), 150e6);
        vm.clearMockedCalls();
        vm.prank(governor);
        reserve.sweep(DOLLAR, support);
        assertEq(dollar.balanceOf(support), 50e6);
    }

    function test_SS9_itSpendsAQuarterPercentOfThePoolOnceAnHour() public {
        _start(100_000, 1000e6);
        _expect(Reserve.SwapReserve_TooEarly.selector, vm.getBlockTimestamp() + 1 hours);
        reserve.buy();
        // Liquidity that was added since does not count yet.
        _fillPool(1e6);
        skip(1 hours);
        reserve.buy();
        assertEq(dollar.balanceOf(address(reserve)), 750e6);
    }

    function test_nobodyMovesThePoolInTheBlockOfAPurchase() public {
        _start(100_000, 1000e6);
        skip(1 hours);
        IPool(reserve.pair()).sync();
        _expect(Reserve.SwapReserve_PoolJustChanged.selector);
        reserve.buy();
    }

    function test_aMovedPriceIsNotPaid() public {
        _start(100_000, 1000e6);
        skip(1 hours);
        dollar.mint(address(this), 10_000e6);
        _trade(address(dollar), address(spon), 10_000e6);
        skip(1);
        _expect(Reserve.SwapReserve_PriceMoved.selector);
        reserve.buy();
        skip(1 hours);
        reserve.buy();
        assertEq(dollar.balanceOf(address(reserve)), 1000e6);
        // SPON costs 21% more.
        for (uint256 day = 1; day <= 4; ++day) {
            skip(1 days);
            reserve.buy();
            assertEq(dollar.balanceOf(address(reserve)), day < 4 ? 1000e6 : 1000e6 - 275e6);
        }
    }

    function test_governanceEndsAWrongFirstPrice() public {
        _start(100_000, 1000e6);
        dollar.mint(address(this), 100_000e6);
        _trade(address(dollar), address(spon), 100_000e6);
        vm.prank(governor);
        reserve.resetPrice();
        skip(1 hours);
        reserve.buy();
        assertEq(dollar.balanceOf(address(reserve)), 750e6);
    }

    function testFuzz_aTradeAroundThePurchaseGainsNothing(uint256 pool, uint256 amount, uint256 early) public {
        pool = bound(pool, 1000, 1e8);
        amount = bound(amount, 1e6, pool * 1e6);
        _start(pool, 1e18);
        early = bound(early, 1, 3 hours);
        skip(3 hours - early);
        dollar.mint(address(this), amount);
        uint256 bought = _trade(address(dollar), address(spon), amount);
        skip(early);
        try reserve.buy() {} catch {}
        assertLt(_trade(address(spon), address(dollar), bought), amount);
    }

    function test_feesInStbAndSponAreUsed() public {
        _start(100_000, 0);
        dollar.mint(address(this), 10e6);
        dollar.approve(address(stb), 10e6);
        stb.depositFor(address(reserve), 10e6);
        _mintSpon(address(reserve), 5e18);
        vm.prank(governor);
        reserve.setSupport(address(0));
        uint256 supply = spon.totalSupply();
        skip(1 hours);
        reserve.buy();
        assertEq(stb.totalSupply(), 0);
        assertApproxEqRel(supply - spon.totalSupply(), 15e18, 0.004e18);
    }

    function test_frozenStbStopsNoPurchase() public {
        _start(100_000, 10e6);
        dollar.mint(address(this), 1);
        dollar.approve(address(stb), 1);
        stb.depositFor(address(reserve), 1);
        vm.mockCallRevert(address(stb), stb.withdrawTo.selector, "frozen");
        skip(1 hours);
        reserve.buy();
        assertEq(dollar.balanceOf(address(reserve)), 0);
    }

    function testFuzz_SS7_eachStbIsBackedAndRedeemable(uint64 wrapped, uint64 sent) public {
        sent = uint64(bound(sent, 0, wrapped));
        dollar.mint(address(this), wrapped);
        dollar.approve(address(stb), wrapped);
        stb.depositFor(address(this), wrapped);
        assertTrue(stb.transfer(support, sent) && stb.decimals() == 6);
        vm.prank(support);
        stb.withdrawTo(support, sent);
        assertEq(dollar.balanceOf(support), sent);
        assertEq(dollar.balanceOf(address(stb)), stb.totalSupply());
    }

    /// @dev The reserve has these dollars, and has noted the price.
    function _start(uint256 pool, uint256 dollars) private {
        _fillPool(pool);
        dollar.mint(address(reserve), dollars);
        reserve.buy();
    }

    /// @dev The first node of a new version earns this, and claims.
    function _earn(uint96 amount) private {
        terms.ownerFee = 0;
        _start(4);
        _fund(_signedCalls(), amount);
        _settle(_call(_signedCalls(), 0), 0, amount, amount);
        book.claim(version, 0);
    }
}
