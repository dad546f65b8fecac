// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {AccessManager} from "@openzeppelin/contracts/access/manager/AccessManager.sol";
import {IAccessManaged} from "@openzeppelin/contracts/access/manager/IAccessManaged.sol";
import {IAccessManager} from "@openzeppelin/contracts/access/manager/IAccessManager.sol";

import {Successions} from "../../src/governance/Successions.sol";
import {IMintLimit} from "../../src/interfaces/IMintLimit.sol";
import {EmissionStep} from "../../src/interfaces/IRewardRules.sol";
import {Built} from "../Built.sol";
import {EraBase} from "../rewards/EraBase.sol";

/// The next market is an AccessManager in which both markets' emissions are minters.
contract SuccessionsTest is EraBase {
    uint32 private constant NOTICE = 14 days;

    address private nextGovernor = makeAddr("next governor");
    address private nextEmission = makeAddr("next emission");
    Successions private successions;
    AccessManager private nextManager;
    Successions.Successor private successor;

    function setUp() public override {
        super.setUp();
        successions = Successions(Built.make("Successions", ""));
        nextManager = new AccessManager(nextGovernor);
        successor = Successions.Successor(makeAddr("deployer"), address(nextManager), address(spon), address(rules));
        bytes4[] memory selectors = new bytes4[](1);
        selectors[0] = spon.mint.selector;
        vm.startPrank(nextGovernor);
        nextManager.setTargetFunctionRole(address(spon), selectors, ERA_ROLE);
        nextManager.grantRole(ERA_ROLE, address(eras), 0);
        nextManager.grantRole(ERA_ROLE, nextEmission, 0);
        vm.stopPrank();
    }

    function _name() private {
        vm.startPrank(governor);
        manager.grantRole(0, address(successions), 0);
        successions.name(manager, successor, NOTICE);
        vm.stopPrank();
    }

    function _handOver() private {
        _name();
        skip(NOTICE);
        successions.handOver(manager);
    }

    function _isAdministrator() private view returns (bool held) {
        (held,) = manager.hasRole(0, address(successions));
    }

    function test_theAuthorityPassesAfterTheNotice() public {
        _name();
        skip(NOTICE - 1);
        vm.expectPartialRevert(Successions.Successions_TooEarly.selector);
        successions.handOver(manager);
        skip(1);
        successions.handOver(manager);
        assertEq(spon.authority(), address(nextManager));
        assertEq(IAccessManaged(address(rules)).authority(), address(nextManager));
        assertTrue(successions.successionOf(manager).isHandedOver);
        assertFalse(_isAdministrator());
    }

    function test_onlyGovernanceNamesAndWithdraws() public {
        vm.expectPartialRevert(Successions.Successions_NotGovernance.selector);
        successions.name(manager, successor, NOTICE);
        _name();
        vm.expectPartialRevert(Successions.Successions_NotGovernance.selector);
        vm.prank(nextGovernor);
        successions.withdraw(manager);
    }

    function test_aShortNoticeAndAnUnusableAuthorityAreRefused() public {
        vm.startPrank(governor);
        vm.expectPartialRevert(Successions.Successions_ShortNotice.selector);
        successions.name(manager, successor, NOTICE - 1);
        address[2] memory authorities = [address(manager), alice];
        for (uint256 i; i < authorities.length; ++i) {
            successor.authority = authorities[i];
            vm.expectPartialRevert(Successions.Successions_BadAuthority.selector);
            successions.name(manager, successor, NOTICE);
        }
    }

    function test_anotherSuccessorGetsAWholeNotice() public {
        _name();
        skip(NOTICE);
        _name();
        vm.expectPartialRevert(Successions.Successions_TooEarly.selector);
        successions.handOver(manager);
    }

    function test_aWithdrawnSuccessorGetsNothing() public {
        _name();
        vm.startPrank(governor);
        successions.withdraw(manager);
        assertFalse(_isAdministrator());
        skip(NOTICE);
        vm.expectRevert(Successions.Successions_NoSuccessor.selector);
        successions.handOver(manager);
        vm.expectRevert(Successions.Successions_NoSuccessor.selector);
        successions.withdraw(manager);
    }

    function test_theHandoverIsFinal() public {
        _handOver();
        vm.startPrank(governor);
        vm.expectRevert(Successions.Successions_HandedOver.selector);
        successions.name(manager, successor, NOTICE);
        vm.expectRevert(Successions.Successions_HandedOver.selector);
        successions.withdraw(manager);
        vm.expectRevert(Successions.Successions_HandedOver.selector);
        successions.handOver(manager);
    }

    function test_nothingCountsAsHandedOverWithoutTheRole() public {
        _name();
        vm.prank(governor);
        manager.revokeRole(0, address(successions));
        skip(NOTICE);
        vm.expectPartialRevert(IAccessManager.AccessManagerUnauthorizedAccount.selector);
        successions.handOver(manager);
    }

    function test_aMarketWithoutRewardsWhoseTokenHasPassedAlready() public {
        successor.rewardRules = address(0);
        vm.prank(governor);
        manager.updateAuthority(address(spon), address(nextManager));
        _handOver();
        assertTrue(successions.successionOf(manager).isHandedOver);
        assertEq(IAccessManaged(address(rules)).authority(), address(manager));
    }

    function test_anotherMarketCannotUseThisMarketsRole() public {
        _name();
        AccessManager other = new AccessManager(alice);
        successor.authority = address(new AccessManager(alice));
        vm.startPrank(alice);
        other.grantRole(0, address(successions), 0);
        successions.name(other, successor, NOTICE);
        skip(NOTICE);
        vm.expectPartialRevert(IAccessManaged.AccessManagedUnauthorized.selector);
        successions.handOver(other);
    }

    function test_theFormerGovernanceCanNeitherMintNorRaiseItsEmission() public {
        _handOver();
        EmissionStep[] memory steps = new EmissionStep[](1);
        steps[0] = EmissionStep(uint32(clock.current() + 1), 2 * EMISSION);
        vm.startPrank(governor);
        vm.expectPartialRevert(IAccessManaged.AccessManagedUnauthorized.selector);
        spon.mint(governor, 1);
        vm.expectPartialRevert(IAccessManaged.AccessManagedUnauthorized.selector);
        spon.setMintLimit(0);
        vm.expectPartialRevert(IAccessManaged.AccessManagedUnauthorized.selector);
        rules.setEmission(steps);
    }

    function test_bothEmissionsShareTheMintLimit() public {
        vm.prank(governor);
        spon.setMintLimit(1000e18);
        vm.prank(nextEmission);
        vm.expectPartialRevert(IAccessManaged.AccessManagedUnauthorized.selector);
        spon.mint(bob, 1);
        _handOver();
        _nextEra();
        uint256 supply = spon.totalSupply();
        vm.prank(nextEmission);
        spon.mint(bob, 500e18);
        assertGt(_runEra(_perfect()), 0, "the former market still closes its eras");
        assertEq(spon.totalSupply(), supply + 1000e18);
        vm.prank(nextEmission);
        vm.expectPartialRevert(IMintLimit.SPON_MintLimit.selector);
        spon.mint(bob, 1);
    }

    function test_stakeUnbondsWhenTheFormerEmissionHasEnded() public {
        _delegate(alice, 100e18);
        _handOver();
        vm.prank(nextGovernor);
        nextManager.revokeRole(ERA_ROLE, address(eras));
        vm.startPrank(alice);
        uint256 request = staking.unstake(1, staking.sharesOf(1, alice));
        skip(staking.unbondingTime());
        assertEq(staking.withdraw(request), 100e18);
    }
}
