// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IAccessManaged} from "@openzeppelin/contracts/access/manager/IAccessManaged.sol";
import {Test} from "forge-std/Test.sol";

import {IArbiter} from "../../src/interfaces/IArbiter.sol";
import {IStages} from "../../src/interfaces/IStages.sol";
import {Built} from "../Built.sol";

/// @dev A launched market that has only what `Stages` reads.
abstract contract StagesBase is Test {
    uint256 internal constant WINDOW = 10 days;
    /// Creation codes of two contracts of one byte each.
    bytes internal constant CODE = hex"600160005360016000f3";
    bytes internal constant OTHER_CODE = hex"600260005360016000f3";

    address internal launcher = makeAddr("launcher");
    address internal governance = makeAddr("governance");
    IStages internal stages;
    address internal arbiter;

    function setUp() public virtual {
        stages = IStages(Built.make("Stages", abi.encode(Built.make("Create3Factory", ""), launcher)));
        vm.startPrank(launcher);
        bytes memory manager = vm.getCode("AccessManager.sol:AccessManager");
        stages.deploy(keccak256("AccessManager"), bytes.concat(manager, abi.encode(governance)));
        arbiter = stages.deploy(keccak256("Arbiter"), CODE);
        stages.deploy(keccak256("Guardian"), CODE);
        vm.stopPrank();
        vm.mockCall(arbiter, abi.encodeCall(IArbiter.window, ()), abi.encode(WINDOW));
        vm.mockCall(arbiter, abi.encodeCall(IArbiter.delay, ()), abi.encode(0));
    }
}

contract StagesTest is StagesBase {
    function test_theLauncherDeploysNothingAfterTheGuardian() public {
        vm.expectRevert(IStages.Stages_Launched.selector);
        vm.prank(launcher);
        stages.deploy(keccak256("First"), CODE);
    }

    function test_nobodyElseDeploysDuringALaunch() public {
        IStages begun = IStages(Built.make("Stages", abi.encode(Built.make("Create3Factory", ""), launcher)));
        vm.expectRevert(abi.encodeWithSelector(IStages.Stages_NotLauncher.selector, address(this)));
        begun.deploy(keccak256("First"), CODE);
    }

    function test_onlyGovernanceAnnouncesAndCancels() public {
        uint256 number = _announce();
        bytes memory refusal = abi.encodeWithSelector(IAccessManaged.AccessManagedUnauthorized.selector, launcher);
        vm.startPrank(launcher);
        vm.expectRevert(refusal);
        stages.announce("stage", new IStages.StagePart[](0));
        vm.expectRevert(refusal);
        stages.cancel(number);
    }

    function test_theNoticeIsTheLongerOfTheWindowAndAJudgesDelay() public {
        assertEq(stages.notice(), WINDOW);
        vm.mockCall(arbiter, abi.encodeCall(IArbiter.delay, ()), abi.encode(14 days));
        assertEq(stages.notice(), 14 days);
    }

    function test_anybodyInstallsThePartsInTheirOrderAfterTheNotice() public {
        uint256 number = _announce();
        uint256 from = stages.announcement(number).from;
        skip(WINDOW - 1);
        vm.expectRevert(abi.encodeWithSelector(IStages.Stages_TooEarly.selector, number, from));
        stages.install(number, CODE);
        skip(1);
        vm.expectRevert(abi.encodeWithSelector(IStages.Stages_OtherCode.selector, "First"));
        stages.install(number, OTHER_CODE);

        stages.install(number, CODE);
        assertTrue(stages.isDeployed("First") && !stages.isDeployed("Second"));
        stages.install(number, OTHER_CODE);
        assertTrue(stages.isDeployed("Second"));
        _assertNotPending(number);
    }

    function test_aCancellationKeepsWhatIsInstalledAndStopsTheRest() public {
        uint256 number = _announce();
        skip(WINDOW);
        stages.install(number, CODE);
        vm.prank(governance);
        stages.cancel(number);
        _assertNotPending(number);
        _assertNotPending(number + 1);
        assertTrue(stages.isDeployed("First") && !stages.isDeployed("Second"));
    }

    function test_twoAnnouncementsOfAStageCannotBeMixed() public {
        (uint256 first, uint256 second) = (_announce(), _announce());
        skip(WINDOW);
        stages.install(first, CODE);
        vm.expectRevert();
        stages.install{gas: 1_000_000}(second, CODE);
        vm.expectRevert(abi.encodeWithSelector(IStages.Stages_OtherCode.selector, "First"));
        stages.install(second, OTHER_CODE);
    }

    function _announce() private returns (uint256) {
        IStages.StagePart[] memory parts = new IStages.StagePart[](2);
        parts[0] = IStages.StagePart("First", keccak256(CODE), "");
        parts[1] = IStages.StagePart("Second", keccak256(OTHER_CODE), "");
        vm.prank(governance);
        return stages.announce("stage", parts);
    }

    function _assertNotPending(uint256 number) private {
        bytes memory refusal = abi.encodeWithSelector(IStages.Stages_NotPending.selector, number);
        vm.expectRevert(refusal);
        stages.install(number, OTHER_CODE);
        vm.expectRevert(refusal);
        vm.prank(governance);
        stages.cancel(number);
    }
}

/// @title  The launcher, governance and strangers try all calls in any order
contract StagesInvariants is StagesBase {
    uint256 private constant NAMES = 8;

    /// For each announcement, by this test's own records: its name, its time, and whether it is cancelled.
    uint256[] private _names;
    uint256[] private _times;
    mapping(uint256 number => bool) private _isCancelled;
    mapping(uint256 name => bool) private _hadNotice;

    function setUp() public override {
        super.setUp();
        bytes4[] memory actions = new bytes4[](5);
        (actions[0], actions[1]) = (this.announce.selector, this.cancel.selector);
        (actions[2], actions[3], actions[4]) = (this.install.selector, this.deploy.selector, this.wait.selector);
        targetContract(address(this));
        targetSelector(FuzzSelector(address(this), actions));
    }

    function announce(uint256 name) external {
        IStages.StagePart[] memory parts = new IStages.StagePart[](1);
        parts[0] = IStages.StagePart(vm.toString(name % NAMES), keccak256(CODE), "");
        vm.prank(governance);
        stages.announce("stage", parts);
        _names.push(name % NAMES);
        _times.push(block.timestamp);
    }

    function cancel(uint256 number) external {
        number %= _names.length + 1;
        vm.prank(governance);
        stages.cancel(number);
        _isCancelled[number] = true;
    }

    function install(uint256 number, bool isAnnouncedCode) external {
        number %= _names.length + 1;
        stages.install(number, isAnnouncedCode ? CODE : OTHER_CODE);
        bool hasWaited = block.timestamp >= _times[number] + WINDOW;
        _hadNotice[_names[number]] = isAnnouncedCode && hasWaited && !_isCancelled[number];
    }

    function deploy(uint256 name, bool asLauncher) external {
        vm.prank(asLauncher ? launcher : governance);
        stages.deploy(keccak256(bytes(vm.toString(name % NAMES))), CODE);
    }

    function wait(uint256 secs) external {
        skip(secs % WINDOW);
    }

    function invariant_noAddressGetsCodeWithoutItsNotice() public view {
        for (uint256 name; name < NAMES; ++name) {
            assertEq(stages.isDeployed(vm.toString(name)), _hadNotice[name]);
        }
    }
}
