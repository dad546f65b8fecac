// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IEscrow} from "../../src/interfaces/IEscrow.sol";
import {ISpendingKey, ISpendingKeys, KeyLimits, Renewal, RenewalState} from "../../src/interfaces/ISpendingKeys.sol";
import {CloseReason} from "../../src/lib/Types.sol";
import {KeysBase} from "./KeysBase.sol";

/// @title  SpendingKey: leases that anybody may extend
contract KeyRenewalsTest is KeysBase {
    uint256 private lease;

    function setUp() public override {
        super.setUp();
        lease = _signersLease();
        _mark(expiresAt, uint128(FUNDS));
    }

    function test_anybodyRenewsOnceHalfAPeriodIsLeft() public {
        uint256 end = _w1(lease).end();
        assertEq(keys.renewalOf(lease).dueAt, end - 30 minutes);
        skip(30 minutes - 1);
        _assertRefused(RenewalState.Waiting);
        skip(1);
        vm.prank(stranger);
        keys.renew(lease);
        assertEq(_w1(lease).end(), end + 1 hours);
        assertEq(_used(), FUNDS - _free());
        _assertRefused(RenewalState.Waiting);
    }

    function test_renewalsStopAtTheLimit() public {
        _renewWhenDue();
        _renewWhenDue();
        _assertRefused(RenewalState.OverLimit);
    }

    function test_theOwnersRenewalsCountToo() public {
        vm.prank(tenant);
        key.setRenewal(lease, Renewal(1 hours, expiresAt, uint128(FUNDS)));
        vm.warp(keys.renewalOf(lease).dueAt);
        vm.prank(tenant);
        key.renew(lease);
        assertEq(_used(), FUNDS - _free());
    }

    function test_notAboveTheKeysRate() public {
        _setLimits(KeyLimits(LIMIT, RATE - 1, expiresAt));
        _assertRefused(RenewalState.OverLimit);
    }

    function test_missingFundsShowBeforeTheRenewalIsDue() public {
        uint256 free = _free();
        vm.prank(tenant);
        key.withdraw(wallet, DOLLAR, free - 1e6, tenant);
        _assertRefused(RenewalState.NoFunds);
    }

    function test_theLastRenewalEndsAtTheLastTime() public {
        uint40 until = uint40(_w1(lease).end() + 100);
        _mark(until, uint128(FUNDS));
        _renewWhenDue();
        assertEq(_w1(lease).end(), until);
        _assertRefused(RenewalState.Finished);
    }

    function testFuzz_renewalsUseTheirBudgetAndNoMore(uint256 budget) public {
        budget = bound(budget, 0, 60e6);
        _mark(expiresAt, uint128(budget));
        uint256 free = _free();
        while (keys.renewalOf(lease).state != RenewalState.Finished) _renewWhenDue();
        assertLe(free - _free(), budget);
        assertGe(free - _free() + _lock(RATE, 2), budget);
    }

    function test_renewalsEndWithARevocationForGood() public {
        vm.prank(tenant);
        key.setSigner(address(0));
        _assertRefused(RenewalState.KeyEnded);
        vm.prank(tenant);
        key.setSigner(signer);
        _assertRefused(RenewalState.KeyEnded);
    }

    function test_aRevokedKeyRenewsNothingThatItsOwnerMarks() public {
        vm.startPrank(tenant);
        key.setSigner(address(0));
        key.setRenewal(lease, Renewal(1 hours, expiresAt, uint128(FUNDS)));
        _assertRefused(RenewalState.KeyEnded);
    }

    function test_renewalsEndWithTheKeysExpiry() public {
        _setLimits(KeyLimits(LIMIT, MAX_RATE, uint40(vm.getBlockTimestamp())));
        _assertRefused(RenewalState.KeyEnded);
    }

    function test_renewalsWaitWhileTheOwnerHoldsTheWallet() public {
        vm.startPrank(tenant);
        key.execute(address(escrow), abi.encodeCall(IEscrow.transferWallet, (wallet, tenant)));
        _assertRefused(RenewalState.KeyEnded);
        escrow.transferWallet(wallet, address(key));
        vm.stopPrank();
        _renewWhenDue();
    }

    function test_aPausedLeaseIsNotRenewed() public {
        skip(40 minutes);
        address hotKey = _hotKey(1);
        vm.prank(hotKey);
        leases.pause(lease, vm.getBlockTimestamp());
        _assertRefused(RenewalState.NotActive);
    }

    function test_aSuspendedProviderRenewsNothingUntilThatIsLifted() public {
        skip(40 minutes);
        vm.prank(governor);
        registry.setSuspended(1, true);
        _assertRefused(RenewalState.NotActive);
        vm.prank(governor);
        registry.setSuspended(1, false);
        _renewWhenDue();
    }

    function test_aProviderWithoutStakeRenewsNothing() public {
        skip(40 minutes);
        vm.startPrank(_owner(1));
        staking.unstake(1, staking.sharesOf(1, _owner(1)));
        vm.stopPrank();
        _assertRefused(RenewalState.NotActive);
    }

    function test_aRenewalWaitsWhileItsProviderDrains() public {
        skip(40 minutes);
        vm.prank(_owner(1));
        registry.setDraining(1, true);
        _assertRefused(RenewalState.Waiting);
    }

    function test_aRenewalWaitsWhileTheLeaseWouldBecomeTooLong() public {
        _updateBy(signer, lease, 1e12);
        vm.startPrank(signer);
        key.extend(lease, 50 days);
        key.setRenewal(lease, Renewal(140 days, expiresAt, uint128(FUNDS)));
        vm.stopPrank();
        skip(11 days);
        _assertRefused(RenewalState.Waiting);
        leases.settle(lease);
        _renewWhenDue();
    }

    function test_aProviderThatDropsALeaseStopsNoOtherRenewal() public {
        uint256 dropped = _signersLease();
        vm.prank(signer);
        key.extend(dropped, 110 minutes);
        skip(30 minutes);
        _assertRefused(RenewalState.OverLimit);
        address hotKey = _hotKey(1);
        vm.prank(hotKey);
        leases.closeByProvider(dropped, CloseReason.CrashLoop);
        _renewWhenDue();
    }

    function test_aLeaseThatHasRunOutIsNotRenewed() public {
        skip(1 hours);
        _assertRefused(RenewalState.NotActive);
    }

    function test_aPeriodOfZeroEndsTheRenewal() public {
        vm.prank(signer);
        key.setRenewal(lease, Renewal(0, 0, 0));
        _assertRefused(RenewalState.None);
    }

    function test_anOrderIsMarkedBeforeItsMatch() public {
        lease = _orderBy(signer);
        _mark(expiresAt, uint128(FUNDS));
        _assertRefused(RenewalState.NotActive);
        _confirm(_matched(lease));
        _renewWhenDue();
    }

    function test_aLeaseWithoutAKeyDoesNotRenew() public {
        wallet = 1;
        uint256 other = _active();
        assertTrue(keys.renewalOf(other).state == RenewalState.None);
        vm.expectRevert(abi.encodeWithSelector(ISpendingKeys.SpendingKeys_NoKey.selector, other));
        keys.renew(other);
    }

    function _mark(uint40 until, uint128 budget) private {
        vm.prank(signer);
        key.setRenewal(lease, Renewal(1 hours, until, budget));
    }

    function _renewWhenDue() private {
        uint256 dueAt = keys.renewalOf(lease).dueAt;
        if (dueAt > vm.getBlockTimestamp()) vm.warp(dueAt);
        keys.renew(lease);
    }

    function _assertRefused(RenewalState state) private {
        assertEq(uint8(keys.renewalOf(lease).state), uint8(state));
        vm.expectRevert(abi.encodeWithSelector(ISpendingKey.SpendingKey_NotRenewable.selector, lease, state));
        keys.renew(lease);
    }
}
