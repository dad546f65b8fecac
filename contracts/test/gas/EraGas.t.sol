// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {EraBase} from "../rewards/EraBase.sol";

/// @title  EraGas: gas of claims, slashes and the closing of an era, as whole transactions
/// @notice Runs isolated and is stored in snapshots/eras.json, as in Gas.t.sol.
/// forge-config: default.isolate = true
contract EraGasTest is EraBase {
    function setUp() public override {
        super.setUp();
        _runEras(_perfect(), 3);
    }

    /// First claims, of accounts without SPON.
    function test_claim() public {
        _delegate(alice, STAKE);
        _runEras(_perfect(), 31);
        uint256 state = vm.snapshotState();
        assertGt(rewards.claim(1, alice), 13 * ERA_REWARD);
        uint256 gas = vm.snapshotGasLastCall("eras", "claim_30_eras");
        assertLe(gas, 150_000);
        vm.revertToState(state);
        _runEras(_perfect(), 270);
        assertGt(rewards.claim(1, alice), 130 * ERA_REWARD);
        assertLe(vm.snapshotGasLastCall("eras", "claim_300_eras"), gas * 11 / 10);
    }

    /// The first slash of a provider with active stake, thawing stake and unclaimed rewards.
    function test_slash() public {
        uint256 state = vm.snapshotState();
        uint256 gas = _seize(1);
        assertLe(gas, 80_000);
        vm.revertToState(state);
        assertEq(_seize(1000), gas);
        skip(1);
        vm.prank(arbiter);
        staking.slash(1, 100e18, "misconduct");
        vm.snapshotGasLastCall("eras", "slash_and_burn");
    }

    function test_close() public {
        // So that both store another tip than this era's.
        _close(0, 0, [uint128(1), 1, 1]);
        uint256 state = vm.snapshotState();
        _close(keccak256("root"), 10, [10 * ERA_REWARD, 1e18, 1e9]);
        uint256 gas = vm.snapshotGasLastCall("eras", "close_10_providers");
        vm.revertToState(state);
        _close(keccak256("root"), 100_000, [100_000 * ERA_REWARD, 1e18, 1e9]);
        // Zero bytes of calldata are cheaper.
        assertApproxEqAbs(vm.snapshotGasLastCall("eras", "close_100000_providers"), gas, 200);
    }

    function test_apply() public {
        _close(keccak256(abi.encode(_perfect())), 1, [ERA_REWARD, 0, 0]);
        _apply(_perfect(), 0);
        assertLe(vm.snapshotGasLastCall("eras", "apply_provider"), 350_000);
    }

    function _seize(uint160 delegators) private returns (uint256) {
        for (uint160 i = 1; i <= delegators; ++i) {
            _delegate(address(0x1000 + i), 10e18);
        }
        vm.prank(_owner(1));
        staking.unstake(1, 10e18);
        _nextEra();
        vm.prank(arbiter);
        staking.seize(1, 100e18, "misconduct", true);
        return vm.snapshotGasLastCall("eras", string.concat("seize_", vm.toString(delegators), "_delegators"));
    }
}
