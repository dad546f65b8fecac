// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {
    FunctionCall,
    FunctionInfo,
    FunctionVersion,
    IFunctionBook as Book
} from "../../src/interfaces/IFunctionBook.sol";
import {FunctionBase} from "./FunctionBase.sol";

/// @title  Versions: functions, and which of their versions takes calls
contract FunctionVersionsTest is FunctionBase {
    function test_theBookFitsTheLimitOfCode() public view {
        assertLe(address(book).code.length, 24_576);
    }

    function test_create() public {
        assertEq(id, keccak256(abi.encode(author, bytes32("price"))));
        FunctionInfo memory f = book.functionOf(id);
        assertTrue(f.owner == author && f.name == "price" && f.token == DOLLAR && f.delay == DELAY);
        assertTrue(f.createdAt == 1_800_000_000 && f.createdIn == 1000);
        assertTrue(f.current == version && f.latest == version && f.next == 0);
        uint256 shared = book.wallet();
        vm.startPrank(author);
        _expect(Book.FunctionBook_Exists.selector);
        book.create("price", 0, 0);
        _expect(Book.FunctionBook_UnknownToken.selector, 9);
        book.create("other", 9, 0);
        book.create("other", 0, 0);
        assertEq(book.namesOf(author)[1], "other");
        assertEq(book.wallet(), shared);
    }

    function test_onlyTheOwnerChangesAFunction() public {
        _expect(Book.FunctionBook_NotOwner.selector);
        book.publish(id, terms, nodeLeases, "");
        _expect(Book.FunctionBook_NotOwner.selector);
        book.close(id);
        _expect(Book.FunctionBook_NotOwner.selector);
        book.allow(id, stranger, true);
    }

    function test_SS6_limitsOfTerms() public {
        _assertBadTerms(0);
        _assertBadTerms(17);
        _assertBadTerms(1); // two validators
        terms.timeout = 1 hours;
        _assertBadTerms(16);
        (terms.timeout, terms.callbackGas) = (1 hours - 1, 5_000_001);
        _assertBadTerms(16);
        terms.callbackGas = 5_000_000;
        _publish(new uint64[](16));
        terms.maxBill = type(uint96).max;
        _expect(bytes4(keccak256("SafeCastOverflowedUintDowncast(uint8,uint256)")));
        _publish(new uint64[](2));
    }

    function test_theFirstVersionStartsWhenAllHaveJoined() public view {
        FunctionVersion memory v = book.versionOf(version);
        assertTrue(v.id == id && v.number == 1 && v.previous == 0 && v.definition == keccak256("definition"));
        assertTrue(v.startsAt == block.timestamp && v.endsAt == 0 && v.publishedIn == block.number);
        assertEq(v.maxPrice, MAX_PRICE);
        assertEq(abi.encode(v.terms), abi.encode(terms));
        assertTrue(v.nodes[3].lease == nodeLeases[3] && v.nodes[3].provider == 4 && v.nodes[3].key == _node(3));
    }

    function test_aLaterVersionWaitsForItsDelay() public {
        bytes32 next = _publish(nodeLeases);
        _join(next, 0, 4);
        skip(DELAY - 1);
        _request(user);
        assertEq(book.functionOf(id).next, next);
        skip(1);
        assertEq(book.functionOf(id).current, next);
        uint256 start = vm.getBlockTimestamp();
        assertEq(book.versionOf(version).endsAt, start);
        skip(10);
        version = next;
        _request(user);
        assertEq(book.versionOf(book.versionOf(next).previous).endsAt, start);
    }

    function test_aLaterVersionWaitsForItsNodes() public {
        bytes32 next = _publish(nodeLeases);
        _join(next, 0, 3);
        skip(2 * DELAY);
        _request(user);
        assertEq(book.versionOf(next).startsAt, 0);
        _join(next, 3, 4);
        assertEq(book.versionOf(next).startsAt, vm.getBlockTimestamp() + DELAY);
    }

    function test_theDelayCountsFromTheLastJoin() public {
        uint64[] memory list = _leases(4);
        list[3] = uint64(orders.orderCount() + 1);
        bytes32 next = _publish(list);
        _join(next, 0, 3);
        skip(100 days);
        assertEq(_leaseOf(4), list[3], "a lease that did not exist at the publication");
        _join(next, 3, 4);
        skip(DELAY - 1);
        assertEq(book.functionOf(id).current, version);
        skip(1);
        assertEq(book.functionOf(id).current, next);
    }

    function test_aReplacedVersionNeverStarts() public {
        bytes32 replaced = _publish(nodeLeases);
        _join(replaced, 0, 4);
        assertNotEq(_publish(nodeLeases), replaced);
        skip(DELAY);
        assertEq(book.functionOf(id).current, version);
        FunctionCall memory call = _call(_triggers(), "tick");
        call.version = replaced;
        _expect(Book.FunctionBook_WrongVersion.selector);
        _fulfil(call);
    }

    function test_anOpenCallKeepsItsVersion() public {
        (terms.maxBill, terms.ownerFee) = (1, 0);
        bytes32 next = _publish(nodeLeases);
        _join(next, 0, 4);
        skip(DELAY - 1);
        FunctionCall memory call = _request(user);
        skip(1);
        _publish(nodeLeases);
        assertEq(book.functionOf(id).current, next);
        _fulfil(call);
        assertEq(_balance(_requests(user)), FUNDS - PRICE);
        assertEq(book.versionOf(next).nodes[0].earned, 0);
    }

    function test_closingEndsAllButOpenCalls() public {
        FunctionCall memory call = _request(user);
        bytes32 next = _publish(nodeLeases);
        vm.prank(author);
        book.close(id);
        assertEq(book.versionOf(version).endsAt, vm.getBlockTimestamp());
        _expect(Book.FunctionBook_WrongVersion.selector, 0);
        book.request(id, payer, 0, "");
        _expect(Book.FunctionBook_CannotJoin.selector);
        _join(next, 0, 1);
        _fulfil(call);

        // It does not shorten the delay.
        version = _publish(nodeLeases);
        _join(version, 0, 4);
        assertEq(book.functionOf(id).current, 0);
        skip(DELAY);
        _request(user);
    }

    function _assertBadTerms(uint256 size) private {
        _expect(Book.FunctionBook_BadTerms.selector);
        _publish(new uint64[](size));
    }
}
