// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IOperatorSets} from "../../src/interfaces/IOperatorSets.sol";
import {ISlarkRegistry} from "../../src/interfaces/ISlarkRegistry.sol";
import {SlarkRegistry} from "../../src/slark/SlarkRegistry.sol";
import {EraClock} from "../../src/staking/EraClock.sol";
import {hashChain} from "./HashChain.sol";
import {SlarkBase} from "./SlarkBase.sol";

/// @title  SecretChainsTest: operators' hash chains and the secrets to which they commit
contract SecretChainsTest is SlarkBase {
    uint256 private constant SLOT = ERA / 24;
    bytes32 private constant SEED = keccak256("seed");
    bytes32 private constant OTHER = keccak256("other");

    uint256 private operator;

    function setUp() public override {
        super.setUp();
        operator = _register();
    }

    function test_setAnchor() public {
        uint256 era = registry.currentEra();
        _expectAnchor(era, 0, 0);
        vm.expectEmit(address(registry));
        emit ISlarkRegistry.AnchorSet(operator, era + 1, OTHER);
        _setAnchor(OTHER);
        // It can be replaced until it begins.
        _setAnchor(SEED);
        _expectAnchor(era, 0, 0);
        _expectAnchor(era + 1, SEED, era + 1);
        _expectAnchor(era + 100, SEED, era + 1);

        vm.warp(clock.startOf(era + 5));
        _setAnchor(OTHER);
        _expectAnchor(era + 1, SEED, era + 1);
        _expectAnchor(era + 5, SEED, era + 1);
        _expectAnchor(era + 6, OTHER, era + 6);

        // The first chain is gone once the third one is set.
        vm.warp(clock.startOf(era + 6));
        _setAnchor(SEED);
        _expectAnchor(era + 5, 0, 0);
        _expectAnchor(era + 6, OTHER, era + 6);
        _expectAnchor(era + 7, SEED, era + 7);
    }

    function test_setAnchor_RevertIf_NotOwnerOrZero() public {
        vm.expectRevert(abi.encodeWithSelector(IOperatorSets.OperatorRegistry_NotOwner.selector, operator, alice));
        vm.prank(alice);
        registry.setAnchor(operator, SEED);
        vm.expectRevert(ISlarkRegistry.SlarkRegistry_ZeroTip.selector);
        _setAnchor(0);
    }

    /// Slots of the chain's first eras, with both secrets; each is a secret of its own slot and step only.
    function test_isSecret() public {
        uint256 length = 2 * 24 * 2;
        _setAnchor(hashChain(SEED, length));
        uint256 first = clock.startOf(registry.currentEra() + 1) / SLOT;
        for (uint256 n = 1; n <= length; ++n) {
            bytes32 secret = hashChain(SEED, length - n);
            (uint256 slot, uint256 step) = (first + (n - 1) / 2, (n - 1) % 2);
            assertTrue(registry.isSecret(operator, slot, step, secret));
            assertFalse(registry.isSecret(operator, slot, 1 - step, secret));
            assertFalse(registry.isSecret(operator, slot + 1, step, secret));
            assertFalse(registry.isSecret(operator, slot - 1, step, secret));
        }
    }

    function test_isSecret_OfTheNextChain() public {
        _setAnchor(hashChain(SEED, 100));
        uint256 era = _nextEra();
        _setAnchor(hashChain(OTHER, 100));
        uint256 next = clock.startOf(era + 1) / SLOT;
        assertTrue(registry.isSecret(operator, next - 1, 1, hashChain(SEED, 100 - 48)));
        assertFalse(registry.isSecret(operator, next, 0, hashChain(SEED, 100 - 49)));
        assertTrue(registry.isSecret(operator, next, 0, hashChain(OTHER, 99)));
    }

    function test_isSecret_Bounds() public {
        uint256 first = clock.startOf(registry.currentEra() + 1) / SLOT;
        assertFalse(registry.isSecret(operator, first, 0, 0), "no chain");
        _setAnchor(hashChain(SEED, 100_002));
        assertTrue(registry.isSecret(operator, first + 49_999, 1, hashChain(SEED, 2)));
        assertFalse(registry.isSecret(operator, first + 50_000, 0, hashChain(SEED, 1)), "too many hashes");
        assertFalse(registry.isSecret(operator, first, 2, hashChain(SEED, 99_999)), "no such step");
        assertFalse(registry.isSecret(operator, type(uint256).max, 0, SEED), "far future");
        assertFalse(registry.isSecret(operator, clock.GENESIS() / SLOT - 1, 0, SEED), "before the first era");
        assertFalse(registry.isSecret(operator, 0, 0, SEED), "before the first era");
    }

    /// A slot belongs to the era in which it starts, also when eras do not start with a slot.
    function test_isSecret_WhenErasStartWithinASlot() public {
        vm.warp(1_800_000_000 + SLOT / 2);
        clock = new EraClock(block.timestamp, ERA);
        registry = new SlarkRegistry(address(manager), _wiring(), 1, 10);
        operator = _register();
        _setAnchor(hashChain(SEED, 10));
        uint256 first = clock.startOf(2) / SLOT + 1;
        assertFalse(registry.isSecret(operator, first - 1, 0, hashChain(SEED, 9)));
        assertTrue(registry.isSecret(operator, first, 0, hashChain(SEED, 9)));
    }

    function test_RevertIf_AnEraIsNot24Slots() public {
        clock = new EraClock(block.timestamp, ERA + 1);
        ISlarkRegistry.Wiring memory w = _wiring();
        vm.expectRevert(abi.encodeWithSelector(IOperatorSets.OperatorRegistry_BadWiring.selector, "clock"));
        new SlarkRegistry(address(manager), w, 1, 10);
    }

    function _setAnchor(bytes32 tip) private {
        vm.prank(_ownerOf(operator));
        registry.setAnchor(operator, tip);
    }

    function _expectAnchor(uint256 era, bytes32 tip, uint256 fromEra) private view {
        (bytes32 tip_, uint256 fromEra_) = registry.anchorAt(operator, era);
        assertEq(tip_, tip);
        assertEq(fromEra_, fromEra);
    }
}
