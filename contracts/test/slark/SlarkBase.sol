// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {AccessManager} from "@openzeppelin/contracts/access/manager/AccessManager.sol";
import {Test} from "forge-std/Test.sol";

import {IBlsVerifier} from "../../src/interfaces/IBlsVerifier.sol";
import {IOperatorRegistry} from "../../src/interfaces/IOperatorRegistry.sol";
import {ISlarkRegistry} from "../../src/interfaces/ISlarkRegistry.sol";
import {SlarkLicense} from "../../src/slark/SlarkLicense.sol";
import {SlarkRegistry} from "../../src/slark/SlarkRegistry.sol";
import {EraClock} from "../../src/staking/EraClock.sol";
import {DevDollar} from "../../src/token/DevDollar.sol";
import {Built} from "../Built.sol";
import {QuorumSigner} from "../operator/QuorumSigner.sol";

/// @title  SlarkBase: licenses and registry of Slark nodes as in a deployment; the test itself governs
abstract contract SlarkBase is Test, QuorumSigner {
    uint256 internal constant ERA = 1 days;
    uint256 internal constant LOCK_TIME = 365 days;
    uint96 internal constant PRICE = 100e6;

    address internal foundation = makeAddr("foundation");
    address internal alice = makeAddr("alice");
    address internal bob = makeAddr("bob");
    AccessManager internal manager;
    EraClock internal clock;
    DevDollar internal dollar;
    SlarkLicense internal licenses;
    SlarkRegistry internal registry;

    function setUp() public virtual {
        vm.warp(1_800_000_000);
        manager = new AccessManager(address(this));
        dollar = DevDollar(Built.make("DevDollar", ""));
        clock = EraClock(Built.make("EraClock", abi.encode(block.timestamp, ERA)));
        bls = IBlsVerifier(Built.make("BlsVerifier", ""));
        address escrow = makeAddr("escrow");
        vm.mockCall(escrow, abi.encodeWithSignature("foundation()"), abi.encode(foundation));
        address registryAt = vm.computeCreateAddress(address(this), vm.getNonce(address(this)) + 1);
        licenses = SlarkLicense(Built.make("SlarkLicense", abi.encode(manager, escrow, LOCK_TIME, registryAt)));
        registry =
            SlarkRegistry(Built.make("SlarkRegistry", bytes.concat(abi.encode(manager, _wiring()), _smallestSet())));
        assertEq(address(registry), registryAt);
    }

    function _wiring() internal view returns (ISlarkRegistry.Wiring memory) {
        return ISlarkRegistry.Wiring({
            clock: address(clock), licenses: address(licenses), responseEras: 2, capacity: _capacity()
        });
    }

    /// @return its size and its weight, encoded
    function _smallestSet() internal pure virtual returns (bytes memory) {
        return abi.encode(1, 10);
    }

    function _capacity() internal view virtual returns (uint32) {
        return 100;
    }

    /// @dev QuorumSigner calls only functions that all registries of operators have.
    function _operatorRegistry() internal view override returns (IOperatorRegistry) {
        return IOperatorRegistry(address(registry));
    }

    function _ownerOf(uint256 operator) internal pure returns (address) {
        return address(uint160(0xabc000 + operator));
    }

    /// @dev Registers the next operator.
    function _register() internal returns (uint256 operator) {
        operator = registry.operatorCount() + 1;
        bytes memory key = _keyOf(_secretOf(operator));
        bytes memory proof = _signPossession(_secretOf(operator), registry.possessionDigest(_ownerOf(operator), key));
        vm.prank(_ownerOf(operator));
        assertEq(registry.register(key, proof), operator);
    }

    function _offer(uint256 license, uint256 operator) internal {
        vm.prank(licenses.ownerOf(license));
        registry.offer(license, operator);
    }

    function _accept(uint256 license) internal {
        address owner = registry.ownerOf(registry.offeredTo(license));
        vm.prank(owner);
        registry.accept(_list(license));
    }

    /// @dev A new license of this tier that the operator uses.
    function _use(address owner, uint256 tier, uint256 operator) internal returns (uint256 license) {
        license = licenses.grant(owner, tier);
        _offer(license, operator);
        _accept(license);
    }

    function _enter(uint256 operator) internal {
        vm.prank(_ownerOf(operator));
        registry.enter(operator, 0);
    }

    /// @dev A new member with one license of this tier, which Alice owns.
    function _join(uint256 tier) internal returns (uint256 operator, uint256 license) {
        operator = _register();
        license = _use(alice, tier, operator);
        _enter(operator);
    }

    function _nextEra() internal returns (uint256 era) {
        era = registry.currentEra() + 1;
        vm.warp(clock.startOf(era));
    }

    function _unlock() internal {
        vm.warp(block.timestamp + LOCK_TIME);
    }

    function _list(uint256 license) internal pure returns (uint256[] memory list) {
        list = new uint256[](1);
        list[0] = license;
    }

    function _expectSet(uint256 era, uint256 weight, uint256 size) internal view {
        (, uint256 weight_, uint256 size_, bytes32 keyHash) = registry.setAt(era);
        assertEq(weight_, weight, "weight");
        assertEq(size_, size, "size");
        assertEq(keyHash, keccak256(_sumOfKeys(era)), "key");
    }

    function _expectUnauthorized(address caller) internal {
        vm.expectRevert(abi.encodeWithSignature("AccessManagedUnauthorized(address)", caller));
        vm.prank(caller);
    }
}
