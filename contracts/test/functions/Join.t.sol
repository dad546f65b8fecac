// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IFunctionBook as Book} from "../../src/interfaces/IFunctionBook.sol";
import {IProviderAccount} from "../../src/interfaces/IProviderRegistry.sol";
import {Lease0, LeaseWord} from "../../src/lib/LeaseWord.sol";
import {FunctionBase} from "./FunctionBase.sol";

/// @title  Join: who can be a node
contract FunctionJoinTest is FunctionBase {
    function test_theFeeComesFromTheBudgetOfTriggers() public {
        terms.joinFee = FUNDS / 3;
        version = _publish(nodeLeases);
        vm.expectEmit(address(book));
        emit Book.Joined(id, version, 1, 0);
        _join(version, 0, 3);
        assertEq(_earned(2), FUNDS / 3);
        vm.expectRevert(abi.encodeWithSelector(Book.FunctionBook_Insufficient.selector, 1, FUNDS / 3));
        _join(version, 3, 4);
    }

    function test_onlyAFreePlaceOfTheNextVersion() public {
        bytes32 replaced = _publish(nodeLeases);
        bytes32 next = _publish(nodeLeases);
        _join(next, 0, 1);
        _assertRefused(next, 0, Book.FunctionBook_CannotJoin.selector);
        _assertRefused(next, 4, Book.FunctionBook_CannotJoin.selector);
        _assertRefused(replaced, 1, Book.FunctionBook_CannotJoin.selector);
        _assertRefused(0, 0, Book.FunctionBook_CannotJoin.selector);
    }

    function test_onlyTheHotKeyOfTheLease() public {
        bytes32 next = _publish(nodeLeases);
        _expect(Book.FunctionBook_NotEligible.selector, 0);
        book.join(next, 0);
        _expect(Book.FunctionBook_NotEligible.selector, 2);
        vm.prank(_node(1));
        book.join(next, 0);
    }

    function test_theLeaseIsActive() public {
        vm.prank(author);
        leases.close(nodeLeases[0]);
        _assertNotEligible();
    }

    function test_theLeaseHasNotRunOut() public {
        vm.warp(_w1(nodeLeases[0]).end());
        _assertNotEligible();
    }

    function test_theFunctionsOwnerIsTheTenant() public {
        nodeLeases[0] = _leaseFor(stranger, 1);
        _assertNotEligible();
    }

    function test_aLightNodeCannotJoin() public {
        uint256 lease = nodeLeases[0];
        uint256 word = Lease0.unwrap(_w0(lease)) | LeaseWord.packParties(0, 0, 0, 1);
        bytes memory words = abi.encode(word, _w1(lease));
        vm.mockCall(address(leases), abi.encodeWithSignature("leaseWords(uint256)", lease), words);
        _assertNotEligible();
    }

    function test_stakeAndTierAreEnough() public {
        terms.minStake = 1001;
        _assertNotEligible();
        (terms.minStake, terms.trustTier) = (1000, 6);
        _assertNotEligible();
    }

    function test_aProviderHasOneNode() public {
        nodeLeases[1] = nodeLeases[0];
        bytes32 next = _publish(nodeLeases);
        _join(next, 0, 1);
        _expect(Book.FunctionBook_NotEligible.selector, 1);
        vm.prank(_node(0));
        book.join(next, 1);
    }

    function test_anOwnerHasOneNode() public {
        IProviderAccount account = IProviderAccount(registry.accountOf(2));
        vm.prank(_owner(2));
        account.offerOwnership(_owner(1));
        vm.prank(_owner(1));
        account.acceptOwnership();
        bytes32 next = _publish(nodeLeases);
        _join(next, 0, 1);
        _assertRefused(next, 1, Book.FunctionBook_NotEligible.selector);
    }

    function _assertNotEligible() private {
        _assertRefused(_publish(nodeLeases), 0, Book.FunctionBook_NotEligible.selector);
    }

    function _assertRefused(bytes32 joined, uint256 node, bytes4 reason) private {
        _expect(reason);
        _join(joined, node, node + 1);
    }
}
