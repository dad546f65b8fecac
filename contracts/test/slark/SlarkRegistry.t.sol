// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IOperatorSets} from "../../src/interfaces/IOperatorSets.sol";
import {ISlarkRegistry} from "../../src/interfaces/ISlarkRegistry.sol";
import {SlarkRegistry} from "../../src/slark/SlarkRegistry.sol";
import {SlarkBase} from "./SlarkBase.sol";

/// @title  SlarkRegistryTest: licenses that operators use, and the weights and sets that follow from them
contract SlarkRegistryTest is SlarkBase {
    function _capacity() internal pure override returns (uint32) {
        return 3;
    }

    // ---------------------------------------------------------------- offers

    function test_offer() public {
        uint256 operator = _register();
        uint256 license = licenses.grant(alice, 1);
        vm.expectEmit(address(registry));
        emit ISlarkRegistry.LicenseOffered(license, operator, alice);
        _offer(license, operator);
        assertEq(registry.offeredTo(license), operator);
        assertEq(registry.operatorUsing(license), 0);
        assertEq(registry.licensesOf(operator), 0);
    }

    function test_offer_ReplacesAnEarlierOne() public {
        (uint256 first, uint256 second) = (_register(), _register());
        uint256 license = licenses.grant(alice, 1);
        _offer(license, first);
        _offer(license, second);
        assertEq(registry.offeredTo(license), second);
        vm.expectRevert(abi.encodeWithSelector(IOperatorSets.OperatorRegistry_NotOwner.selector, second, _ownerOf(1)));
        vm.prank(_ownerOf(first));
        registry.accept(_list(license));
    }

    function test_offer_ToAnOwnOperatorIsAccepted() public {
        uint256 operator = _register();
        uint256 license = licenses.grant(_ownerOf(operator), 2);
        vm.expectEmit(address(registry));
        emit ISlarkRegistry.LicenseAccepted(license, operator, 2);
        vm.expectEmit(address(registry));
        emit ISlarkRegistry.LicensesChanged(operator, registry.currentEra() + 1, 1 << 32);
        _offer(license, operator);
        assertEq(registry.operatorUsing(license), operator);
        assertEq(registry.offeredTo(license), 0);
        assertEq(registry.licensesOf(operator), 1 << 32);
    }

    function test_offer_RevertIf_NotTheLicensesOwner() public {
        uint256 operator = _register();
        uint256 license = licenses.grant(alice, 1);
        _expectNotLicenseOwner(license, bob);
        registry.offer(license, operator);
    }

    function test_offer_RevertIf_InUse() public {
        uint256 operator = _register();
        uint256 license = _use(alice, 1, operator);
        vm.expectRevert(abi.encodeWithSelector(ISlarkRegistry.SlarkRegistry_InUse.selector, license, operator));
        vm.prank(alice);
        registry.offer(license, operator);
    }

    function test_offer_RevertIf_UnknownOperator() public {
        uint256 license = licenses.grant(alice, 1);
        vm.expectRevert(abi.encodeWithSelector(IOperatorSets.OperatorRegistry_Unknown.selector, 9));
        vm.prank(alice);
        registry.offer(license, 9);
    }

    function test_RevertIf_Banned() public {
        uint256 operator = _register();
        uint256 license = licenses.grant(alice, 1);
        _offer(license, operator);
        licenses.setBanned(license, true);
        bytes memory banned = abi.encodeWithSelector(ISlarkRegistry.SlarkRegistry_Banned.selector, license);
        vm.expectRevert(banned);
        vm.prank(_ownerOf(operator));
        registry.accept(_list(license));
        vm.expectRevert(banned);
        vm.prank(alice);
        registry.offer(license, operator);
    }

    // ---------------------------------------------------------------- accepting and rejecting

    /// The weight changes once for licenses of one operator that follow each other.
    function test_accept_Several() public {
        uint256 operator = _register();
        uint256[] memory offered = new uint256[](3);
        for (uint256 i; i < 3; ++i) {
            offered[i] = licenses.grant(i == 0 ? alice : bob, 2 * i + 1);
            _offer(offered[i], operator);
        }
        uint256 counts = 1 | 1 << 64 | 1 << 128;
        vm.expectEmit(address(registry), 1);
        emit ISlarkRegistry.LicensesChanged(operator, registry.currentEra() + 1, counts);
        vm.prank(_ownerOf(operator));
        registry.accept(offered);
        assertEq(registry.licensesOf(operator), counts);
        _enter(operator);
        _expectSet(registry.currentEra() + 1, 10 + 14 + 18, 1);
    }

    function test_accept_ForSeveralOperators() public {
        (uint256 first,) = _join(1);
        // A second operator of the same owner.
        bytes memory key = _keyOf(_secretOf(2));
        bytes memory proof = _signPossession(_secretOf(2), registry.possessionDigest(_ownerOf(first), key));
        vm.prank(_ownerOf(first));
        uint256 second = registry.register(key, proof);
        uint256[] memory offered = new uint256[](3);
        for (uint256 i; i < 3; ++i) {
            offered[i] = licenses.grant(alice, 1);
            _offer(offered[i], i == 1 ? second : first);
        }
        vm.startPrank(_ownerOf(first));
        registry.accept(offered);
        registry.enter(second, 0);
        vm.stopPrank();
        assertEq(registry.licensesOf(first), 3);
        assertEq(registry.licensesOf(second), 1);
        _expectSet(registry.currentEra() + 1, 40, 2);
    }

    function test_accept_RevertIf_NotOffered() public {
        uint256 operator = _register();
        uint256 license = licenses.grant(alice, 1);
        _expectNotOffered(license);
        vm.prank(_ownerOf(operator));
        registry.accept(_list(license));
    }

    function test_accept_RevertIf_Twice() public {
        uint256 operator = _register();
        uint256 license = licenses.grant(alice, 1);
        _offer(license, operator);
        uint256[] memory twice = new uint256[](2);
        (twice[0], twice[1]) = (license, license);
        _expectNotOffered(license);
        vm.prank(_ownerOf(operator));
        registry.accept(twice);
    }

    function test_accept_RevertIf_TheLicenseHasAnotherOwner() public {
        uint256 operator = _register();
        uint256 license = licenses.grant(alice, 1);
        _offer(license, operator);
        _unlock();
        vm.prank(alice);
        licenses.transferFrom(alice, bob, license);
        assertEq(registry.offeredTo(license), 0);
        _expectNotOffered(license);
        vm.prank(_ownerOf(operator));
        registry.accept(_list(license));
    }

    function test_reject_ByEitherOwner() public {
        uint256 operator = _register();
        uint256 license = licenses.grant(alice, 1);
        address[2] memory owners = [alice, _ownerOf(operator)];
        for (uint256 i; i < 2; ++i) {
            _offer(license, operator);
            vm.expectEmit(address(registry));
            emit ISlarkRegistry.LicenseRejected(license, operator);
            vm.prank(owners[i]);
            registry.reject(license);
            assertEq(registry.offeredTo(license), 0);
        }
        _expectNotOffered(license);
        vm.prank(alice);
        registry.reject(license);
    }

    function test_reject_RevertIf_NeitherOwner() public {
        uint256 operator = _register();
        uint256 license = licenses.grant(alice, 1);
        _offer(license, operator);
        vm.expectRevert(abi.encodeWithSelector(IOperatorSets.OperatorRegistry_NotOwner.selector, operator, bob));
        vm.prank(bob);
        registry.reject(license);
    }

    // ---------------------------------------------------------------- the end of a use

    function test_release_ByEitherOwner() public {
        uint256 operator = _register();
        address[2] memory owners = [alice, _ownerOf(operator)];
        for (uint256 i; i < 2; ++i) {
            uint256 license = _use(alice, 1, operator);
            vm.expectEmit(address(registry));
            emit ISlarkRegistry.LicenseReleased(license, operator, owners[i]);
            vm.expectEmit(address(registry));
            emit ISlarkRegistry.LicensesChanged(operator, registry.currentEra() + 1, 0);
            vm.prank(owners[i]);
            registry.release(license);
            assertEq(registry.operatorUsing(license), 0);
            assertEq(registry.licensesOf(operator), 0);
        }
    }

    function test_release_RevertIf_NeitherOwner() public {
        uint256 license = _use(alice, 1, _register());
        _expectNotLicenseOwner(license, bob);
        registry.release(license);
    }

    function test_release_RevertIf_NotInUse() public {
        uint256 license = licenses.grant(alice, 1);
        vm.expectRevert(abi.encodeWithSelector(ISlarkRegistry.SlarkRegistry_NotInUse.selector, license));
        vm.prank(alice);
        registry.release(license);
        _offer(license, _register());
        vm.expectRevert(abi.encodeWithSelector(ISlarkRegistry.SlarkRegistry_NotInUse.selector, license));
        vm.prank(alice);
        registry.release(license);
    }

    /// The operator leaves the set with its last license, and has to enter again.
    function test_release_TheLastLicense() public {
        (uint256 operator, uint256 license) = _join(1);
        uint256 era = _nextEra();
        vm.expectEmit(address(registry));
        emit IOperatorSets.OperatorLeft(operator, era + 1, 0);
        vm.prank(alice);
        registry.release(license);
        _expectSet(era, 10, 1);
        _expectSet(era + 1, 0, 0);

        _offer(license, operator);
        _accept(license);
        _expectSet(era + 1, 0, 0);
        _enter(operator);
        _expectSet(era + 1, 10, 1);
    }

    /// In every era a license counts for one operator only.
    function test_ALicenseMovesInTheNextEra() public {
        (uint256 first, uint256 license) = _join(3);
        (uint256 second,) = _join(1);
        uint256 era = _nextEra();
        vm.prank(alice);
        registry.release(license);
        _offer(license, second);
        _accept(license);
        _expectWeight(first, era, 14);
        _expectWeight(second, era, 10);
        _expectSet(era, 24, 2);
        _expectWeight(first, era + 1, 0);
        _expectWeight(second, era + 1, 24);
        _expectSet(era + 1, 24, 1);
    }

    // ---------------------------------------------------------------- sets

    function test_weights() public {
        uint256 operator = _register();
        uint256 sum;
        for (uint256 tier = 1; tier <= 6; ++tier) {
            _use(alice, tier, operator);
            _use(alice, tier, operator);
            sum += 2 * (8 + 2 * tier);
        }
        _enter(operator);
        _expectWeight(operator, registry.currentEra() + 1, sum);
    }

    function test_enter_RevertIf_WithoutALicense() public {
        uint256 operator = _register();
        vm.expectRevert(abi.encodeWithSelector(IOperatorSets.OperatorRegistry_TooLight.selector, operator, 0, 10));
        vm.prank(_ownerOf(operator));
        registry.enter(operator, 0);
    }

    function test_enter_EvictsALighterOne() public {
        _join(1);
        _join(2);
        _join(2);
        uint256 operator = _register();
        _use(alice, 1, operator);
        vm.expectRevert(abi.encodeWithSelector(IOperatorSets.OperatorRegistry_TooLight.selector, operator, 10, 11));
        vm.prank(_ownerOf(operator));
        registry.enter(operator, 1);
        _use(alice, 1, operator);
        vm.prank(_ownerOf(operator));
        registry.enter(operator, 1);
        _expectSet(registry.currentEra() + 1, 12 + 12 + 20, 3);
    }

    function test_checkQuorum() public {
        _join(6);
        _join(6);
        _join(1);
        uint256 era = _nextEra();
        bytes32 digest = keccak256("report");
        (uint256 signed, uint256 total) = registry.checkQuorum(digest, _quorum(era, digest, 1 << 3));
        assertEq(signed, 40);
        assertEq(total, 50);
    }

    // ---------------------------------------------------------------- wiring

    function test_wiring() public {
        ISlarkRegistry.Wiring memory w = _wiring();
        assertEq(keccak256(abi.encode(registry.wiring())), keccak256(abi.encode(w)));
        w.capacity = 0;
        _expectBadWiring(w, "capacity");
        w.capacity = 1;
        _expectBadWiring(w, "minSetSize");
        (w.capacity, w.licenses) = (1, address(0));
        _expectBadWiring(w, "licenses");
    }

    function _expectBadWiring(ISlarkRegistry.Wiring memory w, string memory what) private {
        vm.expectRevert(abi.encodeWithSelector(IOperatorSets.OperatorRegistry_BadWiring.selector, what));
        new SlarkRegistry(address(manager), w, 2, 10);
    }

    function _expectWeight(uint256 operator, uint256 era, uint256 weight) private view {
        (, uint256 weight_) = registry.weightAt(operator, era);
        assertEq(weight_, weight);
    }

    function _expectNotLicenseOwner(uint256 license, address caller) private {
        vm.expectRevert(abi.encodeWithSelector(ISlarkRegistry.SlarkRegistry_NotLicenseOwner.selector, license, caller));
        vm.prank(caller);
    }

    function _expectNotOffered(uint256 license) private {
        vm.expectRevert(abi.encodeWithSelector(ISlarkRegistry.SlarkRegistry_NotOffered.selector, license));
    }
}
