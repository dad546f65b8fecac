// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IAccessManaged} from "@openzeppelin/contracts/access/manager/IAccessManaged.sol";

import {IArbiter} from "../../src/interfaces/IArbiter.sol";
import {FunctionCall} from "../../src/interfaces/IFunctionBook.sol";
import {IFunctionJudge as Judge, SignedReveal} from "../../src/interfaces/IFunctionJudge.sol";
import {IPenalties} from "../../src/interfaces/IPenalties.sol";
import {IStakingManager} from "../../src/interfaces/IStakingManager.sol";
import {Built} from "../Built.sol";
import {FunctionBase} from "./FunctionBase.sol";

/// @title  Judge: slashes for false reveals, through the real Arbiter with its limit of a fifth
contract FunctionJudgeTest is FunctionBase {
    Judge private judge;
    address private penalties = makeAddr("penalties");
    FunctionCall private call;

    function setUp() public override {
        super.setUp();
        deployCodeTo(
            "out/Arbiter.sol/Arbiter.json", abi.encode(manager, leases, staking, registry, 0, clock, 2000), arbiter
        );
        judge = Judge(Built.make("FunctionJudge", abi.encode(manager, book, arbiter, staking, registry, penalties)));
        vm.prank(governor);
        IArbiter(arbiter).appoint(address(judge));
        _setPledged(1, true);
        _setPledged(2, true);
        call = _request(user);
    }

    /// Each row has the days since the last fault, the rate, and what Arbiter takes, both in percent.
    /// The paper's sixth slash would take 160% of the stake, so the rate stops at 80%.
    function test_SS12_theRateDoublesAndHalves() public {
        uint16[3][12] memory rows = [
            [uint16(12), 5, 5],
            [uint16(12), 10, 10],
            [uint16(12), 20, 20],
            [uint16(12), 40, 20],
            [uint16(12), 80, 20],
            [uint16(729), 80, 20],
            [uint16(730), 40, 20],
            [uint16(3 * 730), 10, 10],
            [uint16(730), 10, 10],
            [uint16(2 * 730), 5, 5],
            [uint16(9 * 730), 5, 5],
            [uint16(1), 10, 10]
        ];
        for (uint256 i; i < rows.length; ++i) {
            skip(uint256(rows[i][0]) * 1 days);
            assertEq(judge.rateOf(1), rows[i][1] * 100);
            uint256 stake = staking.slashableOf(1);
            assertEq(_lieNow(), stake * rows[i][2] / 100);
        }
    }

    function test_SS12_aBurstOfLiesTakesAFifthAtMost() public {
        for (uint256 i; i < 6; ++i) {
            skip(1);
            _lieNow();
        }
        assertGe(staking.slashableOf(1), 800e18);
        assertEq(judge.rateOf(1), 8000);
    }

    function test_SS12_theHighestLimitAllowsStepsUpToHalf() public {
        vm.prank(governor);
        IArbiter(arbiter).setSlashLimit(5000);
        for (uint256 percent = 5; percent <= 80; percent *= 2) {
            skip(12 days);
            uint256 stake = staking.slashableOf(1);
            assertEq(_lieNow(), stake * (percent < 50 ? percent : 50) / 100);
        }
    }

    function test_SS2_oneBugClimbsOneStep() public {
        FunctionCall memory other = _request(user);
        vm.expectEmit(address(judge));
        emit Judge.NodeSlashed(1, id, _idOf(call), 500, 50e18);
        judge.slash(call, 0, _lie(0));
        assertEq(judge.slashedAt(1), vm.getBlockTimestamp());
        skip(1 days);
        _assertRefused(0, _lie(0), Judge.FunctionJudge_DoesNotCount.selector);
        call = other;
        _assertRefused(0, _lie(0), Judge.FunctionJudge_DoesNotCount.selector);
        judge.slash(call, 1, _lie(1));
    }

    function test_aCallOfTheFutureCannotBeUsedAgainAndAgain() public {
        ++call.time;
        _assertRefused(0, _lie(0), Judge.FunctionJudge_DoesNotCount.selector);
    }

    /// The owner chooses code, input, salt and list, and may have the node run a call twice with other answers.
    function testFuzz_noHonestNodeIsSlashed(bytes32 appSalt, bytes32 answer, bytes32 list, uint8 changed) public {
        SignedReveal memory reveal = _reveal(appSalt, answer, list);
        _signReveal(call, 0, reveal);
        _assertRefused(0, reveal, Judge.FunctionJudge_RevealIsTrue.selector);
        _assertRefused(1, reveal, Judge.FunctionJudge_BadSignature.selector);
        SignedReveal memory second = _reveal(~appSalt, ~answer, list);
        if (changed % 4 == 0) reveal.commitment = second.commitment;
        if (changed % 4 == 1) reveal.appSalt = second.appSalt;
        if (changed % 4 == 2) reveal.answer = second.answer;
        if (changed % 4 == 3) reveal.nodeSalt = 0;
        _assertRefused(0, reveal, Judge.FunctionJudge_BadSignature.selector);
    }

    function test_anOwnerCannotPinItsOwnLieOnAnotherProvider() public {
        // Node 0 of this version is a lease of provider 2, which has not joined.
        (nodeLeases[0], nodeLeases[1]) = (nodeLeases[1], nodeLeases[0]);
        call.version = _publish(nodeLeases);
        SignedReveal memory reveal = _lie(0);
        _assertRefused(0, reveal, Judge.FunctionJudge_BadSignature.selector);
        _assertRefused(4, reveal, Judge.FunctionJudge_BadSignature.selector);
        _assertRefused(0, SignedReveal(0, 0, 0, 0, 0, new bytes(65)), Judge.FunctionJudge_BadSignature.selector);
        vm.prank(_node(1));
        book.join(call.version, 0);
        _assertRefused(0, reveal, Judge.FunctionJudge_BadSignature.selector);
    }

    function test_aFaultWaitsWhileTheJudgeIsFrozen() public {
        vm.prank(governor);
        IArbiter(arbiter).setFrozen(address(judge), true);
        _assertRefused(0, _lie(0), IArbiter.Arbiter_NotJudge.selector);
        vm.prank(governor);
        IArbiter(arbiter).setFrozen(address(judge), false);
        assertEq(_lieNow(), 50e18);
    }

    function test_aRetiredKeyCountsForADay() public {
        _expect(Judge.FunctionJudge_NotOwner.selector);
        judge.retire(1, _node(0));
        vm.startPrank(_owner(1));
        _expect(Judge.FunctionJudge_KeyInUse.selector);
        judge.retire(1, _node(0));
        registry.setRecord(1, _record(stranger));
        vm.expectEmit(address(judge));
        emit Judge.KeyRetired(1, _node(0), vm.getBlockTimestamp() + 1 days);
        judge.retire(1, _node(0));
        skip(1 days - 1);
        assertGt(_lieNow(), 0);
        skip(1);
        ++call.time;
        _assertRefused(0, _lie(0), Judge.FunctionJudge_DoesNotCount.selector);
        registry.setRecord(1, _record(_node(0)));
        assertGt(_lieNow(), 0);
    }

    function test_aReplacedKeyCostsStakeForFourDaysAtMost() public {
        vm.prank(_owner(1));
        registry.setRecord(1, _record(stranger));
        _assertLiabilityEnds();
    }

    function test_aKeyThatLeavesItsProviderRetiresToo() public {
        vm.prank(_node(0));
        registry.admit(stranger);
        _assertLiabilityEnds();
    }

    function test_aWithdrawnPledgeCostsStakeForFourDaysAtMost() public {
        vm.expectEmit(address(judge));
        emit Judge.PledgeSet(1, vm.getBlockTimestamp() + 1 days);
        _setPledged(1, false);
        _assertLiabilityEnds();
    }

    function test_aLiarDoesNotEscapeByANewKeyOrByEndingItsPledge() public {
        _setPledged(1, false);
        vm.startPrank(_owner(1));
        registry.setRecord(1, _record(stranger));
        judge.retire(1, _node(0));
        vm.stopPrank();
        skip(3 days);
        judge.slash(call, 0, _lie(0));
        assertEq(staking.slashableOf(1), 950e18);
    }

    function test_evidenceExpiresAfterThreeDays() public {
        skip(3 days + 1);
        _assertRefused(0, _lie(0), Judge.FunctionJudge_DoesNotCount.selector);
    }

    /// The thief has the present hot key of provider 3, and rents a lease there for a function of its own.
    function test_aStakeWithoutAPledgeIsNeverSlashedForAReveal() public {
        uint64[] memory list = new uint64[](1);
        list[0] = _leaseFor(stranger, 3);
        terms.validators = 1;
        vm.startPrank(stranger);
        call.version = book.publish(book.create("bait", uint16(DOLLAR), 0), terms, list, "");
        vm.startPrank(_node(2));
        book.join(call.version, 0);
        _expect(Judge.FunctionJudge_NotOwner.selector);
        judge.setPledged(3, true);
        vm.stopPrank();
        _assertRefused(0, _lie(2), Judge.FunctionJudge_DoesNotCount.selector);

        // Taking back a pledge that was not made begins no notice.
        _setPledged(3, false);
        _assertRefused(0, _lie(2), Judge.FunctionJudge_DoesNotCount.selector);
    }

    function test_release_burnsAllWithoutInsurance() public {
        _lieNow();
        _expect(IArbiter.Arbiter_StillHeld.selector);
        judge.release(1);
        skip(10 days);
        uint256 supply = spon.totalSupply();
        judge.release(1);
        assertEq(spon.totalSupply(), supply - 50e18);
    }

    function test_release_paysHalfToInsurance() public {
        _expect(IAccessManaged.AccessManagedUnauthorized.selector);
        judge.setInsurance(stranger);
        vm.prank(governor);
        judge.setInsurance(stranger);
        _lieNow();
        skip(10 days);
        judge.release(1);
        assertEq(spon.balanceOf(stranger), 25e18);
    }

    function test_release_leavesTheSeizuresOfOtherJudges() public {
        vm.prank(governor);
        IArbiter(arbiter).appoint(address(this));
        IArbiter(arbiter).execute(address(staking), abi.encodeCall(IStakingManager.slash, (1, 1e18, "")));
        skip(10 days);
        _expect(Judge.FunctionJudge_OtherJudge.selector, 1);
        judge.release(1);
    }

    function test_release_leavesWhatTenantsHaveClaimed() public {
        _lieNow();
        skip(10 days);
        vm.etch(penalties, hex"00");
        vm.mockCall(penalties, abi.encodeCall(IPenalties.claimsOf, (1)), abi.encode(1));
        _expect(Judge.FunctionJudge_OtherJudge.selector, 1);
        judge.release(1);
        vm.mockCall(penalties, abi.encodeCall(IPenalties.claimsOf, (1)), abi.encode(0));
        judge.release(1);
    }

    function _setPledged(uint256 provider, bool pledged) private {
        vm.prank(_owner(provider));
        judge.setPledged(provider, pledged);
    }

    /// @dev Node 0 answers for the calls of one more day, and each of them can be proven for three.
    function _assertLiabilityEnds() private {
        uint64 lastCall = uint64(vm.getBlockTimestamp() + 1 days - 1);
        skip(4 days - 1);
        uint256 lastSecond = vm.snapshotState();
        call.time = lastCall;
        judge.slash(call, 0, _lie(0));

        vm.revertToState(lastSecond);
        skip(1);
        uint64[3] memory times = [lastCall, lastCall + 1, uint64(vm.getBlockTimestamp())];
        for (uint256 i; i < times.length; ++i) {
            call.time = times[i];
            _assertRefused(0, _lie(0), Judge.FunctionJudge_DoesNotCount.selector);
        }
    }

    /// @dev A true one of node 0, without its signature.
    function _reveal(bytes32 appSalt, bytes32 answer, bytes32 list) private pure returns (SignedReveal memory) {
        bytes32 commitment = keccak256(abi.encode(_node(0), appSalt, bytes32("salt"), answer));
        return SignedReveal(commitment, appSalt, "salt", answer, list, "");
    }

    function _lie(uint256 node) private view returns (SignedReveal memory reveal) {
        reveal = _reveal("app", "answer", "list");
        reveal.answer = "copied";
        _signReveal(call, node, reveal);
    }

    function _lieNow() private returns (uint256 lost) {
        uint256 stake = staking.slashableOf(1);
        call.time = uint64(vm.getBlockTimestamp());
        judge.slash(call, 0, _lie(0));
        return stake - staking.slashableOf(1);
    }

    function _assertRefused(uint256 node, SignedReveal memory reveal, bytes4 reason) private {
        _expect(reason);
        judge.slash(call, node, reveal);
    }
}
