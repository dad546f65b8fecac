// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";

import {Terms} from "../../src/lib/Types.sol";
import {ChallengeActions} from "./ChallengeActions.sol";

/// @title  ChallengeInvariants: consequences of challenges under random histories of reports
/// @notice C1 no result counts twice, and none that a minority signed: standings and slashes are those of the model
///         C2 a tenant pays exactly for the time outside of slots in which the provider was proven down in time
///         C3 a provider that passed is not punished for that slot (in ChallengeActions)
///         C4 only `Verified` lifts a suspension (in ChallengeActions)
/// forge-config: default.invariant.fail-on-revert = true
contract ChallengeInvariants is ChallengeActions {
    /// A hundred units of the dollar token per second, so that nothing is rounded.
    uint80 private constant EXACT_RATE = 0.0001e18;

    /// Unix seconds.
    mapping(uint256 provider => uint256) private _startOf;

    function setUp() public override {
        super.setUp();
        for (uint256 n = 1; n <= PROVIDERS; ++n) {
            _provider(n);
        }
        for (uint256 n = 1; n <= PROVIDERS; ++n) {
            Terms memory t = _terms();
            (t.duration, t.maxRate) = (90 days, EXACT_RATE);
            uint256 lease = _create(t, _spec());
            assertEq(lease, n);
            _bid(n, lease, EXACT_RATE);
            assertEq(_resolve(lease), n);
            vm.prank(_hotKey(n));
            leases.confirm(lease);
            _startOf[n] = vm.getBlockTimestamp();
            skip(7 minutes);
        }
        targetContract(address(this));
        bytes4[] memory actions = new bytes4[](8);
        // Slots and reports are more frequent than wrong reports.
        (actions[0], actions[1]) = (this.endSlot.selector, this.endSlot.selector);
        (actions[2], actions[3]) = (this.submit.selector, this.submit.selector);
        (actions[4], actions[5]) = (this.reportAgain.selector, this.reportAsMinority.selector);
        actions[6] = this.settle.selector;
        actions[7] = this.halt.selector;
        targetSelector(FuzzSelector({addr: address(this), selectors: actions}));
    }

    function invariant_standings() public view {
        for (uint256 n = 1; n <= PROVIDERS; ++n) {
            Model memory m = models[n];
            (uint256 failures,, bool suspended, bool verified) = challenges.standingOf(n);
            assertEq(failures, m.failures, "C1: failures");
            assertEq(suspended, m.suspended, "C1: suspended");
            assertEq(verified, m.verified, "C1: verified");
            assertEq(_isSuspended(n), m.suspended, "C1: suspended in the registry");
            assertEq(_stakeOf(n), STAKE - m.slashed, "C1: stake");
        }
    }

    /// @notice Settles all leases and checks what was paid so far.
    function settle() public {
        uint256[] memory all = new uint256[](PROVIDERS);
        for (uint256 n = 1; n <= PROVIDERS; ++n) {
            all[n - 1] = n;
        }
        leases.settleMany(all);
        for (uint256 n = 1; n <= PROVIDERS; ++n) {
            uint256 paid = _servedSeconds(n, vm.getBlockTimestamp() - HOLDBACK) * 100;
            assertEq(_net(n) + _fee(n), paid + paid * 200 / 10_000, "C2");
        }
    }

    function afterInvariant() public {
        settle();
    }

    /// @dev Seconds of the lease until `until` outside of slots in which the provider was proven down.
    function _servedSeconds(uint256 provider, uint256 until) private view returns (uint256 secs) {
        uint256 length = challenges.slotLength();
        uint256 from = _startOf[provider];
        while (from < until) {
            uint256 slot = from / length;
            uint256 to = Math.min((slot + 1) * length, until);
            if (!wasDown[provider][slot]) secs += to - from;
            from = to;
        }
    }
}
