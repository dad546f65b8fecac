// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IChallengeManager, Outcome} from "../../src/interfaces/IChallengeManager.sol";
import {IOperatorSets, Quorum} from "../../src/interfaces/IOperatorSets.sol";
import {Built} from "../Built.sol";
import {ChallengeBase} from "./ChallengeBase.sol";

/// @title  ChallengeManager: which reports are accepted, and what is stored of them
contract ChallengeManagerTest is ChallengeBase {
    function setUp() public override {
        super.setUp();
        _provider(1);
        _provider(2);
    }

    function test_report() public {
        uint256 slot = _endSlot();
        bytes memory results = bytes.concat(_result(1, Outcome.Passed), _result(2, Outcome.Verified));
        bytes memory votes = bytes.concat(_vote(1, 7, 7), _vote(4, 3, 0));
        bytes32 digest = challenges.reportDigest(slot, SEED, results, votes);
        Quorum memory quorum = _quorum(clock.current(), digest, 1 << 3);
        assertEq(challenges.reportOf(slot), 0);
        vm.expectEmit(address(challenges));
        emit IChallengeManager.SlotReported(slot, clock.current(), SEED, 30, results, votes);
        vm.prank(keeper);
        challenges.report(slot, SEED, results, votes, quorum);
        assertEq(challenges.reportOf(slot), digest);
    }

    /// In a slot without challenges in which every provider answered.
    function test_report_withoutResults() public {
        uint256 slot = _endSlot();
        _report(slot, "");
        assertEq(challenges.reportOf(slot), challenges.reportDigest(slot, SEED, "", ""));
    }

    function test_reportDigest_isTypedData() public view {
        bytes32 domain = keccak256(
            abi.encode(
                keccak256("EIP712Domain(string name,string version,uint256 chainId,address verifyingContract)"),
                keccak256("Ionosphere ChallengeManager"),
                keccak256("1"),
                block.chainid,
                address(challenges)
            )
        );
        bytes32 content = keccak256(
            abi.encode(
                keccak256("SlotReport(uint256 slot,bytes32 seed,bytes results,bytes votes)"),
                7,
                SEED,
                keccak256("results"),
                keccak256("votes")
            )
        );
        assertEq(
            challenges.reportDigest(7, SEED, "results", "votes"),
            keccak256(abi.encodePacked(hex"1901", domain, content))
        );
    }

    function test_report_RevertIf_SlotNotOver() public {
        uint256 slot = challenges.currentSlot();
        Quorum memory quorum = _signed(slot, "", 0);
        vm.expectRevert(abi.encodeWithSelector(IChallengeManager.ChallengeManager_SlotNotOver.selector, slot, slot));
        challenges.report(slot, SEED, "", "", quorum);
        _endSlot();
        challenges.report(slot, SEED, "", "", quorum);
    }

    function test_report_RevertIf_Reported() public {
        uint256 slot = _report(1, Outcome.Down);
        bytes memory results = _result(2, Outcome.Down);
        Quorum memory quorum = _signed(slot, results, 0);
        vm.expectRevert(abi.encodeWithSelector(IChallengeManager.ChallengeManager_Reported.selector, slot));
        challenges.report(slot, SEED, results, "", quorum);
    }

    /// The last slot of an era belongs to the set of that era, although it is reported in the next one.
    function test_report_theSetIsTheOneOfTheSlotsStart() public {
        uint256 era = clock.current();
        vm.warp(clock.startOf(era + 1) - 1);
        uint256 slot = _endSlot();
        assertEq(clock.current(), era + 1);
        Quorum memory quorum = _quorum(era + 1, challenges.reportDigest(slot, SEED, "", ""), 0);
        vm.expectRevert(abi.encodeWithSelector(IChallengeManager.ChallengeManager_WrongSet.selector, era, era + 1));
        challenges.report(slot, SEED, "", "", quorum);
        _report(slot, "");

        slot = _endSlot();
        quorum = _quorum(era, challenges.reportDigest(slot, SEED, "", ""), 0);
        vm.expectRevert(abi.encodeWithSelector(IChallengeManager.ChallengeManager_WrongSet.selector, era + 1, era));
        challenges.report(slot, SEED, "", "", quorum);
    }

    /// No set can sign for a slot before the first era.
    function test_report_RevertIf_BeforeTheFirstEra() public {
        uint256 slot = clock.GENESIS() / challenges.slotLength() - 1;
        Quorum memory quorum = _quorum(1, challenges.reportDigest(slot, SEED, "", ""), 0);
        vm.expectRevert(abi.encodeWithSelector(IChallengeManager.ChallengeManager_WrongSet.selector, 0, 1));
        challenges.report(slot, SEED, "", "", quorum);
        quorum.era = 0;
        vm.expectRevert();
        challenges.report(slot, SEED, "", "", quorum);
    }

    function test_report_RevertIf_NoQuorum() public {
        uint256 slot = _endSlot();
        bytes memory results = _result(1, Outcome.Down);
        Quorum memory quorum = _signed(slot, results, (1 << 1) | (1 << 2));
        vm.expectRevert(abi.encodeWithSelector(IOperatorSets.OperatorRegistry_NoQuorum.selector, 20, 40));
        challenges.report(slot, SEED, results, "", quorum);
    }

    /// A quorum signs slot, seed, results and votes.
    function test_report_RevertIf_OtherContent() public {
        uint256 slot = _endSlot();
        _endSlot();
        bytes memory results = _result(1, Outcome.Failed);
        Quorum memory quorum = _signed(slot, results, 0);
        bytes4 bad = IOperatorSets.OperatorRegistry_BadSignature.selector;
        vm.expectRevert(bad);
        challenges.report(slot + 1, SEED, results, "", quorum);
        vm.expectRevert(bad);
        challenges.report(slot, keccak256("other"), results, "", quorum);
        vm.expectRevert(bad);
        challenges.report(slot, SEED, _result(2, Outcome.Failed, 5), "", quorum);
        vm.expectRevert(bad);
        challenges.report(slot, SEED, results, _vote(1, 1, 1), quorum);
        challenges.report(slot, SEED, results, "", quorum);
    }

    // ---------------------------------------------------------------- wiring

    function test_wiring() public view {
        assertEq(abi.encode(challenges.wiring()), abi.encode(_challengeWiring()));
        assertEq(challenges.slotLength(), 1 hours);
        assertEq(challenges.currentSlot(), block.timestamp / 1 hours);
    }

    function test_constructor_RevertIf_BadWiring() public {
        IChallengeManager.Wiring memory w = _challengeWiring();
        w.slashBp = 10_001;
        _expectBadWiring(w, "slashBp");
        w = _challengeWiring();
        w.repeatBp = 10_001;
        _expectBadWiring(w, "repeatBp");
        w = _challengeWiring();
        w.clock = Built.make("EraClock", abi.encode(block.timestamp, 1 days + 1));
        _expectBadWiring(w, "clock");
        // Leases would be refunded for other periods than slots.
        w.clock = Built.make("EraClock", abi.encode(block.timestamp, 2 days));
        _expectBadWiring(w, "clock");
    }

    function _expectBadWiring(IChallengeManager.Wiring memory w, string memory what) private {
        bytes memory code = bytes.concat(vm.getCode("out/ChallengeManager.sol/ChallengeManager.json"), abi.encode(w));
        vm.expectRevert(abi.encodeWithSelector(IChallengeManager.ChallengeManager_BadWiring.selector, what));
        assembly ("memory-safe") {
            pop(create(0, add(code, 0x20), mload(code)))
        }
    }
}
