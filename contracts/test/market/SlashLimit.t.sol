// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IArbiter} from "../../src/interfaces/IArbiter.sol";
import {Outcome} from "../../src/interfaces/IChallengeManager.sol";
import {ProviderEra} from "../../src/interfaces/IEraManager.sol";
import {Harm} from "../../src/interfaces/IPenalties.sol";
import {IStakingManager} from "../../src/interfaces/IStakingManager.sol";
import {ProfileWord} from "../../src/lib/ProfileWord.sol";
import {CloseReason, ProfileFlags} from "../../src/lib/Types.sol";
import {Built} from "../Built.sol";
import {EraBase} from "../rewards/EraBase.sol";

/// @title  SlashLimit: all judges and administrators together take at most a fifth in ten days
contract SlashLimitTest is EraBase {
    address private judge = makeAddr("judge");

    function setUp() public override {
        super.setUp();
        vm.prank(governor);
        IArbiter(arbiter).appoint(judge);
        skip(JUDGE_DELAY);
    }

    function _judge(bytes memory call) private returns (uint256 slashed) {
        vm.prank(judge);
        return abi.decode(IArbiter(arbiter).execute(address(staking), call), (uint256));
    }

    function _slashAll() private returns (uint256) {
        return _judge(abi.encodeCall(IStakingManager.slash, (1, type(uint256).max, "")));
    }

    function _setLimit(uint256 bp) private {
        vm.prank(governor);
        IArbiter(arbiter).setSlashLimit(bp);
    }

    function test_aLyingQuorumTakesAFifthBeforeStakeUnbonds() public {
        _delegate(alice, 99_000e18);
        vm.prank(alice);
        uint256 request = staking.unstake(1, 99_000e18);
        ProviderEra memory r = _perfect();
        r.lostFees = 1e30;
        for (uint256 era; era < 7; ++era) {
            for (uint256 slot; slot < 20; ++slot) {
                _report(1, slot % 4 == 3 ? Outcome.Verified : Outcome.Failed);
            }
            _runEra(r);
        }
        vm.prank(alice);
        assertApproxEqAbs(staking.withdraw(request), 99_000e18 * 81 / 100, 1e18);
    }

    function test_anAdministratorHasTheSameLimitAndDelay() public {
        _delegate(alice, 99_000e18);
        vm.startPrank(governor);
        for (uint256 left = 100; left != 0; --left) {
            penalties.punish(1, 10_000 / left, stranger, new Harm[](0), "");
        }
        assertGe(_stakeOf(1), 80_000e18);
        assertEq(spon.balanceOf(stranger), 0);
    }

    function test_allKindsOfSlashesShareTheLimit() public {
        assertEq(IArbiter(arbiter).slashableNow(1), 200e18);
        assertEq(_judge(abi.encodeCall(IStakingManager.penalise, (1, 50e18, ""))), 50e18);
        assertEq(_judge(abi.encodeCall(IStakingManager.slashForReward, (1, 47.5e18, "", 0))), 47.5e18);
        assertEq(_judge(abi.encodeCall(IStakingManager.seize, (1, 45.125e18, "", true))), 45.125e18);
        assertEq(_slashAll(), 42.86875e18);
        assertEq(_slashAll(), 0);
        assertEq(staking.seizedOf(1), STAKE - _stakeOf(1), "all can be given back");
        assertEq(staking.marksOf(1), 3);
    }

    function test_newStakeDoesNotRenewTheLimit() public {
        _slashAll();
        _delegate(alice, 99_000e18);
        assertEq(_slashAll(), 0);
    }

    /// forge-config: default.fuzz.runs = 64
    function testFuzz_theWindowSlides(uint256 start) public {
        skip(start % 12 days);
        _slashAll();
        skip(10 days);
        assertEq(_slashAll(), 0);
        skip(35 hours);
        assertEq(_slashAll(), 160e18);
    }

    /// The administrator raises the limit at any second, and its judge takes all that it can at any time.
    /// forge-config: default.fuzz.runs = 64
    function testFuzz_aLateStakerLosesTheLimitOnce(uint256 start) public {
        _delegate(alice, 99_000e18);
        skip(start % 12 days);
        _setLimit(5000);
        _slashAll();
        skip(1 days); // Alice has not looked.
        _slashAll();
        skip(1 days); // The chain has halted.
        vm.prank(alice);
        uint256 request = staking.unstake(1, 99_000e18);
        for (uint256 day; day < 8; ++day) {
            skip(1 days - 1);
            _slashAll();
        }
        vm.prank(alice);
        assertEq(staking.withdraw(request), 79_200e18);
    }

    function test_aRaiseCountsAfterTenDays() public {
        _setLimit(5000);
        skip(10 days - 1);
        (uint256 bp, uint256 next, uint256 from) = IArbiter(arbiter).slashLimit();
        assertEq(abi.encode(bp, next, from), abi.encode(2000, 5000, vm.getBlockTimestamp() + 1));
        assertEq(IArbiter(arbiter).slashableNow(1), 200e18);
        skip(1);
        assertEq(IArbiter(arbiter).slashableNow(1), STAKE / 2);
        _setLimit(100);
        assertEq(_slashAll(), 10e18);
    }

    function test_theLimitIsAtMostHalf() public {
        vm.expectPartialRevert(IArbiter.Arbiter_BadLimit.selector);
        _setLimit(5001);
        vm.expectPartialRevert(IArbiter.Arbiter_BadLimit.selector);
        this.makeArbiter(5001);
    }

    function test_theWindowOutlastsAnyUnbondingTime() public {
        vm.mockCall(address(staking), abi.encodeCall(IStakingManager.unbondingTime, ()), abi.encode(28 days));
        assertEq(makeArbiter(5000).window(), 31 days);
    }

    function makeArbiter(uint256 bp) public returns (IArbiter) {
        return IArbiter(Built.make("Arbiter", abi.encode(manager, leases, staking, registry, 0, clock, bp)));
    }

    function test_aJudgeCannotReturnSeizedStakeToItself() public {
        _judge(abi.encodeCall(IStakingManager.seize, (1, STAKE, "", true)));
        vm.startPrank(judge);
        vm.expectPartialRevert(IArbiter.Arbiter_BadCall.selector);
        IArbiter(arbiter).execute(address(staking), abi.encodeCall(IStakingManager.returnSeized, (1, STAKE, judge)));
        IArbiter(arbiter).execute(address(staking), abi.encodeCall(IStakingManager.sync, (1)));
    }

    /// Otherwise a slash of a small stake would buy ten days in which a large one is safe.
    function test_aProviderWithNothingToLoseGetsNoLeases() public {
        _judge(abi.encodeCall(IStakingManager.slash, (1, 150e18, "")));
        assertFalse(_isBarredAfterATopUp());
        _slashAll();
        assertApproxEqAbs(registry.barredUntil(1), vm.getBlockTimestamp() + 80 days / uint256(7), 8);
        vm.warp(registry.barredUntil(1) - 1);
        assertTrue(_isBarredAfterATopUp());
        skip(1);
        assertFalse(_isBarredAfterATopUp());
        _slashAll();
        vm.prank(governor);
        registry.barUntil(1, 0);
        _active();
    }

    function test_anOwnerBurnsAFifthOfItsDelegatorsStakeAtMost() public {
        uint256[] memory lost = new uint256[](8);
        vm.prank(_owner(1));
        staking.unstake(1, 900e18);
        skip(7 days);
        vm.prank(_owner(1));
        staking.withdraw(1);
        for (uint256 i; i < lost.length; ++i) {
            lost[i] = _active();
        }
        for (uint256 i; i < lost.length; ++i) {
            vm.prank(_hotKey(1));
            leases.closeByProvider(lost[i], CloseReason.ProviderClosed);
        }
        assertApproxEqAbs(_stakeOf(1), 81e18, 1e18);
        assertEq(IArbiter(arbiter).slashableNow(1), _stakeOf(1) / 5, "judges have their own limit");
        assertTrue(_isBarredAfterATopUp());
    }

    function _isBarredAfterATopUp() private returns (bool) {
        vm.prank(governor);
        spon.transfer(_owner(1), 100e18);
        vm.startPrank(_owner(1));
        spon.approve(address(staking), 100e18);
        staking.stake(1, 100e18);
        vm.stopPrank();
        return ProfileWord.flags(registry.profile(1)) & ProfileFlags.BARRED != 0;
    }

    /// The penalty for a lost lease is set in dollars.
    function test_aLowPriceOfSponDoesNotTakeAStake() public {
        uint256 lease = _active();
        for (uint256 price = 0.5e8; price > 1e4; price /= 2) {
            vm.prank(governor);
            tokens.setPrice(0, price + 1);
            skip(1 days);
        }
        vm.prank(tenant);
        leases.close(lease);
        lease = _active();
        vm.prank(_hotKey(1));
        leases.closeByProvider(lease, CloseReason.ProviderClosed);
        assertEq(_stakeOf(1), 800e18 - 5e18);
        assertEq(IArbiter(arbiter).seizureOf(1).tokens, 200e18, "what a vote can give back");
    }

    function test_theLimitDoesNotShortenABar() public {
        uint256 until = vm.getBlockTimestamp() + 365 days;
        vm.prank(governor);
        registry.barUntil(1, until);
        _slashAll();
        assertEq(registry.barredUntil(1), until);
    }
}
