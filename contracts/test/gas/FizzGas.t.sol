// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IFizzShares} from "../../src/interfaces/IFizzShares.sol";
import {FizzBase} from "../fizz/FizzBase.sol";

/// @title  FizzGas: gas of light nodes as whole transactions, and of reading a share for a lease
/// @notice Runs isolated, like GasTest; stored in snapshots/fizz.json. Registry, subnet and stakes were used before, so
///         that only the node's own slots are written for the first time.
/// forge-config: default.isolate = true
contract FizzGas is FizzBase {
    /// Gas limit of `shareOf` in LeaseBook (LeaseWiring.SHARE_GAS).
    uint256 private constant SHARE_GAS = 50_000;

    uint256 private fizz;

    function setUp() public override {
        super.setUp();
        fizz = _activeNode(alice, GATEWAY);
        uint256 lease = _bidFor(GATEWAY, fizz);
        _resolve(lease);
        _confirmBy(GATEWAY, lease);
        skip(HOLDBACK + 1 hours);
        leases.settle(lease);
        _nextEra();
    }

    function test_register() public {
        _proposeNode(bob, GATEWAY);
        _checkGas("register", 150_000);
        vm.prank(_hotKey(GATEWAY));
        fizzes.accept(2);
        _checkGas("accept", 75_000);
        vm.prank(bob);
        fizzes.exit(2);
        _checkGas("exit", 40_000);
    }

    /// Compared with `place_bid` in gas.json this adds the checks of registry and stakes.
    function test_placeBid() public {
        _bidFor(GATEWAY, fizz);
        _checkGas("place_bid", 90_000);
    }

    /// Compared with `resolve` and `settle` in gas.json this adds payee and share, and the second ledger.
    function test_lease() public {
        uint256 lease = _bidFor(GATEWAY, fizz);
        _resolve(lease);
        _checkGas("resolve", 175_000);
        _confirmBy(GATEWAY, lease);
        skip(HOLDBACK + 2 hours);
        vm.prank(keeper);
        leases.settle(lease);
        _checkGas("settle", 56_000);
    }

    /// All slots are cold, as in a separate transaction. Uses a fifth of the limit.
    function test_shareOf() public {
        bytes memory data = abi.encodeCall(IFizzShares.shareOf, (GATEWAY, fizz));
        vm.cool(fizzShares);
        uint256 before = gasleft();
        (bool ok,) = fizzShares.staticcall(data);
        uint256 used = before - gasleft();
        assertTrue(ok);
        vm.snapshotValue("fizz", "share_of", used);
        assertLt(used, SHARE_GAS / 4);
    }

    function test_vote() public {
        vm.prank(alice);
        uint256 proposal = votes.proposeTerms(GATEWAY, _subnetTerms(SHARE - 1, DELEGATION));
        _checkGas("propose", 230_000);
        _vote(alice, proposal, true);
        _checkGas("vote", 95_000);
        _vote(_owner(GATEWAY), proposal, true);
        skip(VOTING + 1);
        votes.execute(proposal);
        _checkGas("execute", 90_000);
    }

    /// First change of pool and staker in an era: writes two checkpoints.
    function test_delegate() public {
        _delegate(alice, GATEWAY, 1e18);
        // The last call is the delegation, since `stopPrank` does not count.
        _checkGas("delegate", 200_000);
    }

    function _checkGas(string memory name, uint256 budget) private {
        uint256 gas = vm.snapshotGasLastCall("fizz", name);
        assertLe(gas, budget, name);
    }
}
