// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {MarksBase} from "../ratings/MarksBase.sol";

/// @title  MarkInvariants: providers drop jobs, and owners pass a wallet around to count its fees again
/// @notice K1 all marks that were ever made weigh no more than the fees that the market has taken
///         K2 a provider has exactly one mark of each owner whose mark has not expired
///         K3 a tenant that comes a day late, or after a halt of the chain, can still mark (fail-on-revert)
/// forge-config: default.invariant.fail-on-revert = true
contract MarkInvariants is MarksBase {
    address[3] private owners;
    uint256[] private droppedLeases;
    uint256 private markedCents;

    function setUp() public override {
        super.setUp();
        owners = [tenant, stranger, keeper];
        targetContract(address(this));
        bytes4[] memory actions = new bytes4[](6);
        actions[0] = this.pay.selector;
        actions[1] = this.dropJob.selector;
        actions[2] = this.markADayLate.selector;
        actions[3] = this.passWallet.selector;
        actions[4] = this.haltForADay.selector;
        actions[5] = this.wait.selector;
        targetSelector(FuzzSelector({addr: address(this), selectors: actions}));
    }

    function pay(uint256 secs) external {
        _payFor(1 + secs % 1 hours);
    }

    function dropJob(uint256 provider) external {
        droppedLeases.push(_dropped(1 + provider % PROVIDERS));
    }

    function markADayLate() external {
        if (droppedLeases.length == 0) return;
        _mine(1 days);
        uint256 lease = droppedLeases[droppedLeases.length - 1];
        uint256 provider = _w0(lease).provider();
        if (_hasMarked(tenant, provider)) return;
        droppedLeases.pop();
        (, uint256 centsBefore) = ratings.falseEndsOf(provider);
        _markEnd(lease);
        (, uint256 centsAfter) = ratings.falseEndsOf(provider);
        markedCents += centsAfter - centsBefore;
    }

    function passWallet(uint256 owner) external {
        _handWalletTo(owners[owner % owners.length]);
    }

    function haltForADay() external {
        skip(1 days);
    }

    function wait(uint256 secs) external {
        _mine(secs % 20 days);
    }

    function invariant_marks() public view {
        assertLe(markedCents, _fee(PROVIDERS) / 1e4, "K1");
        for (uint256 provider = 1; provider <= PROVIDERS; ++provider) {
            uint256 expected;
            for (uint256 i; i < owners.length; ++i) {
                if (_hasMarked(owners[i], provider)) ++expected;
            }
            (uint256 counted,) = ratings.falseEndsOf(provider);
            assertEq(counted, expected, "K2");
        }
    }

    function _hasMarked(address owner, uint256 provider) private view returns (bool) {
        return vm.getBlockTimestamp() < ratings.markedUntil(owner, provider);
    }
}
