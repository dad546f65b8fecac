// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IArbiter} from "../../src/interfaces/IArbiter.sol";
import {FunctionCall, IFunctionBook} from "../../src/interfaces/IFunctionBook.sol";
import {IFunctionJudge, SignedReveal} from "../../src/interfaces/IFunctionJudge.sol";
import {Built} from "../Built.sol";
import {FunctionBase} from "../functions/FunctionBase.sol";

/// @title  NodeInvariants: nodes leave and lie, a thief has all their hot keys, and the chain halts
/// @notice N1 a version delivers while a quorum has lease and stake, and for at most a day and a timeout longer
///         N2 a key costs no stake without a pledge, and none from four days after its replacement
///         N3 a pledged liar is slashed by a proof that is a day late after a day's halt, whatever it does meanwhile
///         N4 a version starts no sooner than its delay after its last node has joined
///         Providers 1 to 3 have pledged their stake. This contract is its own handler.
contract NodeInvariants is FunctionBase {
    /// What the actions have done to a node.
    struct Model {
        bool isPledged;
        uint256 unpledgedAt;
        uint256 keyReplacedAt;
        /// When it lost its lease, its stake or its key; 0 while it has all.
        uint256 leftAt;
    }

    IFunctionJudge private judge;
    Model[4] private models;
    uint256 private ticks;
    /// The first invariant that an action saw broken.
    string private broken;

    function setUp() public override {
        super.setUp();
        deployCodeTo(
            "out/Arbiter.sol/Arbiter.json", abi.encode(manager, leases, staking, registry, 0, clock, 2000), arbiter
        );
        bytes memory wiring = abi.encode(manager, book, arbiter, staking, registry, address(0));
        judge = IFunctionJudge(Built.make("FunctionJudge", wiring));
        vm.prank(governor);
        IArbiter(arbiter).appoint(address(judge));
        // Slashes alone do not bring a stake below this.
        terms.minStake = 1;
        _start(4);
        for (uint256 node; node < 3; ++node) {
            vm.prank(_owner(node + 1));
            judge.setPledged(node + 1, true);
            models[node].isPledged = true;
        }

        bytes4[] memory actions = new bytes4[](6);
        actions[0] = this.deliver.selector;
        actions[1] = this.walkAway.selector;
        actions[2] = this.useStolenKey.selector;
        actions[3] = this.lieAndFlee.selector;
        actions[4] = this.joinLate.selector;
        actions[5] = this.halt.selector;
        targetContract(address(this));
        targetSelector(FuzzSelector(address(this), actions));
    }

    /// forge-config: default.invariant.fail-on-revert = true
    function invariant_nodes() public view {
        assertEq(broken, "");
    }

    function deliver() public {
        FunctionCall memory call = _call(_triggers(), bytes32(++ticks));
        bytes memory data = abi.encodeCall(IFunctionBook.fulfil, (call, _ok(), _signReport(call, _ok(), QUORUM)));
        (bool isDelivered,) = address(book).call(data);
        if (isDelivered) _check(_presentAt(_now() - 1 days - TIMEOUT) >= 3, "N1: too long");
        else _check(_presentAt(_now()) < 3, "N1: refused");
    }

    function walkAway(uint8 node, uint8 how) external {
        node %= 4;
        if (models[node].leftAt != 0 || how % 8 > 1) return;
        models[node].leftAt = _now();
        if (how % 8 == 0) {
            vm.prank(author);
            leases.close(nodeLeases[node]);
            return;
        }
        vm.startPrank(_owner(node + 1));
        staking.unstake(node + 1, staking.sharesOf(node + 1, _owner(node + 1)));
        vm.stopPrank();
    }

    /// The thief chooses the call's time. The owner replaces the key a day after a slash.
    function useStolenKey(uint8 node, uint8 hoursAgo) external {
        node %= 4;
        if (!_proveLie(node, _now() - uint256(hoursAgo) * 1 hours)) return;
        Model memory model = models[node];
        _check(model.isPledged || _now() < model.unpledgedAt + 4 days, "N2: no pledge");
        _check(model.keyReplacedAt == 0 || _now() < model.keyReplacedAt + 4 days, "N2: replaced");
        _mine(1 days);
        _replaceKey(node);
    }

    function lieAndFlee(uint8 node, bool byNewKey) external {
        node %= 4;
        if (!models[node].isPledged || models[node].keyReplacedAt != 0) return;
        _mine(1);
        uint256 liedAt = _now();
        if (byNewKey) _replaceKey(node);
        else _unpledge(node);
        halt();
        _mine(1 days);
        _check(_proveLie(node, liedAt), "N3");
    }

    function joinLate(uint8 hoursLate) external {
        if (_presentAt(_now() + 3 days) < 4) return;
        bytes32 next = _publish(nodeLeases);
        _join(next, 0, 3);
        _mine(uint256(hoursLate % 48) * 1 hours);
        _join(next, 3, 4);
        _mine(DELAY - 1);
        _check(book.functionOf(id).current == version, "N4");
        _mine(1);
        version = next;
    }

    /// A day passes without a block.
    function halt() public {
        skip(1 days);
        deliver();
    }

    function _replaceKey(uint256 node) private {
        if (models[node].keyReplacedAt != 0) return;
        vm.prank(_owner(node + 1));
        registry.setRecord(node + 1, _record(_node(node + 100)));
        models[node].keyReplacedAt = _now();
        if (models[node].leftAt == 0) models[node].leftAt = _now();
    }

    function _unpledge(uint256 node) private {
        vm.prank(_owner(node + 1));
        judge.setPledged(node + 1, false);
        models[node].isPledged = false;
        models[node].unpledgedAt = _now();
    }

    function _proveLie(uint256 node, uint256 time) private returns (bool isSlashed) {
        FunctionCall memory call = _call(_triggers(), "lie");
        call.time = uint64(time);
        SignedReveal memory reveal;
        _signReveal(call, node, reveal);
        (isSlashed,) = address(judge).call(abi.encodeCall(IFunctionJudge.slash, (call, node, reveal)));
    }

    function _presentAt(uint256 time) private view returns (uint256 count) {
        for (uint256 node; node < 4; ++node) {
            bool hasLeft = models[node].leftAt != 0 && models[node].leftAt <= time;
            if (!hasLeft && time < _w1(nodeLeases[node]).end()) ++count;
        }
    }

    function _check(bool holds, string memory name) private {
        if (!holds && bytes(broken).length == 0) broken = name;
    }

    function _now() private view returns (uint256) {
        return vm.getBlockTimestamp();
    }
}
