// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IAccessManaged} from "@openzeppelin/contracts/access/manager/IAccessManaged.sol";
import {IAccessManager} from "@openzeppelin/contracts/access/manager/IAccessManager.sol";
import {Test} from "forge-std/Test.sol";
import {CREATE3} from "solady/utils/CREATE3.sol";

import {IArbiter} from "../../src/interfaces/IArbiter.sol";
import {IChallengeRules} from "../../src/interfaces/IChallengeRules.sol";
import {IGuardian} from "../../src/interfaces/IGuardian.sol";
import {IOrderBook} from "../../src/interfaces/IOrderBook.sol";
import {IStages} from "../../src/interfaces/IStages.sol";
import {SPON} from "../../src/token/SPON.sol";

/// @title  Deploy: the script refuses contradicting delays, requires speeds, launches in stages, and leaves the deployer without rights
/// @notice All tests share the process's environment, so this is a single one.
contract DeployTest is Test {
    string private constant BOOK = "target/deploy-test/addresses.json";
    address private constant FACTORY = 0xf83A95065D8686Efed651B16175cfECE9Ad48eB1;

    address private script = makeAddr("script");
    address private admin = makeAddr("admin");

    function test_delaysAndRoles() public {
        vm.warp(1_800_000_000);
        vm.etch(script, vm.getDeployedCode("out/Deploy.s.sol/Deploy.json"));
        vm.setEnv("ADDRESS_BOOK", BOOK);
        vm.setEnv("DEVNET", "false");
        _assertRefused("VOTING_PERIOD", 4 days, 3 days);
        _assertRefused("CHALLENGE_WINDOW", 5 days, 1 days);
        _assertRefused("JUDGE_DELAY", 10 days - 1, 10 days);
        _assertRefused("HOLDBACK", 2 hours, 2 hours + 1);

        address deployer = tx.origin;
        uint256 empty = vm.snapshotState();
        _launchInStages(deployer);
        vm.revertToState(empty);

        _deploy(deployer);
        _assertRoles(deployer, true);
        assertEq(IChallengeRules(_at(".challengeRules")).speedRequiredFrom(), 2);
        uint256 state = vm.snapshotState();
        _deploy(admin);
        _assertRoles(deployer, false);
        _assertRoles(admin, true);
        assertEq(IGuardian(_at(".guardian")).guardian(), admin);
        SPON spon = SPON(_at(".spon"));
        vm.expectRevert(abi.encodeWithSelector(IAccessManaged.AccessManagedUnauthorized.selector, deployer));
        vm.prank(deployer);
        spon.mint(deployer, 1);

        // A deployer that has given up the administrator's role alone.
        vm.revertToState(state);
        IAccessManager manager = IAccessManager(_at(".accessManager"));
        vm.prank(deployer);
        manager.renounceRole(0, deployer);
        _deploy(admin);
        _assertRoles(deployer, false);

        // A launch that ended before its governor. The stakes keep their unbonding time, whatever the plan says now.
        vm.etch(_at(".guardian"), "");
        vm.etch(_at(".networkGovernor"), "");
        vm.setEnv("UNBONDING", vm.toString(uint256(60 days)));
        _assertRefused("VOTING_PERIOD", 4 days, 3 days);

        vm.mockCallRevert(_at(".paymentTokens"), abi.encodeWithSignature("readFeed(uint256)"), "");
        _assertFailsWith("an earlier release has begun");
    }

    /// @dev Every address that gets a power with the first stage is one of `Stages`, and has no code yet.
    function _launchInStages(address deployer) private {
        uint256 empty = vm.snapshotState();
        vm.setEnv("STAGES", "leases,functions");
        _assertFailsWith("needs slark, keys and usage");
        vm.setEnv("STAGES", "leases,slarks");
        _assertFailsWith("does not exist");
        vm.revertToState(empty);
        vm.setEnv("STAGES", "leases");
        _deploy(deployer);
        vm.setEnv("STAGES", "leases,quorum");
        _deploy(deployer);

        IStages stages = IStages(_at(".deployer"));
        assertEq(stages.launcher(), deployer);
        assertEq(stages.notice(), 10 days);
        assertEq(vm.parseJsonStringArray(vm.readFile(BOOK), ".missingStages").length, 6);
        assertEq(IOrderBook(_at(".orderBook")).wiring().tasks, _reserved("MatchTaskManager"));
        assertEq(IOrderBook(_at(".orderBook")).wiring().fizz, _reserved("FizzRegistry"));
        string[3] memory judges = ["ChallengeManager", "Penalties", "FunctionJudge"];
        for (uint256 i; i < judges.length; ++i) {
            assertEq(IArbiter(_at(".arbiter")).judgeFrom(_reserved(judges[i])), block.timestamp + 10 days);
        }
        (bool mints,) = IAccessManager(_at(".accessManager")).hasRole(2, _reserved("EraManager"));
        assertTrue(mints);
        vm.setEnv("STAGES", "");
    }

    function _reserved(string memory name) private view returns (address reserved) {
        reserved = CREATE3.predictDeterministicAddress(
            keccak256(abi.encode(_at(".deployer"), keccak256(bytes(name)))), FACTORY
        );
        assertEq(reserved.code.length, 0, name);
    }

    function _assertRefused(string memory name, uint256 refused, uint256 accepted) private {
        vm.setEnv(name, vm.toString(refused));
        _assertFailsWith(name);
        vm.setEnv(name, vm.toString(accepted));
    }

    function _assertFailsWith(string memory words) private {
        (bool ok, bytes memory reason) = script.call(abi.encodeWithSignature("run()"));
        vm.stopBroadcast();
        assertTrue(!ok && vm.contains(vm.toString(reason), vm.replace(vm.toString(bytes(words)), "0x", "")), words);
    }

    function _deploy(address governor) private {
        vm.setEnv("ADMIN", vm.toString(governor));
        (bool ok,) = script.call(abi.encodeWithSignature("run()"));
        assertTrue(ok, "deployment");
    }

    function _assertRoles(address account, bool expected) private view {
        for (uint64 role; role <= 4; ++role) {
            (bool held,) = IAccessManager(_at(".accessManager")).hasRole(role, account);
            assertEq(held, expected);
        }
    }

    function _at(string memory key) private view returns (address) {
        return vm.parseJsonAddress(vm.readFile(BOOK), key);
    }
}
