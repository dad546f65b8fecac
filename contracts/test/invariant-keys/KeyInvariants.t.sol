// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Theft} from "./Theft.sol";

/// @title  KeyInvariants: a stolen spending key with a provider of its own
/// @notice K1 in any 24 hours the thief's side gets at most the limit, by orders, extensions, updates and renewals
///         K2 the owner can always close every lease and withdraw all that was not earned
///         K3 after a revocation nothing more leaves the wallet, and no lease renews
///         K4 a renewal that shows as due succeeds (fail-on-revert)
contract KeyInvariants is Theft {
    function setUp() public override {
        super.setUp();
        bytes4[] memory actions = new bytes4[](11);
        actions[0] = this.place.selector;
        actions[1] = this.cancel.selector;
        actions[2] = this.extend.selector;
        actions[3] = this.update.selector;
        actions[4] = this.close.selector;
        actions[5] = this.mark.selector;
        actions[6] = this.renew.selector;
        actions[7] = this.refund.selector;
        actions[8] = this.wait.selector;
        actions[9] = this.revoke.selector;
        actions[10] = this.placeDirect.selector;
        targetContract(address(this));
        targetSelector(FuzzSelector(address(this), actions));
    }

    /// forge-config: default.invariant.fail-on-revert = true
    function invariant_aStolenKey() public view {
        _assertLimitAndRevocation();
    }

    /// The invariant would also hold for actions that achieve nothing.
    function test_theActionsReachTheLimit() public {
        place(1 hours, MAX_RATE, 3);
        mark(0, 1 hours);
        renew(0);
        extend(0, 40 minutes);
        renew(0);
        assertEq(renewals, 1);
        assertGt(_taken(), LIMIT * 95 / 100);
    }
}
