// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Outcome} from "../../src/interfaces/IChallengeManager.sol";
import {LicenseEra} from "../../src/interfaces/IEraManager.sol";
import {IEventBlocks} from "../../src/interfaces/IEventBlocks.sol";
import {EraRules} from "../../src/interfaces/IRewardRules.sol";
import {EraBase} from "./EraBase.sol";

/// @title  EventBlocks: contracts list the blocks of their rare events
contract EventBlocksTest is EraBase {
    function test_anEra_listsItsClosingAndItsRecords_butNoCallThatAppliesNothing() public {
        LicenseEra memory license = LicenseEra(1, alice, 9000, 1);
        (bytes32 a, bytes32 b) = (keccak256(abi.encode(_perfect())), keccak256(abi.encode(license)));
        _close(a < b ? keccak256(abi.encode(a, b)) : keccak256(abi.encode(b, a)), 2, [ERA_REWARD, 0, 1]);
        uint256 closedIn = vm.getBlockNumber();
        for (uint256 i = 1; i <= 2; ++i) {
            vm.roll(closedIn + 10 * i);
            _apply(_perfect(), b);
            vm.roll(closedIn + 10 * i + 1);
            _apply(license, a);
        }
        assertEq(_blocks(address(eras), clock.current() - 1, 0), abi.encode(closedIn, closedIn + 10, closedIn + 11));
        assertEq(_blocks(address(eras), clock.current(), 0), "");
    }

    function test_terms_listEachBlockOnce_inPages() public {
        uint256 terms = tokens.termsWord();
        uint256 deployedIn = tokens.eventBlocks(0, 0)[0];
        vm.startPrank(governor);
        for (uint256 i; i < 1024; ++i) {
            vm.roll(1e6 + i / 2);
            tokens.setTerms(terms);
        }
        uint256[] memory first = tokens.eventBlocks(0, 0);
        assertEq(abi.encode(first.length, first[0], first[511]), abi.encode(512, deployedIn, 1e6 + 510));
        assertEq(_blocks(address(tokens), 0, 512), abi.encode(1e6 + 511));
        assertEq(_blocks(address(tokens), 0, 600), "");
    }

    function test_rules() public {
        EraRules memory present = rules.rulesAt(1);
        vm.roll(1e6);
        vm.prank(governor);
        rules.setRules(present);
        assertEq(_blocks(address(rules), 0, 1), abi.encode(1e6));
    }

    function test_providers_onlyProposalsThatWait() public {
        vm.prank(governor);
        registry.setAutoApproval(false);
        address hotKey = _hotKey(2);
        vm.prank(hotKey);
        registry.admit(alice);
        vm.prank(alice);
        (uint256 proposal,) = registry.propose(_record(hotKey));
        assertEq(_blocks(address(registry), proposal, 0), abi.encode(vm.getBlockNumber()));
        assertEq(_blocks(address(registry), 1, 0), "");
        uint256 proposedIn = vm.getBlockNumber();
        vm.roll(1e6);
        vm.startPrank(governor);
        assertEq(registry.firstBlockOf(registry.approve(proposal)), proposedIn);
        registry.setAutoApproval(true);
        vm.stopPrank();
        assertEq(registry.firstBlockOf(_provider(3)), 1e6);
    }

    function test_reports_byTheirEra() public {
        vm.roll(1e6);
        uint256 slot = _report(1, Outcome.Passed);
        assertEq(_blocks(address(challenges), _eraOf(slot), 0), abi.encode(vm.getBlockNumber()));
        assertEq(challenges.eventBlocks(0, 0).length, 1);
    }

    function _blocks(address of_, uint256 subject, uint256 from) private view returns (bytes memory) {
        return abi.encodePacked(IEventBlocks(of_).eventBlocks(subject, from));
    }
}
