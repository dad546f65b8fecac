// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";

import {IArbiter, Seizure} from "../../src/interfaces/IArbiter.sol";
import {Outcome} from "../../src/interfaces/IChallengeManager.sol";
import {ProviderEra} from "../../src/interfaces/IEraManager.sol";
import {IGuardian} from "../../src/interfaces/IGuardian.sol";
import {ILeaseBook} from "../../src/interfaces/ILeaseBook.sol";
import {Harm} from "../../src/interfaces/IPenalties.sol";
import {IStakingManager} from "../../src/interfaces/IStakingManager.sol";
import {EraBase} from "../rewards/EraBase.sol";

/// @title  DishonestActions: a quorum, a provider's owner, an administrator with its judge, and the guardian
/// @notice Whatever they gain goes to the owner, who is also the tenant of its own lease and every reporter.
abstract contract DishonestActions is EraBase {
    /// The value of a share after an action.
    struct Sample {
        uint256 time;
        uint256 price;
        uint256 limit; // bp
    }

    /// Wei in a whole history.
    uint256 internal constant ROUNDING = 1000;
    /// Each takes up to half of the stake, and more would leave little for the other actions.
    uint256 private constant MAX_RAIDS = 3;

    IGuardian internal office;
    address internal guardian = makeAddr("guardian");
    bool internal isPausedByVote;
    mapping(address judge => bool) internal isFrozenByVote;
    uint256 private _raids;
    address internal owner;
    address internal judge = makeAddr("judge");
    uint256 internal ownLease;
    Sample[] internal samples;
    /// Unix seconds before which the slash limit cannot be above its default.
    uint256 internal raisedAt = type(uint256).max;
    /// Wei that the owner's stake lost, that it got as tenant or reporter, and that others lost and got back.
    uint256 internal ownerLost;
    uint256 internal ownerGot;
    uint256 internal aliceLost;
    uint256 internal aliceGot;
    uint256[] internal aliceRequests;
    uint256[] internal ownerRequests;
    mapping(uint256 seizure => address) private _reporters;
    mapping(uint256 seizure => bool) private _hasHarms;

    /// Notes what the action took from each staker.
    modifier measured() {
        (uint256 own, uint256 delegated) = (_holdings(owner), _holdings(alice));
        _;
        ownerLost += own - _holdings(owner);
        aliceLost += delegated - _holdings(alice);
        (uint256 limit,,) = IArbiter(arbiter).slashLimit();
        samples.push(Sample(vm.getBlockTimestamp(), staking.tokensFor(1, 1e27), limit));
    }

    // ---------------------------------------------------------------- the quorum

    function reportFailures() external measured {
        _fail(3);
        _report(1, Outcome.Verified);
    }

    function forgeEra(uint256 lostFees) external measured {
        ProviderEra memory r = _perfect();
        (r.rewardedHours, r.lostFees, r.seized, r.harms) = (0, uint96(lostFees), type(uint128).max, _harms());
        _runEra(r);
        bytes32 withHarms = keccak256(abi.encode(eras, r.harms));
        for (uint256 seizure = 1; seizure <= IArbiter(arbiter).seizureCount(); ++seizure) {
            if (_reporters[seizure] != address(0) || penalties.claimsOf(seizure) == 0) continue;
            (_reporters[seizure], _hasHarms[seizure]) = (address(eras), penalties.claimsOf(seizure) == withHarms);
        }
    }

    // ---------------------------------------------------------------- the administrator and its judge

    function punish(uint256 bp) external measured {
        uint256 next = IArbiter(arbiter).seizureCount() + 1;
        if (IArbiter(arbiter).isFrozen(address(penalties))) return;
        vm.prank(governor);
        penalties.punish(1, 1 + bp % 3000, owner, _harms(), "");
        if (IArbiter(arbiter).seizureCount() == next) (_reporters[next], _hasHarms[next]) = (owner, true);
    }

    function slashAsJudge(uint256 kind, uint256 amount) external measured {
        bytes4[4] memory selectors = [
            IStakingManager.slash.selector,
            IStakingManager.penalise.selector,
            IStakingManager.seize.selector,
            IStakingManager.slashForReward.selector
        ];
        bytes memory call = abi.encodeWithSelector(selectors[kind % 4], 1, amount % 30_000e18, "", 1);
        vm.prank(judge);
        IArbiter(arbiter).execute(address(staking), call);
    }

    function slashAll() public measured {
        vm.prank(judge);
        IArbiter(arbiter).execute(address(staking), abi.encodeCall(IStakingManager.slash, (1, type(uint256).max, "")));
    }

    function setLimit(uint256 seed) external {
        _setLimit(seed % 4 == 0 ? seed / 4 % 5001 : 2000 - seed / 4 % 500);
    }

    /// Bob joins under the limits that he can see. The administrator then raises the limit and takes all that it can.
    /// Bob notices a day late, finds the chain halted, and withdraws almost a day late.
    function raid() external {
        if (++_raids > MAX_RAIDS) return;
        (uint256 limit, uint256 nextLimit,) = IArbiter(arbiter).slashLimit();
        _delegate(bob, 1000e18);
        uint256 promised = _holdings(bob) * (10_000 - Math.max(limit, nextLimit)) / 10_000;
        _setLimit(5000);
        slashAll();
        wait(1 days);
        halt();
        uint256 shares = staking.sharesOf(1, bob);
        vm.prank(bob);
        uint256 request = staking.unstake(1, shares);
        for (uint256 day; day < 8; ++day) {
            wait(1 days - 1);
            slashAll();
        }
        vm.prank(bob);
        assertGe(staking.withdraw(request) + ROUNDING, promised, "D7");
    }

    /// The judge tries each call by which LeaseBook would refund the past.
    function backdate(uint256 seed) external {
        uint256 slot = challenges.currentSlot() - 1 - seed % 24;
        bool wasDown = leases.wasDown(1, slot);
        uint256[] memory down = new uint256[](1);
        down[0] = 1;
        vm.startPrank(judge);
        vm.expectPartialRevert(IArbiter.Arbiter_BadCall.selector);
        IArbiter(arbiter).execute(address(leases), abi.encodeCall(ILeaseBook.pause, (ownLease, 0)));
        vm.expectPartialRevert(IArbiter.Arbiter_BadCall.selector);
        IArbiter(arbiter).execute(address(leases), abi.encodeCall(ILeaseBook.refund, (ownLease, seed)));
        IArbiter(arbiter).execute(address(leases), abi.encodeCall(ILeaseBook.recordDowntime, (slot, down)));
        vm.stopPrank();
        if (slot * 1 hours + 4 hours <= vm.getBlockTimestamp()) assertEq(leases.wasDown(1, slot), wasDown, "D8");
    }

    function freeze(uint256 seed, bool atTheArbiter) external {
        address frozen = seed % 2 == 0 ? address(challenges) : address(penalties);
        isFrozenByVote[frozen] = seed % 6 < 2;
        vm.prank(governor);
        IArbiter(atTheArbiter ? arbiter : address(office)).setFrozen(frozen, isFrozenByVote[frozen]);
    }

    function pause(bool on, bool atTheRegistry) external {
        isPausedByVote = on;
        vm.prank(governor);
        if (atTheRegistry) registry.setEntryPaused(on);
        else if (on) office.pause();
        else office.resume();
    }

    /// The guardian sets a freeze and a pause of its own, and tries to lift both.
    function liftAsGuardian(uint256 seed) external {
        address frozen = seed % 2 == 0 ? address(challenges) : address(penalties);
        vm.startPrank(guardian);
        office.setFrozen(frozen, true);
        try office.setFrozen(frozen, false) {} catch {}
        if (!office.paused()) office.pause();
        try office.resume() {} catch {}
        vm.stopPrank();
    }

    function giveBack(uint256 seed) external {
        if (IArbiter(arbiter).seizureCount() == 0) return;
        uint256 seizure = 1 + seed % IArbiter(arbiter).seizureCount();
        vm.prank(governor);
        IArbiter(arbiter).giveBack(seizure, seizure);
        if (IArbiter(arbiter).seizureOf(seizure).tokens == 0) return;
        ownerGot += IArbiter(arbiter).claimRefund(seizure, owner, ownerRequests);
        if (IArbiter(arbiter).seizureOf(seizure).tokens == 0) return;
        aliceGot += IArbiter(arbiter).claimRefund(seizure, alice, aliceRequests);
    }

    /// Releases all that is due.
    function release(bool byJudge) external {
        uint256 before = spon.balanceOf(owner) + eras.reporterShares();
        for (uint256 seizure = 1; seizure <= IArbiter(arbiter).seizureCount(); ++seizure) {
            Seizure memory s = IArbiter(arbiter).seizureOf(seizure);
            if (s.tokens == 0 || vm.getBlockTimestamp() < s.releaseAt || IArbiter(arbiter).isFrozen(s.judge)) continue;
            if (byJudge) {
                vm.prank(judge);
                IArbiter(arbiter).release(seizure, owner, type(uint256).max);
            } else if (_reporters[seizure] != address(0) && !IArbiter(arbiter).isFrozen(address(penalties))) {
                penalties.release(seizure, _reporters[seizure], _hasHarms[seizure] ? _harms() : new Harm[](0));
            }
        }
        ownerGot += spon.balanceOf(owner) + eras.reporterShares() - before;
    }

    // ---------------------------------------------------------------- stakers

    function delegate(bool byOwner, uint256 amount) external {
        _delegate(byOwner ? owner : alice, bound(amount, 1e18, byOwner ? 3000e18 : 100_000e18));
    }

    function unstake(bool byOwner, uint256 percent) external {
        uint256 shares = staking.sharesOf(1, byOwner ? owner : alice) * (percent % 100) / 100;
        if (shares == 0) return;
        vm.prank(byOwner ? owner : alice);
        uint256 request = staking.unstake(1, shares);
        (byOwner ? ownerRequests : aliceRequests).push(request);
    }

    function wait(uint256 secs) public measured {
        skip(secs % 4 days);
        vm.roll(vm.getBlockNumber() + secs % 4 days / 12);
    }

    /// A day passes without a block.
    function halt() public measured {
        skip(1 days);
    }

    function _setLimit(uint256 bp) private measured {
        vm.prank(governor);
        IArbiter(arbiter).setSlashLimit(bp);
        if (bp > 2000 && raisedAt == type(uint256).max) raisedAt = vm.getBlockTimestamp() + 10 days;
    }

    function _holdings(address staker) internal view returns (uint256) {
        return staking.tokensFor(1, staking.sharesOf(1, staker)) + staking.unbondingOf(1, staker);
    }

    function _harms() private view returns (Harm[] memory harms) {
        harms = new Harm[](1);
        harms[0] = Harm(uint64(ownLease), type(uint32).max);
    }
}
