// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IAccessManaged} from "@openzeppelin/contracts/access/manager/IAccessManaged.sol";

import {IArbiter} from "../../src/interfaces/IArbiter.sol";
import {IProviderRegistry} from "../../src/interfaces/IProviderRegistry.sol";
import {IStakingManager} from "../../src/interfaces/IStakingManager.sol";
import {ProfileWord} from "../../src/lib/ProfileWord.sol";
import {Profile, ProfileFlags} from "../../src/lib/Types.sol";
import {Arbiter} from "../../src/market/Arbiter.sol";
import {Built} from "../Built.sol";
import {MarketBase} from "./MarketBase.sol";

/// @title  Arbiter: judges can call three contracts, after their delay
contract ArbiterTest is MarketBase {
    using ProfileWord for Profile;

    uint256 private constant DELAY = 14 days;

    Arbiter private deployed;
    address private judge = makeAddr("judge");

    function setUp() public override {
        super.setUp();
        _provider(1);
        bytes memory args = abi.encode(address(manager), leases, staking, registry, DELAY, clock, 2000);
        deployed = Arbiter(Built.make("Arbiter", args));
        bytes4[] memory methods = new bytes4[](2);
        (methods[0], methods[1]) = (IProviderRegistry.setSuspended.selector, IProviderRegistry.setVerified.selector);
        vm.startPrank(governor);
        manager.setTargetFunctionRole(address(registry), methods, 1);
        manager.grantRole(1, address(deployed), 0);
        vm.stopPrank();
    }

    function test_aJudgeActsAfterTheDelay() public {
        bytes memory suspend = abi.encodeCall(IProviderRegistry.setSuspended, (1, true));
        vm.expectRevert(abi.encodeWithSelector(IArbiter.Arbiter_NotJudge.selector, judge, 0));
        vm.prank(judge);
        deployed.execute(address(registry), suspend);

        uint256 from = vm.getBlockTimestamp() + DELAY;
        vm.expectEmit(address(deployed));
        emit IArbiter.JudgeAppointed(judge, from);
        vm.prank(governor);
        deployed.appoint(judge);
        skip(DELAY - 1);
        vm.expectRevert(abi.encodeWithSelector(IArbiter.Arbiter_NotJudge.selector, judge, from));
        vm.prank(judge);
        deployed.execute(address(registry), suspend);
        skip(1);
        vm.prank(judge);
        deployed.execute(address(registry), suspend);
        assertTrue(registry.profile(1).flags() & ProfileFlags.SUSPENDED != 0);
        uint256 order = _create();
        vm.expectRevert();
        _bid(1, order, RATE);

        vm.prank(governor);
        deployed.dismiss(judge);
        vm.expectRevert(abi.encodeWithSelector(IArbiter.Arbiter_NotJudge.selector, judge, 0));
        vm.prank(judge);
        deployed.execute(address(registry), suspend);
    }

    function test_onlyItsThreeTargets() public {
        vm.prank(governor);
        deployed.appoint(judge);
        skip(DELAY);
        vm.startPrank(judge);
        vm.expectRevert(abi.encodeWithSelector(IArbiter.Arbiter_BadTarget.selector, address(escrow)));
        deployed.execute(address(escrow), "");
        // The target's error is returned unchanged.
        vm.expectRevert(abi.encodeWithSelector(IStakingManager.StakingManager_NotSlasher.selector, address(deployed)));
        deployed.execute(address(staking), abi.encodeCall(IStakingManager.slash, (1, 0, "")));
        vm.expectRevert(abi.encodeWithSelector(IAccessManaged.AccessManagedUnauthorized.selector, judge));
        deployed.appoint(judge);
        vm.expectRevert(abi.encodeWithSelector(IAccessManaged.AccessManagedUnauthorized.selector, judge));
        deployed.dismiss(judge);
        vm.stopPrank();
    }

    /// Measured attributes remain when the owner changes the record.
    function test_verifiedMarksAreNotTheOwners() public {
        vm.prank(address(deployed));
        registry.setVerified(1, 0x201);
        assertEq(registry.profile(1).attributes() >> 14, 0x201);
        address owner = _owner(1);
        vm.prank(owner);
        registry.setRecord(1, _record(_hotKey(1)));
        assertEq(registry.profile(1).attributes(), (0x201 << 14) | _record(address(1)).attributes);
        vm.expectRevert(abi.encodeWithSelector(IProviderRegistry.ProviderRegistry_BadRecord.selector, "marks"));
        vm.prank(address(deployed));
        registry.setVerified(1, 1024);
        vm.expectRevert(abi.encodeWithSelector(IAccessManaged.AccessManagedUnauthorized.selector, owner));
        vm.prank(owner);
        registry.setVerified(1, 0);
    }
}
