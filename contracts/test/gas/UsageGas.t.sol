// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {ChannelKey, SignedVoucher} from "../../src/interfaces/IUsageBook.sol";
import {UsageBase} from "../usage/UsageBase.sol";

/// @title  UsageGas: gas of billing by use as whole transactions
/// @notice Runs isolated, like GasTest; stored in snapshots/usage.json. The provider was paid before, by two funds.
/// forge-config: default.isolate = true
contract UsageGas is UsageBase {
    ChannelKey private first;
    ChannelKey private second;

    function setUp() public override {
        super.setUp();
        first = _open(1, 50e6);
        fund = _newFund("other", 1000e6);
        second = _open(1, 50e6);
        _pay(first, 1e6, 1e6);
        _pay(second, 1e6, 1e6);
        skip(1 days);
    }

    function test_open() public {
        vm.prank(indexer);
        book.open(ChannelKey(fund, 2, type(uint96).max), indexer, 50e6);
        assertLe(vm.snapshotGasLastCall("usage", "open"), 115_000);
    }

    /// Rent and traffic, which also pays the pool.
    function test_redeem() public {
        _pay(first, 3e6, 2e6);
        uint256 one = vm.snapshotGasLastCall("usage", "redeem");
        assertLe(one, 95_000);
        skip(1 days);
        SignedVoucher[] memory two = new SignedVoucher[](2);
        (two[0], two[1]) = (_signed(MANAGER_KEY, first, 5e6, 3e6)[0], _signed(MANAGER_KEY, second, 3e6, 2e6)[0]);
        book.redeem(two);
        assertLe(vm.snapshotGasLastCall("usage", "redeem_two") - one, 50_000);
    }

    function test_closeCycle() public {
        for (uint160 provider = 1; provider <= 100; ++provider) {
            _pay(_open(provider, 1e6), 1e6, 1e6);
            pool.enter(DOLLAR, provider);
        }
        vm.snapshotGasLastCall("usage", "enter_as_100th");
        pool.closeCycle(DOLLAR);
        assertLe(vm.snapshotGasLastCall("usage", "close_cycle_of_100"), 5_000_000);
    }
}
