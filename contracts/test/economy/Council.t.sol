// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {AccessManager} from "@openzeppelin/contracts/access/manager/AccessManager.sol";
import {IAccessManaged} from "@openzeppelin/contracts/access/manager/IAccessManaged.sol";
import {TimelockController} from "@openzeppelin/contracts/governance/TimelockController.sol";
import {Test} from "forge-std/Test.sol";

import {IAmendments} from "../../src/interfaces/IAmendments.sol";
import {FeeTerms, ICallFees} from "../../src/interfaces/ICallFees.sol";
import {CouncilMotionState as State, ICouncil as C} from "../../src/interfaces/ICouncil.sol";
import {IMintLimit} from "../../src/interfaces/IMintLimit.sol";
import {SPON} from "../../src/token/SPON.sol";
import {Built} from "../Built.sol";

/// @title  Council: elections, motions and amendments, with a supply of 100 million SPON
contract CouncilTest is Test {
    /// The votes that a seat needs.
    uint96 private constant SEAT = 400_000e18;

    AccessManager private manager;
    SPON private spon;
    TimelockController private timelock;
    C private council;
    address private fees;
    address[] private targets = new address[](1);
    bytes[] private calls = new bytes[](1);

    function setUp() public {
        manager = new AccessManager(address(this));
        spon = SPON(Built.make("SPON", abi.encode(manager)));
        timelock = new TimelockController(1 days, new address[](0), new address[](0), address(this));
        targets[0] = fees = Built.make("CallFees", abi.encode(manager));
        council = C(Built.make("Council", abi.encode(manager, spon, 200, timelock, 7 days, targets)));
        manager.grantRole(0, address(timelock), 0);
        timelock.grantRole(timelock.PROPOSER_ROLE(), address(council));
        timelock.grantRole(timelock.EXECUTOR_ROLE(), address(council));
        spon.mint(address(this), 100_000_000e18);
        spon.setMintLimit(1000e18);
        spon.approve(address(council), type(uint256).max);
        skip(1);
    }

    /// The candidate with the number n gets n parts of the votes.
    function test_SB10_fortyTwoCandidatesFillNineSeatsEachYear() public {
        council.openElection();
        for (uint160 n = 1; n <= 21 + 10; ++n) {
            council.setNominator(address(n), 1);
            vm.prank(address(n));
            council.nominate(address(n));
        }
        council.setNominator(address(this), 6);
        _expect(C.Council_TooManyNames.selector);
        council.setNominator(address(99), 1);
        for (uint160 n = 32; n <= 37; ++n) {
            council.nominate(address(n));
        }
        council.vote(address(50), 10_000e18 - 1);
        assertEq(council.electionOf(1).preElected.length, 0);
        council.vote(address(50), 1);
        for (uint160 n = 38; n <= 42; ++n) {
            council.vote(address(n), 10_001e18);
        }
        skip(14 days);
        _expect(C.Council_BadCandidate.selector);
        council.vote(address(50), 1);
        for (uint160 n = 1; n <= 42; ++n) {
            council.vote(address(n), uint96(n) * 20_000e18);
        }
        assertEq(spon.balanceOf(address(council)), 903 * 20_000e18, "those of the pre-election vote again");
        _expect(C.Council_TooEarly.selector);
        council.withdraw(1);
        _expect(C.Council_TooEarly.selector);
        council.finish();
        skip(14 days);
        council.finish();
        skip(7 days - 1);
        _expect(C.Council_TooEarly.selector);
        council.withdraw(1);
        skip(1);
        council.withdraw(1);
        council.withdraw(1);
        assertEq(spon.balanceOf(address(council)), 0);
        address[] memory members = council.members();
        assertTrue(members.length == 9 && members[0] == address(42) && members[8] == address(34));
        skip(365 days - 35 days - 1);
        _expect(C.Council_TooEarly.selector);
        council.openElection();
        skip(1);
        assertEq(council.openElection(), 2);
    }

    function test_aTieGoesToTheEarlierNominee() public {
        _elect(SEAT);
        assertEq(council.members()[8], address(9));
    }

    function test_withoutTheQuorumNobodyIsSeated() public {
        _elect(200_000e18 - 1);
        assertEq(council.members().length, 0);
        assertEq(council.openElection(), 2);
    }

    /// Four nominees bring the quorum, and five other candidates have one wei too little.
    function test_aSeatNeedsAFifthOfTheQuorum() public {
        council.openElection();
        assertEq(council.seatMinimum(1), SEAT);
        council.setNominator(address(this), 4);
        for (uint160 n = 1; n <= 9; ++n) {
            if (n <= 4) council.nominate(address(n));
            else council.vote(address(n), 10_000e18);
        }
        skip(14 days);
        for (uint160 n = 1; n <= 9; ++n) {
            council.vote(address(n), n <= 4 ? 2 * SEAT : SEAT - 1);
        }
        uint256 state = vm.snapshotState();
        skip(14 days);
        council.finish();
        assertEq(council.members().length, 0, "four could pass nothing");
        assertEq(council.openElection(), 2);

        vm.revertToState(state);
        council.vote(address(7), 1);
        skip(14 days);
        council.finish();
        assertEq(council.members().length, 5);
        assertEq(council.members()[4], address(7));
    }

    function test_aNomineeThatIsAlsoPreElectedCountsOnce() public {
        council.openElection();
        council.setNominator(address(this), 4);
        for (uint160 n = 1; n <= 4; ++n) {
            council.nominate(address(n));
            council.vote(address(n), 10_000e18);
        }
        skip(14 days);
        for (uint160 n = 1; n <= 4; ++n) {
            council.vote(address(n), 2 * SEAT);
        }
        skip(14 days);
        council.finish();
        assertEq(council.members().length, 0);
    }

    function test_governanceDissolvesTheCouncilWithItsMotions() public {
        _elect(SEAT);
        uint256 motion = _pass(5);
        _expect(IAccessManaged.AccessManagedUnauthorized.selector);
        vm.prank(address(1));
        council.dissolve();
        council.dissolve();
        _assertState(motion, State.Expired);
        _expect(C.Council_NotMember.selector);
        vm.prank(address(1));
        council.propose("title", targets, calls);
        _elect(SEAT);
        assertEq(council.members().length, 9);
        council.withdraw(1);
        assertEq(spon.balanceOf(address(council)), 10 * SEAT, "only the second election's votes are left");
    }

    function test_eachStepHasItsPhase() public {
        _expect(C.Council_WrongPhase.selector);
        council.vote(address(1), 1);
        _expect(C.Council_WrongPhase.selector);
        council.finish();
        council.openElection();
        _expect(C.Council_WrongPhase.selector);
        council.openElection();
        _expect(C.Council_NotNominator.selector);
        council.nominate(address(1));
        council.setNominator(address(this), 2);
        council.nominate(address(1));
        _expect(C.Council_BadCandidate.selector);
        council.nominate(address(1));
        skip(14 days);
        _expect(C.Council_WrongPhase.selector);
        council.nominate(address(2));
    }

    function test_SB10_fivePassAMotionAndSevenAnUpgrade() public {
        _elect(SEAT);
        FeeTerms memory terms;
        terms.reserve = fees;
        calls[0] = abi.encodeCall(ICallFees.setTerms, (terms));
        uint256 motion = _pass(5);
        skip(7 days - 1);
        _expect(C.Council_WrongState.selector);
        council.execute(motion);
        skip(1);
        council.execute(motion);
        assertEq(ICallFees(fees).termsAt(block.number + 1).reserve, fees);
        _assertState(motion, State.Executed);

        (targets[0], calls[0]) = (address(spon), abi.encodeCall(SPON.mint, (fees, 1001e18)));
        motion = _pass(7);
        skip(7 days);
        _expect(IMintLimit.SPON_MintLimit.selector);
        council.execute(motion);
        skip(14 days);
        _assertState(motion, State.Expired);
    }

    function test_governanceCancelsAndOnlyMembersApprove() public {
        _elect(SEAT);
        _expect(C.Council_NotMember.selector);
        council.propose("title", targets, calls);
        _expect(C.Council_BadCalls.selector);
        council.propose("title", targets, new bytes[](0));
        uint256 motion = _pass(5);
        council.cancel(motion);
        _assertState(motion, State.Cancelled);
        _expect(C.Council_WrongState.selector);
        council.cancel(motion);
        vm.startPrank(address(1));
        motion = council.propose("title", targets, calls);
        _expect(C.Council_AlreadyApproved.selector);
        council.approve(motion);
        skip(14 days);
        _assertState(motion, State.Expired);
    }

    function test_aNewCouncilEndsTheMotionsOfTheOld() public {
        _elect(SEAT);
        skip(365 days);
        _vote(SEAT);
        uint256 motion = _pass(5);
        council.finish();
        _assertState(motion, State.Expired);
    }

    function test_SS13_anAmendmentTakesFourVotesNinetyDaysApart() public {
        IAmendments amendments = IAmendments(Built.make("Amendments", abi.encode(this, 90 days)));
        manager.grantRole(0, address(amendments), 0);
        (targets[0], calls[0]) = (address(spon), abi.encodeCall(SPON.mint, (fees, 5)));
        _expect(IAmendments.Amendments_NotTimelock.selector);
        vm.prank(fees);
        amendments.approve(1, targets, calls);
        _expect(IAmendments.Amendments_BadCalls.selector);
        amendments.approve(1, targets, new bytes[](2));
        amendments.approve(1, targets, calls);
        skip(180 days + 1);
        _expect(IAmendments.Amendments_WrongStep.selector);
        amendments.approve(2, targets, calls);
        amendments.approve(1, targets, calls);
        for (uint8 step = 2; step <= 4; ++step) {
            skip(90 days - 1);
            _expect(IAmendments.Amendments_TooEarly.selector);
            amendments.approve(step, targets, calls);
            skip(1);
            amendments.approve(step, targets, calls);
            assertEq(spon.balanceOf(fees), step == 4 ? 5 : 0);
        }
        (uint8 next,) = amendments.nextOf(targets, calls);
        assertEq(next, 1);
    }

    function _elect(uint96 each) private {
        _vote(each);
        council.finish();
    }

    /// @dev Ten nominees get the same votes.
    function _vote(uint96 each) private {
        council.openElection();
        for (uint160 n = 1; n <= 10; ++n) {
            council.setNominator(address(n), 1);
            vm.prank(address(n));
            council.nominate(address(n));
        }
        skip(14 days);
        for (uint160 n = 10; n >= 1; --n) {
            council.vote(address(n), each);
        }
        skip(14 days);
    }

    function _pass(uint160 members) private returns (uint256 motion) {
        vm.prank(address(1));
        motion = council.propose("title", targets, calls);
        for (uint160 n = 2; n <= members; ++n) {
            _assertState(motion, State.Open);
            vm.prank(address(n));
            council.approve(motion);
        }
        _assertState(motion, State.Waiting);
    }

    function _assertState(uint256 motion, State state) private view {
        assertEq(uint8(council.motionOf(motion).state), uint8(state));
    }

    function _expect(bytes4 selector) private {
        vm.expectPartialRevert(selector);
    }
}
