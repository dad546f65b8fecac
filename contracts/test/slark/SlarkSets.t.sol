// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IOperatorSets, Quorum} from "../../src/interfaces/IOperatorSets.sol";
import {ISlarkRegistry} from "../../src/interfaces/ISlarkRegistry.sol";
import {SlarkBase} from "./SlarkBase.sol";

/// @title  SlarkSets: no small, banned or silent part of the operators decides or stops the reports
contract SlarkSetsTest is SlarkBase {
    bytes32 private constant DIGEST = keccak256("report");

    uint256[] private alive;

    function _smallestSet() internal pure override returns (bytes memory) {
        return abi.encode(2, 30);
    }

    function _joinMany(uint256 count) private {
        for (uint256 i; i < count; ++i) {
            _join(1);
        }
    }

    function _expectRefusal(uint256 era, uint256 silent, bytes4 reason) private {
        Quorum memory quorum = _quorum(era, DIGEST, silent);
        vm.expectPartialRevert(reason);
        registry.checkQuorum(DIGEST, quorum);
    }

    function _keepAlive(uint256 operator) private {
        uint256 era = registry.currentEra();
        registry.keepAlive(operator, era, _sign(_secretOf(operator), registry.keepAliveDigest(operator, era)));
        alive.push(operator);
    }

    function test_aSmallSetHasNoQuorum() public {
        _join(6);
        uint256 second = _use(alice, 6, 1);
        _expectRefusal(_nextEra(), 0, ISlarkRegistry.SlarkRegistry_SetTooSmall.selector);
        _join(6);
        registry.checkQuorum(DIGEST, _quorum(_nextEra(), DIGEST, 0));
        vm.prank(alice);
        registry.release(second);
        registry.setTier(1, 1);
        registry.setTier(3, 5);
        _expectRefusal(_nextEra(), 0, ISlarkRegistry.SlarkRegistry_SetTooSmall.selector);
    }

    function test_aBanCountsAtOnce() public {
        _joinMany(4);
        _use(bob, 1, 1);
        uint256 era = _nextEra();
        licenses.setBanned(5, true);
        _expectRefusal(era, 0, IOperatorSets.OperatorRegistry_EjectedSigner.selector);
        registry.checkQuorum(DIGEST, _quorum(_nextEra(), DIGEST, 0));
        _expectRefusal(era, 0, IOperatorSets.OperatorRegistry_EjectedSigner.selector);
    }

    function test_aBanReachesALicenseThatWasMovedJustBefore() public {
        _joinMany(4);
        uint256 era = _nextEra();
        vm.prank(alice);
        registry.release(1);
        _offer(1, 2);
        _accept(1);
        licenses.setBanned(1, true);
        _expectRefusal(era, 0, IOperatorSets.OperatorRegistry_EjectedSigner.selector);
        registry.checkQuorum(DIGEST, _quorum(era, DIGEST, 1 << 1));
    }

    function test_aBanOfALongUnusedLicenseExcludesNobody() public {
        _joinMany(3);
        _use(bob, 1, 1);
        _nextEra();
        vm.prank(bob);
        registry.release(4);
        skip(3 * ERA);
        licenses.setBanned(4, true);
        registry.checkQuorum(DIGEST, _quorum(registry.currentEra(), DIGEST, 0));
    }

    function test_anEraHasTwoEvictions() public {
        _joinMany(100);
        _nextEra();
        for (uint256 evicted = 1; evicted <= 3; ++evicted) {
            _use(bob, 2, _register());
            if (evicted == 3) vm.expectPartialRevert(IOperatorSets.OperatorRegistry_TooManyRemovals.selector);
            vm.prank(_ownerOf(100 + evicted));
            registry.enter(100 + evicted, evicted);
        }
        _nextEra();
        vm.prank(_ownerOf(103));
        registry.enter(103, 3);
    }

    function test_membersCannotUseUpTheEvictions() public {
        _joinMany(100);
        _use(bob, 6, _register());
        _use(bob, 6, _register());
        _nextEra();
        for (uint256 n = 1; n <= 2; ++n) {
            vm.prank(_ownerOf(100 + n));
            registry.enter(100 + n, n);
        }
        _use(bob, 6, _register());
        _use(bob, 6, 103);
        vm.prank(_ownerOf(103));
        registry.enter(103, 101);
    }

    function test_newMembersHaveTheSameProtection() public {
        _joinMany(100);
        for (uint256 evicted = 1; evicted <= 3; ++evicted) {
            _use(bob, 2, _register());
            if (evicted == 3) vm.expectPartialRevert(IOperatorSets.OperatorRegistry_TooManyRemovals.selector);
            vm.prank(_ownerOf(100 + evicted));
            registry.enter(100 + evicted, evicted);
        }
    }

    function test_aSilentThirdLapses() public {
        _joinMany(9);
        skip(14 * ERA);
        vm.expectPartialRevert(ISlarkRegistry.SlarkRegistry_StillAlive.selector);
        registry.lapse(9, alive);
        for (uint256 operator = 1; operator <= 6; ++operator) {
            _keepAlive(operator);
        }
        uint256 silent = 7 << 7;
        _expectRefusal(_nextEra(), silent, IOperatorSets.OperatorRegistry_NoQuorum.selector);
        registry.lapse(9, alive);
        vm.expectPartialRevert(IOperatorSets.OperatorRegistry_NotMember.selector);
        registry.lapse(9, alive);
        registry.lapse(8, alive);
        vm.expectPartialRevert(IOperatorSets.OperatorRegistry_TooManyRemovals.selector);
        registry.lapse(7, alive);
        registry.checkQuorum(DIGEST, _quorum(_nextEra(), DIGEST, silent));
        _enter(9);
    }

    function test_aMinorityRemovesNobody() public {
        _joinMany(4);
        skip(100 * ERA);
        _keepAlive(1);
        _keepAlive(2);
        alive.push(3);
        vm.expectPartialRevert(ISlarkRegistry.SlarkRegistry_MajoritySilent.selector);
        registry.lapse(4, alive);
        alive[2] = 2;
        vm.expectPartialRevert(ISlarkRegistry.SlarkRegistry_Unsorted.selector);
        registry.lapse(4, alive);
    }

    function test_eachChangeOfAnOperatorListsItsBlock() public {
        uint256 operator = _register();
        _assertListed();
        vm.prank(_ownerOf(operator));
        registry.announce(operator, "http://slark.test");
        _assertListed();
        uint256 license = _use(alice, 1, operator);
        _assertListed();
        _enter(operator);
        _assertListed();
        vm.prank(_ownerOf(operator));
        registry.setAnchor(operator, "tip");
        _assertListed();
        _nextEra();
        _keepAlive(operator);
        _assertListed();
        vm.prank(_ownerOf(operator));
        registry.exit(operator);
        _assertListed();
        vm.prank(alice);
        registry.release(license);
        _assertListed();
        // Excludes the former user, and changes nothing else.
        licenses.setBanned(license, true);
        _assertListed();
    }

    /// @dev Goes on to the next block.
    function _assertListed() private {
        uint256[] memory blocks = registry.eventBlocks(0, 0);
        assertEq(blocks[blocks.length - 1], vm.getBlockNumber());
        vm.roll(vm.getBlockNumber() + 1);
    }

    function test_onlyItsOwnKeyKeepsAnOperatorAlive() public {
        _joinMany(2);
        uint256 era = _nextEra();
        bytes memory signature = _sign(_secretOf(1), registry.keepAliveDigest(1, era));
        vm.expectPartialRevert(IOperatorSets.OperatorRegistry_BadSignature.selector);
        registry.keepAlive(2, era, signature);
        vm.expectPartialRevert(IOperatorSets.OperatorRegistry_WrongEra.selector);
        registry.keepAlive(1, era + 1, signature);
        registry.keepAlive(1, era, signature);
        vm.expectPartialRevert(IOperatorSets.OperatorRegistry_WrongEra.selector);
        registry.keepAlive(1, era, signature);
    }
}
