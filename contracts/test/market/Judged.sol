// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IArbiter} from "../../src/interfaces/IArbiter.sol";
import {IProviderRegistry} from "../../src/interfaces/IProviderRegistry.sol";
import {IStakingManager} from "../../src/interfaces/IStakingManager.sol";
import {MarketBase} from "./MarketBase.sol";

/// @title  Judged: the market with the real Arbiter and its limit of a fifth. The governor is a judge.
abstract contract Judged is MarketBase {
    uint64 private constant ARBITER_ROLE = 9;

    function _deployArbiter() internal {
        bytes memory arguments = abi.encode(manager, leases, staking, registry, 0, clock, 2000);
        deployCodeTo("out/Arbiter.sol/Arbiter.json", arguments, arbiter);
        bytes4[] memory selectors = new bytes4[](2);
        selectors[0] = IProviderRegistry.barUntil.selector;
        selectors[1] = IProviderRegistry.setSuspended.selector;
        vm.startPrank(governor);
        IArbiter(arbiter).appoint(governor);
        manager.grantRole(ARBITER_ROLE, arbiter, 0);
        manager.setTargetFunctionRole(address(registry), selectors, ARBITER_ROLE);
        vm.stopPrank();
    }

    function _judge(address target, bytes memory call) internal returns (bytes memory) {
        vm.prank(governor);
        return IArbiter(arbiter).execute(target, call);
    }

    /// @return taken what the limit has let the judge take
    function _slash(uint256 provider, uint256 wanted) internal returns (uint256 taken) {
        bytes memory call = abi.encodeCall(IStakingManager.slash, (provider, wanted, ""));
        return abi.decode(_judge(address(staking), call), (uint256));
    }

    function _addStake(uint256 provider, uint256 amount) internal {
        address owner = _owner(provider);
        vm.prank(governor);
        spon.transfer(owner, amount);
        vm.startPrank(owner);
        spon.approve(address(staking), amount);
        staking.stake(provider, amount);
        vm.stopPrank();
    }
}
