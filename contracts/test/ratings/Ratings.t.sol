// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IEscrow} from "../../src/interfaces/IEscrow.sol";
import {ILeaseBook} from "../../src/interfaces/ILeaseBook.sol";
import {IPaymentTokens} from "../../src/interfaces/IPaymentTokens.sol";
import {IProviderRegistry} from "../../src/interfaces/IProviderRegistry.sol";
import {IRatings} from "../../src/interfaces/IRatings.sol";
import {Lease0, Lease1, LeaseWord} from "../../src/lib/LeaseWord.sol";
import {TokenWord} from "../../src/lib/TokenWord.sol";
import {CloseReason} from "../../src/lib/Types.sol";
import {Ratings} from "../../src/market/Ratings.sol";
import {Built} from "../Built.sol";
import {Test} from "forge-std/Test.sol";

/// @title  RatingsTest: conditions for a rating, and the average of the last ten, compared with a plain list
/// @notice Uses mocked lease words; contracts/test/attack rates real leases.
contract RatingsTest is Test {
    uint256 private constant PROVIDER = 7;
    uint256 private constant DURATION = 10 hours;
    uint256 private constant RATE = 1e18 / uint256(36_000) + 1; // ten cents an hour

    address private peers = makeAddr("books");
    address private registry = makeAddr("registry");
    Ratings private ratings;
    uint256 private start;
    uint256[] private history;

    function setUp() public {
        vm.warp(1_800_000_000);
        start = vm.getBlockTimestamp();
        ratings = Ratings(
            Built.make(
                "Ratings",
                abi.encode(
                    IEscrow(peers), ILeaseBook(peers), IPaymentTokens(peers), IProviderRegistry(registry), 1 hours, 10
                )
            )
        );
        uint256 dollar = TokenWord.pack(TokenWord.ENABLED, 6, 1e8, 0, 0);
        vm.mockCall(peers, abi.encodeCall(IPaymentTokens.tokenWord, (1)), abi.encode(dollar));
        vm.mockCall(registry, abi.encodePacked(IProviderRegistry.setRating.selector), "");
    }

    function test_rate() public {
        address tenant = _lease(1, 1 hours);
        vm.expectCall(registry, abi.encodeCall(IProviderRegistry.setRating, (PROVIDER, 401)));
        vm.expectEmit(address(ratings));
        emit IRatings.Rated(1, PROVIDER, tenant, 4, 400);
        vm.prank(tenant);
        ratings.rate(1, 4);
        (uint256 average, uint256 count) = ratings.averageOf(PROVIDER);
        assertEq(average, 400);
        assertEq(count, 1);
    }

    function test_zeroStarsIsARating() public {
        address tenant = _lease(1, 1 hours);
        vm.expectCall(registry, abi.encodeCall(IProviderRegistry.setRating, (PROVIDER, 1)));
        vm.prank(tenant);
        ratings.rate(1, 0);
        (, uint256 count) = ratings.averageOf(PROVIDER);
        assertEq(count, 1);
    }

    function test_badStars() public {
        address tenant = _lease(1, 1 hours);
        vm.expectRevert(abi.encodeWithSelector(IRatings.Ratings_BadStars.selector, 6));
        vm.prank(tenant);
        ratings.rate(1, 6);
    }

    function test_onlyTheTenant() public {
        _lease(1, 1 hours);
        vm.expectRevert(abi.encodeWithSelector(IRatings.Ratings_NotTenant.selector, 1, address(this)));
        ratings.rate(1, 5);
        vm.mockCall(peers, abi.encodeCall(ILeaseBook.leaseWords, (9)), abi.encode(uint256(0), uint256(0)));
        vm.expectRevert(abi.encodeWithSelector(IRatings.Ratings_NotTenant.selector, 9, address(0)));
        vm.prank(address(0));
        ratings.rate(9, 5);
    }

    function test_onceALease() public {
        address tenant = _lease(1, 1 hours);
        vm.startPrank(tenant);
        ratings.rate(1, 4);
        vm.expectRevert(abi.encodeWithSelector(IRatings.Ratings_AlreadyRated.selector, 1));
        ratings.rate(1, 4);
        vm.stopPrank();
        // Neither a new owner nor later ratings make a second rating possible.
        for (uint256 i = 2; i < 13; ++i) {
            vm.prank(_lease(i, 1 hours));
            ratings.rate(i, 1);
        }
        vm.expectRevert(abi.encodeWithSelector(IRatings.Ratings_AlreadyRated.selector, 1));
        vm.prank(tenant);
        ratings.rate(1, 4);
    }

    function test_SP9_onlyWhatIsPaidCounts() public {
        address tenant = _lease(1, 1 hours - 1);
        vm.expectRevert(abi.encodeWithSelector(IRatings.Ratings_TooShort.selector, 1, 1 hours - 1, 1 hours));
        vm.prank(tenant);
        ratings.rate(1, 5);
    }

    function test_closedLease() public {
        address tenant = _lease(1, 90 minutes);
        (Lease0 w0, Lease1 w1) = ILeaseBook(peers).leaseWords(1);
        w1 = w1.toClosed(start + 90 minutes, CloseReason.TenantClosed);
        vm.mockCall(peers, abi.encodeCall(ILeaseBook.leaseWords, (1)), abi.encode(w0, w1));
        vm.prank(tenant);
        ratings.rate(1, 5);
    }

    function test_tooSmall() public {
        address tenant = _lease(1, 1 hours);
        (Lease0 w0, Lease1 w1) = ILeaseBook(peers).leaseWords(1);
        w1 = w1.withRate(RATE * 95 / 100);
        vm.mockCall(peers, abi.encodeCall(ILeaseBook.leaseWords, (1)), abi.encode(w0, w1));
        vm.expectRevert(abi.encodeWithSelector(IRatings.Ratings_TooSmall.selector, 1, 9, 10));
        vm.prank(tenant);
        ratings.rate(1, 5);
    }

    /// Even if the wallet changes its owner after each rating.
    function test_SP9_oneWalletStandsOnceAmongTheTen() public {
        address tenant = _lease(1, 1 hours);
        vm.prank(tenant);
        ratings.rate(1, 5);
        for (uint256 i = 2; i <= 11; ++i) {
            _leaseOf(1, 100 + i, 1 hours);
            address holder = makeAddr(string.concat("holder ", vm.toString(i)));
            vm.mockCall(peers, abi.encodeCall(IEscrow.ownerOf, (1)), abi.encode(holder));
            vm.expectRevert(abi.encodeWithSelector(IRatings.Ratings_RecentRating.selector, PROVIDER, holder));
            vm.prank(holder);
            ratings.rate(100 + i, 5);
            vm.prank(_lease(i, 1 hours));
            ratings.rate(i, 5);
        }
        vm.mockCall(peers, abi.encodeCall(IEscrow.ownerOf, (1)), abi.encode(tenant));
        vm.prank(tenant);
        ratings.rate(102, 5);
    }

    /// Ratings of equal weight give the same result as the last ten entries of a list of all ratings.
    /// forge-config: default.fuzz.runs = 64
    function testFuzz_SP9_averageOfTheLastTen(uint8[25] memory stars) public {
        for (uint256 i; i < stars.length; ++i) {
            address tenant = _lease(i + 1, 1 hours);
            uint256 given = stars[i] % 6;
            history.push(given);
            uint256 count = history.length < 10 ? history.length : 10;
            uint256 sum;
            for (uint256 j = history.length - count; j < history.length; ++j) {
                sum += history[j];
            }
            vm.expectCall(registry, abi.encodeCall(IProviderRegistry.setRating, (PROVIDER, sum * 100 / count + 1)));
            vm.prank(tenant);
            ratings.rate(i + 1, given);
            (uint256 average, uint256 of_) = ratings.averageOf(PROVIDER);
            assertEq(average, sum * 100 / count);
            assertEq(of_, count);
        }
    }

    function test_SP9_aRatingWeighsWhatItsLeasePaid() public {
        _rateWith(5, 90);
        assertEq(_rateWith(1, 10), 460);
        assertEq(ratings.praiseOf(PROVIDER), 92);
    }

    function test_SP9_tenCheapRatingsDoNotReplaceTenDearOnes() public {
        uint256 average;
        for (uint256 i; i < 20; ++i) {
            average = i < 10 ? _rateWith(5, 10_000) : _rateWith(0, 100);
        }
        assertEq(average, 495);
        // As much money as the old ratings have paid does replace them.
        assertEq(_rateWith(0, 99_100), 0);
    }

    /// forge-config: default.fuzz.runs = 32
    function testFuzz_SP9_aRatingDisplacesNoMoreThanItPaid(uint16[25] memory seeds) public {
        for (uint256 i; i < seeds.length; ++i) {
            uint256 cents = 10 * (1 + uint256(seeds[i]) / 6);
            uint256 praise = ratings.praiseOf(PROVIDER);
            assertLe(_rateWith(seeds[i] % 6, cents), 500);
            assertApproxEqAbs(ratings.praiseOf(PROVIDER), praise, cents);
        }
    }

    function test_aFreeLeaseIsRatedWhereThereIsNoMinimum() public {
        ratings = Ratings(Built.make("Ratings", abi.encode(peers, peers, peers, registry, 0, 0)));
        assertEq(_rateWith(4, 0), 400);
    }

    /// @dev Rates a new lease that has paid `cents`.
    function _rateWith(uint256 stars, uint256 cents) private returns (uint256 average) {
        history.push(stars);
        vm.prank(_lease(history.length, cents * 6 minutes));
        ratings.rate(history.length, stars);
        (average,) = ratings.averageOf(PROVIDER);
    }

    /// @dev An active lease with its own wallet and tenant, which has paid for `secs`.
    function _lease(uint256 lease, uint256 secs) private returns (address tenant) {
        _leaseOf(lease, lease, secs);
        tenant = makeAddr(vm.toString(lease));
        vm.mockCall(peers, abi.encodeCall(IEscrow.ownerOf, (lease)), abi.encode(tenant));
    }

    function _leaseOf(uint256 wallet, uint256 lease, uint256 secs) private {
        // Layout of Types.sol: wallet, token, provider, decimals.
        uint256 w0 = wallet | (1 << 48) | (PROVIDER << 64) | (6 << 232);
        Lease1 w1 =
            LeaseWord.packPending(RATE, start + 60).toActive().withEnd(start + DURATION).withSettled(start + secs, 0);
        vm.mockCall(peers, abi.encodeCall(ILeaseBook.leaseWords, (lease)), abi.encode(w0, w1));
        vm.mockCall(peers, abi.encodeCall(ILeaseBook.paidSeconds, (lease)), abi.encode(secs));
    }
}
