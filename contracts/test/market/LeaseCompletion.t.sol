// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {ILeaseBook} from "../../src/interfaces/ILeaseBook.sol";
import {ProfileWord} from "../../src/lib/ProfileWord.sol";
import {CloseReason, LeaseState, Profile} from "../../src/lib/Types.sol";
import {MarketBase} from "./MarketBase.sol";

/// @title  LeaseBook: a provider closes a lease whose workload has ended, if the tenant has allowed it
contract LeaseCompletionTest is MarketBase {
    using ProfileWord for Profile;

    function test_completion_endsBillingWithoutAPenalty() public {
        uint256 lease = _active();
        (uint256 supply, uint256 all) = (spon.totalSupply(), _free() + leases.lockedOf(lease));
        vm.expectEmit(address(leases));
        emit ILeaseBook.CompletionAllowed(lease);
        _allow(lease);
        skip(10);
        _complete(lease);
        assertTrue(_reason(lease) == CloseReason.Completed);
        assertEq(leases.lockedOf(lease), _lock(_w1(lease).rate(), 10));
        assertEq(_free() + leases.lockedOf(lease), all);
        assertEq(spon.totalSupply(), supply);
        assertEq(registry.profile(1).slashes(), 0);
    }

    /// An honest job may end before it has cost the token's smallest unit.
    function test_completion_isFreeAlsoIfTheLeaseEarnedNothing() public {
        uint256 lease = _active();
        uint256 supply = spon.totalSupply();
        _allow(lease);
        _complete(lease);
        assertEq(leases.lockedOf(lease), 0);
        assertEq(spon.totalSupply(), supply);
    }

    function test_completion_needsTheAllowanceOfThisLease() public {
        (uint256 allowed, uint256 other) = (_active(), _active());
        _allow(allowed);
        assertTrue(leases.isCompletionAllowed(allowed));
        assertFalse(leases.isCompletionAllowed(other));
        _expectRefusal(other);
    }

    function test_completion_isNoWayOutOfAConfirmation() public {
        uint256 lease = _pending();
        _allow(lease);
        _expectRefusal(lease);
    }

    function test_completion_isNoWayOutOfProvenDowntime() public {
        uint256 lease = _active();
        _allow(lease);
        uint256 since = vm.getBlockTimestamp();
        vm.prank(arbiter);
        leases.pause(lease, since);
        _expectRefusal(lease);
    }

    function test_completion_afterTheEndIsAnExpiry() public {
        uint256 lease = _active();
        _allow(lease);
        skip(DURATION);
        _complete(lease);
        assertTrue(_reason(lease) == CloseReason.Expired);
    }

    function test_allowance_lapsesWithTheManifest() public {
        uint256 lease = _active();
        _allow(lease);
        vm.prank(tenant);
        leases.setManifestHash(lease, bytes32(uint256(2)));
        _expectRefusal(lease);
    }

    function test_allowance_isTheTenantsAndNeedsALeaseThatIsNotClosed() public {
        uint256 lease = _active();
        address hot = _hotKey(1);
        vm.expectRevert(abi.encodeWithSelector(ILeaseBook.LeaseBook_NotTenant.selector, lease, hot));
        vm.prank(hot);
        leases.allowCompletion(lease);
        vm.expectRevert(abi.encodeWithSelector(ILeaseBook.LeaseBook_WrongState.selector, lease + 1, LeaseState.None));
        _allow(lease + 1);
        _allow(lease);
        _complete(lease);
        vm.expectRevert(abi.encodeWithSelector(ILeaseBook.LeaseBook_WrongState.selector, lease, LeaseState.Closed));
        _allow(lease);
    }

    function _allow(uint256 lease) private {
        vm.prank(tenant);
        leases.allowCompletion(lease);
    }

    function _complete(uint256 lease) private {
        vm.prank(_hotKey(1));
        leases.closeByProvider(lease, CloseReason.Completed);
    }

    function _expectRefusal(uint256 lease) private {
        address hot = _hotKey(1);
        vm.expectRevert(abi.encodeWithSelector(ILeaseBook.LeaseBook_BadReason.selector, CloseReason.Completed));
        vm.prank(hot);
        leases.closeByProvider(lease, CloseReason.Completed);
    }
}
