// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {FoundationDelegation} from "../../src/staking/FoundationDelegation.sol";
import {Built} from "../Built.sol";
import {ProviderBase} from "../provider/ProviderBase.sol";

/// @title  StakeBase: two providers, their owners, two delegators and the foundation, all with SPON
abstract contract StakeBase is ProviderBase {
    /// DEAD_SHARES of an empty pool's first deposit.
    uint256 internal constant DEAD_SHARES = 1e15;
    /// Threshold for the foundation's delegations: half of the capacity, in bp.
    uint256 internal constant THRESHOLD = 5000;
    uint256 internal constant TERM = 90 days;

    uint256 internal provider;
    uint256 internal other;
    address internal otherOwner = makeAddr("other owner");
    address internal alice = makeAddr("alice");
    address internal bob = makeAddr("bob");
    address internal foundation = makeAddr("foundation");
    FoundationDelegation internal support;

    function setUp() public virtual override {
        super.setUp();
        provider = _register(owner, hotKey);
        other = _register(otherOwner, makeAddr("other hot key"));
        _fund(owner, 1_000_000e18);
        _fund(otherOwner, 1_000_000e18);
        _fund(alice, 1_000_000e18);
        _fund(bob, 1_000_000e18);
        address escrow = makeAddr("escrow");
        vm.mockCall(escrow, abi.encodeWithSignature("foundation()"), abi.encode(foundation));
        vm.mockCall(escrow, abi.encodeWithSignature("foundationTenure()"), abi.encode(0));
        vm.mockCall(escrow, abi.encodeWithSignature("foundationIn(uint256)"), abi.encode(foundation));
        support = FoundationDelegation(
            Built.make("FoundationDelegation", abi.encode(spon, staking, registry, escrow, THRESHOLD, TERM))
        );
        _fund(foundation, 1_000_000e18);
        vm.prank(foundation);
        spon.approve(address(support), type(uint256).max);
    }

    function _stake(uint256 tokens) internal returns (uint256 shares) {
        vm.prank(owner);
        return staking.stake(provider, tokens);
    }

    function _delegate(address who, uint256 to, uint256 tokens) internal returns (uint256 shares) {
        vm.prank(who);
        return staking.delegate(to, tokens, 0);
    }

    function _slash(uint256 id, uint256 tokens) internal returns (uint256) {
        vm.prank(leaseBook);
        return staking.slash(id, tokens, "test");
    }

    function _counted(uint256 id) internal view returns (uint256 counted) {
        (, counted) = staking.stakeOf(id);
    }

    function _own(uint256 id) internal view returns (uint256 own) {
        (own,) = staking.stakeOf(id);
    }

    function _thawing(uint256 id) internal view returns (uint256 thawing) {
        (,, thawing,) = staking.poolOf(id);
    }

    /// @dev All shares of `who`.
    function _sharesOf(uint256 id, address who) internal view returns (uint256) {
        return staking.sharesOf(id, who);
    }

    /// @dev Equal except for DEAD_SHARES.
    function _assertNear(uint256 a, uint256 b) internal pure {
        assertApproxEqAbs(a, b, 2 * DEAD_SHARES);
    }

    function _nextEra() internal {
        vm.warp(clock.startOf(clock.current() + 1));
    }
}
