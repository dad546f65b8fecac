// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IArbiter} from "../../src/interfaces/IArbiter.sol";
import {IEntryPause} from "../../src/interfaces/IEntryPause.sol";
import {IGuardian} from "../../src/interfaces/IGuardian.sol";
import {Built} from "../Built.sol";
import {EraBase} from "../rewards/EraBase.sol";

/// @title  Guardian: it lifts only its own pause and freeze
contract GuardianTest is EraBase {
    address private guardian = makeAddr("guardian");
    address private judge = makeAddr("judge");
    IGuardian private office;

    function setUp() public override {
        super.setUp();
        office = IGuardian(Built.make("Guardian", abi.encode(manager, tokens, registry, guardian, arbiter)));
        _allow(address(office), arbiter, IArbiter.setFrozen.selector);
        _allow(address(office), address(tokens), IEntryPause.setEntryPaused.selector);
        _allow(address(office), address(registry), IEntryPause.setEntryPaused.selector);
    }

    function test_theGuardianLiftsNoFreezeOfAVote() public {
        address[2] memory ways = [address(office), arbiter];
        for (uint256 i; i < ways.length; ++i) {
            _assertFreezeHolds(ways[i]);
            _setFrozenAsGuardian(true);
            _assertFreezeHolds(ways[i]);
            _setFrozenAsGuardian(true);
            _setFrozenAsGuardian(false);
            assertFalse(IArbiter(arbiter).isFrozen(judge), "a later freeze is its own again");
        }
    }

    function test_theGuardianLiftsNoPauseOfAVote() public {
        address[3] memory ways = [address(office), address(tokens), address(registry)];
        for (uint256 i; i < ways.length; ++i) {
            _assertPauseHolds(ways[i]);
            _pauseAsGuardian();
            _assertPauseHolds(ways[i]);
            _pauseAsGuardian();
            vm.prank(guardian);
            office.resume();
            assertTrue(registry.autoApproval(), "a later pause is its own again");
        }
    }

    /// The guardian resumes just before the proposal that resumes and replaces it.
    function test_theGuardianCannotMakeItsReplacementFail() public {
        _pauseAsGuardian();
        vm.prank(guardian);
        office.resume();
        vm.startPrank(governor);
        office.setGuardian(bob);
        office.resume();
        assertFalse(office.paused());
    }

    function test_anAdministratorThatIsTheGuardianSetsTheGuardiansPause() public {
        vm.startPrank(governor);
        office.setGuardian(governor);
        office.pause();
        office.setGuardian(guardian);
        vm.startPrank(guardian);
        office.resume();
        assertTrue(registry.autoApproval());
    }

    /// @param way the contract at which governance freezes and unfreezes; both have the same function
    function _assertFreezeHolds(address way) private {
        vm.prank(governor);
        IArbiter(way).setFrozen(judge, true);
        vm.expectRevert(IGuardian.Guardian_SetByGovernance.selector);
        _setFrozenAsGuardian(false);
        _setFrozenAsGuardian(true);
        vm.expectRevert(IGuardian.Guardian_SetByGovernance.selector);
        _setFrozenAsGuardian(false);
        vm.prank(governor);
        IArbiter(way).setFrozen(judge, false);
        assertFalse(office.isFrozenByGovernance(judge));
    }

    /// @param way the contract at which governance pauses
    function _assertPauseHolds(address way) private {
        vm.prank(governor);
        if (way == address(office)) office.pause();
        else IEntryPause(way).setEntryPaused(true);
        if (!office.paused()) _pauseAsGuardian();
        vm.expectRevert(IGuardian.Guardian_SetByGovernance.selector);
        vm.prank(guardian);
        office.resume();
        vm.prank(governor);
        office.resume();
        assertFalse(office.isPausedByGovernance());
    }

    function _setFrozenAsGuardian(bool frozen) private {
        vm.prank(guardian);
        office.setFrozen(judge, frozen);
    }

    function _pauseAsGuardian() private {
        vm.prank(guardian);
        office.pause();
    }
}
