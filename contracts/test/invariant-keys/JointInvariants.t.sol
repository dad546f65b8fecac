// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {NodeChecks} from "../../src/functions/NodeChecks.sol";
import {IProviderRegistry} from "../../src/interfaces/IProviderRegistry.sol";
import {RenewalState} from "../../src/interfaces/ISpendingKeys.sol";
import {ProfileWord} from "../../src/lib/ProfileWord.sol";
import {CloseReason, LeaseState, ProfileFlags} from "../../src/lib/Types.sol";
import {Built} from "../Built.sol";
import {Bystanders} from "./Bystanders.sol";

/// @title  JointInvariants: keys, marks, renewals, updates, direct orders and slash limits together
/// @notice The thief's provider also ends, pauses and misses leases, drains, and moves its stake.
///         J1 K1 to K4 of KeyInvariants hold, apart from what the owner has agreed to pay
///         J2 no call of the owner locks more than the price that it has seen
///         J3 what a provider's close gives back of a new lease stops counting against the limit
///         J4 no renewal is due at a provider that is suspended or lacks stake
///         J5 an ended lease can be marked exactly if it was confirmed, and the mark has its maker's name
///         J6 a judge can take a fifth of the minimum stake from a provider that counts as a function's node
/// forge-config: default.invariant.fail-on-revert = true
contract JointInvariants is Bystanders {
    /// Whole SPON; the provider begins with 1,000.
    uint256 private constant MIN_STAKE = 900;

    NodeChecks private checks;
    mapping(uint256 lease => bool) private wasRunning;
    mapping(uint256 lease => bool) private isMarked;
    uint256[] private unstakings;

    function setUp() public override {
        super.setUp();
        checks = NodeChecks(Built.make("NodeChecks", abi.encode(escrow, leases, registry)));
        wasRunning[honestLease] = true;

        bytes4[] memory actions = new bytes4[](20);
        actions[0] = this.order.selector;
        actions[1] = this.orderAndRenew.selector;
        actions[2] = this.orderAndDrop.selector;
        actions[3] = this.orderAndMiss.selector;
        actions[4] = this.extend.selector;
        actions[5] = this.update.selector;
        actions[6] = this.close.selector;
        actions[7] = this.renew.selector;
        actions[8] = this.refund.selector;
        actions[9] = this.wait.selector;
        actions[10] = this.revoke.selector;
        actions[11] = this.markEnd.selector;
        actions[12] = this.giveUp.selector;
        actions[13] = this.pauseOrResume.selector;
        actions[14] = this.retreat.selector;
        actions[15] = this.recover.selector;
        actions[16] = this.ownerExtends.selector;
        actions[17] = this.ownerUpdates.selector;
        actions[18] = this.proveDowntime.selector;
        actions[19] = this.slash.selector;
        targetContract(address(this));
        targetSelector(FuzzSelector(address(this), actions));
    }

    /// @return lease that runs now; 0 for none
    function order(uint256 secs, uint256 rate, bool isDirect) public returns (uint256 lease) {
        if (!_mayBid()) recover(0);
        uint256 count = placed.length;
        if (isDirect) placeDirect(secs, rate, true);
        else place(secs, rate, 3);
        if (placed.length == count) return 0;
        lease = placed[count];
        wasRunning[lease] = true;
    }

    function orderAndRenew(uint256 secs, uint256 rate, bool isDirect) public {
        if (order(bound(secs, 10 minutes, 1 hours), rate, isDirect) != 0) mark(0, secs);
    }

    function orderAndDrop(uint256 secs, uint256 rate, bool isDirect) public sampled {
        uint256 counted = _used();
        uint256 free = _free();
        uint256 lease = order(secs, rate, isDirect);
        if (lease == 0) return;
        _mine(FAULT_DELAY);
        _tryProvider(abi.encodeCall(leases.closeByProvider, (lease, CloseReason.CrashLoop)));
        assertLe(_used(), counted + free - _free() + ROUNDING, "J3");
    }

    /// @dev The signer closes a lease before its confirmation, or the provider misses that.
    function orderAndMiss(uint256 secs, uint256 rate, bool isClosed) public sampled {
        if (!_mayBid()) recover(0);
        uint256 count = placed.length;
        place(secs, rate, isClosed ? 2 : 0);
        if (isClosed || placed.length == count) return;
        _bid(1, placed[count], bound(rate, 1, MAX_RATE));
        _resolve(placed[count]);
        _mine(CONFIRM_WINDOW + 1);
        leases.expire(placed[count]);
    }

    function giveUp(uint256 seed) public sampled {
        _tryProvider(abi.encodeCall(leases.closeByProvider, (_pick(seed), CloseReason.ProviderClosed)));
    }

    function pauseOrResume(uint256 seed) public sampled {
        uint256 lease = _pick(seed);
        if (_state(lease) == LeaseState.Paused) _tryProvider(abi.encodeCall(leases.resume, (lease)));
        else _tryProvider(abi.encodeCall(leases.pause, (lease, _w1(lease).settledTo())));
    }

    /// @dev The provider drains, or begins to take all of its stake away.
    function retreat(bool drains) public sampled {
        uint256 shares = staking.sharesOf(1, _owner(1));
        vm.startPrank(_owner(1));
        if (drains) registry.setDraining(1, true);
        else if (shares != 0) unstakings.push(staking.unstake(1, shares));
        vm.stopPrank();
    }

    /// @dev The provider does what it needs to bid again.
    function recover(uint256 extraStake) public sampled {
        _judge(address(registry), abi.encodeCall(IProviderRegistry.setSuspended, (1, false)));
        if (registry.barredUntil(1) > vm.getBlockTimestamp()) _mine(registry.barredUntil(1) - vm.getBlockTimestamp());
        vm.startPrank(_owner(1));
        registry.setDraining(1, false);
        for (uint256 i; i < unstakings.length; ++i) {
            try staking.withdraw(unstakings[i]) {} catch {}
        }
        vm.stopPrank();
        _addStake(1, 100e18 + extraStake % 2000e18);
    }

    function markEnd(uint256 seed, bool isByOwner) public {
        uint256 lease = _pick(seed);
        uint256 provider = _w0(lease).provider();
        if (_state(lease) != LeaseState.Closed || isMarked[lease]) return;
        if (ratings.markedUntil(address(key), provider) > vm.getBlockTimestamp()) return;
        uint256 beforeTheMark = vm.snapshotState();
        address marker = isByOwner || isRevoked ? tenant : signer;
        vm.prank(marker);
        (bool hasPassed,) = address(key).call(abi.encodeCall(key.markFalseEnd, (lease, new uint256[](0))));
        assertEq(hasPassed, wasRunning[lease], "J5");
        if (!hasPassed) return;
        assertEq(key.markerOf(provider), marker, "J5");
        assertEq(ratings.markedUntil(tenant, provider), 0, "J5");
        isMarked[lease] = true;
        // A mark keeps away all others for longer than most histories last.
        if (seed % 5 != 0) vm.revertToState(beforeTheMark);
    }

    function invariant_featuresTogether() public {
        _assertLimitAndRevocation();
        // Few histories renew in the short time in which a provider drains, so every state tries its newest leases.
        uint256 beforeTheRenewals = vm.snapshotState();
        renew(0);
        renew(3);
        vm.revertToState(beforeTheRenewals);

        bool isTrusted = _has(ProfileFlags.STAKED) && !_has(ProfileFlags.SUSPENDED);
        // The first lease is at the honest provider.
        for (uint256 i = 1; i < placed.length && !isTrusted; ++i) {
            assertTrue(keys.renewalOf(placed[i]).state != RenewalState.Due, "J4");
        }
        if (!checks.isBacked(_hotKey(1), honestLease, 1, type(uint40).max, MIN_STAKE)) return;
        uint256 beforeTheSlash = vm.snapshotState();
        assertGe(_slash(1, type(uint256).max), MIN_STAKE * 1e18 / 5 - 1e9, "J6");
        vm.revertToState(beforeTheSlash);
    }

    /// The invariants would also hold for actions that achieve nothing.
    function test_theActionsSucceed() public {
        orderAndRenew(1 hours, RATE, true);
        uint256 lease = placed[1];
        renew(0);
        ownerExtends(0, 1 hours, false);
        ownerUpdates(0, RATE + 1, false);
        assertEq(_w0(lease).duration(), 3 hours);
        assertEq(_w1(lease).rate(), RATE + 1);
        giveUp(0);
        markEnd(0, false);
        assertEq(key.markerOf(1), signer);
        slash(10);
        assertFalse(checks.isBacked(_hotKey(1), honestLease, 1, type(uint40).max, MIN_STAKE));
    }

    function _mayBid() private view returns (bool) {
        return _has(ProfileFlags.STAKED) && !_has(ProfileFlags.BARRED | ProfileFlags.DRAINING | ProfileFlags.SUSPENDED);
    }

    function _has(uint256 flags) private view returns (bool) {
        return ProfileWord.flags(registry.profile(1)) & flags != 0;
    }

    function _tryProvider(bytes memory data) private returns (bool hasPassed) {
        address hotKey = _hotKey(1);
        vm.prank(hotKey);
        (hasPassed,) = address(leases).call(data);
    }
}
