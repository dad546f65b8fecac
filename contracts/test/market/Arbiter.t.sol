// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IAccessManaged} from "@openzeppelin/contracts/access/manager/IAccessManaged.sol";

import {IArbiter} from "../../src/interfaces/IArbiter.sol";
import {ILeaseBook} from "../../src/interfaces/ILeaseBook.sol";
import {IProviderRegistry} from "../../src/interfaces/IProviderRegistry.sol";
import {IStakingManager} from "../../src/interfaces/IStakingManager.sol";
import {ProfileWord} from "../../src/lib/ProfileWord.sol";
import {Profile, ProfileFlags} from "../../src/lib/Types.sol";
import {Arbiter} from "../../src/market/Arbiter.sol";
import {Built} from "../Built.sol";
import {MarketBase} from "./MarketBase.sol";

/// @title  Arbiter: judges can make the listed calls of three contracts, after their delay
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

    function test_onlyListedCallsAreForwarded() public {
        _becomeJudge();
        uint256 lease = _active();
        skip(20 hours);
        _assertNotListed(address(leases), abi.encodeCall(ILeaseBook.pause, (lease, 0)));
        _assertNotListed(address(leases), abi.encodeCall(ILeaseBook.resume, (lease)));
        _assertNotListed(address(leases), abi.encodeCall(ILeaseBook.refund, (lease, 20 hours)));
        _assertNotListed(address(leases), "");
        _assertNotListed(address(registry), abi.encodeCall(IProviderRegistry.setTrustTier, (1, 1)));

        vm.prank(governor);
        manager.grantRole(0, arbiter, 0);
        IArbiter(arbiter).execute(address(registry), abi.encodeCall(IProviderRegistry.barUntil, (1, 77)));
        assertEq(registry.barredUntil(1), 77);
    }

    /// forge-config: default.fuzz.runs = 32
    function testFuzz_aJudgeReachesBackFourHoursAtMost(uint256 start) public {
        _becomeJudge();
        skip(start % 1 hours);
        uint256 lease = _active();
        skip(20 hours);
        for (uint256 age = 1; age <= 20; ++age) {
            assertEq(_recordsDowntime(age), age <= 3);
        }
        vm.prank(tenant);
        leases.close(lease);
        skip(HOLDBACK);
        leases.settle(lease);
        assertEq(leases.paidSeconds(lease), 17 hours);
    }

    function test_aReportHasTheHoldbackOrThreeSlots() public {
        vm.mockCall(address(leases), abi.encodeCall(ILeaseBook.holdback, ()), abi.encode(0));
        _becomeJudge();
        assertTrue(_recordsDowntime(3));
        assertFalse(_recordsDowntime(4));
        vm.mockCall(address(leases), abi.encodeCall(ILeaseBook.holdback, ()), abi.encode(6 hours));
        _becomeJudge();
        assertTrue(_recordsDowntime(6));
        assertFalse(_recordsDowntime(7));
    }

    /// @dev Of an arbiter at the address that LeaseBook knows.
    function _becomeJudge() private {
        bytes memory args = abi.encode(manager, leases, staking, registry, 0, clock, 2000);
        deployCodeTo("out/Arbiter.sol/Arbiter.json", args, arbiter);
        vm.prank(governor);
        IArbiter(arbiter).appoint(address(this));
    }

    function _assertNotListed(address target, bytes memory call) private {
        vm.expectPartialRevert(IArbiter.Arbiter_BadCall.selector);
        IArbiter(arbiter).execute(target, call);
    }

    /// @param age slots before the present one
    function _recordsDowntime(uint256 age) private returns (bool) {
        uint256 slot = vm.getBlockTimestamp() / 1 hours - age;
        uint256[] memory down = new uint256[](1);
        down[0] = 1;
        IArbiter(arbiter).execute(address(leases), abi.encodeCall(ILeaseBook.recordDowntime, (slot, down)));
        return leases.wasDown(1, slot);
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
