// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {AccessManager} from "@openzeppelin/contracts/access/manager/AccessManager.sol";
import {IGovernor} from "@openzeppelin/contracts/governance/IGovernor.sol";
import {TimelockController} from "@openzeppelin/contracts/governance/TimelockController.sol";

import {NetworkGovernor} from "../../src/governance/NetworkGovernor.sol";
import {ObjectionPeriod} from "../../src/governance/ObjectionPeriod.sol";
import {Outcome} from "../../src/interfaces/IChallengeManager.sol";
import {IEscrow} from "../../src/interfaces/IEscrow.sol";
import {IGuardian} from "../../src/interfaces/IGuardian.sol";
import {TokenWord} from "../../src/lib/TokenWord.sol";
import {Built} from "../Built.sol";
import {EraBase} from "../rewards/EraBase.sol";

/// Alice has 3% of all SPON staked, Bob 1%; the quorum is 2%. Each proposal switches auto-approval off.
contract GovernanceTest is EraBase {
    uint256 private constant OBJECTIONS = 1 days;
    uint256 private constant GRACE = 14 days;

    NetworkGovernor private votes;
    IGuardian private guardian;
    address[] private targets;
    bytes[] private calls;
    bytes private pools = abi.encode(32, 1, 1);

    function setUp() public override {
        super.setUp();
        address[] memory governorAt = new address[](1);
        governorAt[0] = vm.computeCreateAddress(address(this), vm.getNonce(address(this)) + 1);
        address timelock = address(new TimelockController(2 days, governorAt, governorAt, address(0)));
        votes = NetworkGovernor(payable(makeGovernor(timelock, 5 days, 200)));
        guardian = IGuardian(Built.make("Guardian", abi.encode(manager, tokens, registry, keeper, arbiter)));
        _allow(timelock, address(registry), registry.setAutoApproval.selector);
        _allow(address(guardian), address(tokens), tokens.setEntryPaused.selector);
        _allow(address(guardian), address(registry), registry.setEntryPaused.selector);
        targets.push(address(registry));
        calls.push(abi.encodeCall(registry.setAutoApproval, (false)));
        _delegate(alice, 300_000e18);
        _delegate(bob, 100_000e18);
        _nextEra();
    }

    function makeGovernor(address timelock, uint256 period, uint256 quorum) public returns (address) {
        bytes memory settings = abi.encode(1 hours, period, quorum, 10_000e18, OBJECTIONS, GRACE);
        return Built.make("NetworkGovernor", bytes.concat(abi.encode(spon, staking, clock, timelock), settings));
    }

    function _propose() private returns (uint256 id) {
        vm.prank(bob);
        id = votes.proposeWithParams(targets, new uint256[](1), calls, "", pools);
        skip(1 hours + 1);
    }

    function _cast(uint256 id, address voter, uint8 support) private returns (uint256) {
        vm.prank(voter);
        return votes.castVoteWithReasonAndParams(id, support, "", pools);
    }

    function _assertState(uint256 id, IGovernor.ProposalState expected) private view {
        assertEq(uint256(votes.state(id)), uint256(expected));
    }

    function _queue() private {
        votes.queue(targets, new uint256[](1), calls, keccak256(""));
    }

    function _execute() private {
        votes.execute(targets, new uint256[](1), calls, keccak256(""));
    }

    function _cancel(address caller) private {
        vm.prank(caller);
        votes.cancel(targets, new uint256[](1), calls, keccak256(""));
    }

    function test_theBlockOfAProposalIsListed() public {
        assertEq(votes.eventBlocks(0, 0).length, 0);
        _propose();
        assertEq(abi.encodePacked(votes.eventBlocks(0, 0)), abi.encode(vm.getBlockNumber()));
    }

    function test_SP52_aMajorityDecidesAfterTheTimelock() public {
        uint256 id = _propose();
        assertEq(_cast(id, alice, 1), 300_000e18);
        _cast(id, bob, 0);
        skip(5 days);
        _queue();
        vm.expectPartialRevert(TimelockController.TimelockUnexpectedOperationState.selector);
        _execute();
        skip(2 days);
        _execute();
        assertFalse(registry.autoApproval());
    }

    function test_aProposalWithoutAQuorumIsDefeated() public {
        uint256 id = _propose();
        _cast(id, bob, 1);
        skip(5 days);
        _assertState(id, IGovernor.ProposalState.Defeated);
    }

    function test_aMajorityOfTheLastSecondCanBeAnswered() public {
        _delegate(stranger, 400_000e18);
        _nextEra();
        uint256 id = _propose();
        uint256 end = votes.proposalDeadline(id);
        vm.warp(end);
        vm.expectEmit(address(votes));
        emit ObjectionPeriod.ProposalExtended(id, uint64(end + OBJECTIONS));
        _cast(id, alice, 1);
        vm.warp(end + OBJECTIONS);
        for (uint8 support = 1; support <= 2; ++support) {
            vm.expectPartialRevert(ObjectionPeriod.NetworkGovernor_OnlyVotesAgainst.selector);
            _cast(id, bob, support);
        }
        _cast(id, stranger, 0);
        skip(1);
        _assertState(id, IGovernor.ProposalState.Defeated);
    }

    /// Votes of any weights and kinds, at any times.
    /// forge-config: default.fuzz.runs = 64
    function testFuzz_whatSucceedsWasPassingForTheObjectionPeriod(uint256 seed) public {
        for (uint160 voter = 1000; voter < 1008; ++voter) {
            _delegate(address(voter), (1 + uint256(keccak256(abi.encode(seed, voter))) % 200_000) * 1e18);
        }
        _nextEra();
        uint256 id = _propose();
        (uint256 end, uint256 lastNotPassing) = (votes.proposalDeadline(id), 0);
        skip(3 days);
        for (uint160 voter = 1000; voter < 1008; ++voter) {
            seed = uint256(keccak256(abi.encode(seed)));
            skip(seed % 16 hours);
            if (votes.state(id) != IGovernor.ProposalState.Active) break;
            (uint256 no, uint256 yes, uint256 abstain) = votes.proposalVotes(id);
            bool isPassing = yes > no && yes + abstain >= votes.quorum(votes.proposalSnapshot(id));
            if (!isPassing) lastNotPassing = vm.getBlockTimestamp();
            _cast(id, address(voter), vm.getBlockTimestamp() > end ? 0 : uint8((seed >> 128) % 3));
        }
        uint256 deadline = votes.proposalDeadline(id);
        assertLe(deadline, end + OBJECTIONS);
        vm.warp(deadline + 1);
        if (votes.state(id) == IGovernor.ProposalState.Succeeded) assertGe(deadline, lastNotPassing + OBJECTIONS);
    }

    function test_aLateVoteForWhatPassesAlreadyExtendsNothing() public {
        uint256 id = _propose();
        uint256 end = votes.proposalDeadline(id);
        _cast(id, alice, 1);
        vm.warp(end);
        _cast(id, bob, 1);
        assertEq(votes.proposalDeadline(id), end);
    }

    function test_proposalsExpire() public {
        uint256 id = _propose();
        _cast(id, alice, 1);
        vm.warp(votes.proposalDeadline(id) + GRACE);
        uint256 state = vm.snapshotState();
        skip(1);
        _assertState(id, IGovernor.ProposalState.Expired);
        vm.expectPartialRevert(IGovernor.GovernorUnexpectedProposalState.selector);
        _queue();

        vm.revertToState(state);
        _queue();
        vm.warp(votes.proposalEta(id) + GRACE);
        _assertState(id, IGovernor.ProposalState.Queued);
        skip(1);
        vm.expectPartialRevert(IGovernor.GovernorUnexpectedProposalState.selector);
        _execute();
    }

    function test_anAdministratorCancelsUntilTheExecution() public {
        uint256 id = _propose();
        _cast(id, alice, 1);
        skip(5 days);
        _queue();
        skip(2 days);
        address[2] memory others = [bob, keeper]; // the proposer and the guardian
        for (uint256 i; i < others.length; ++i) {
            vm.expectPartialRevert(IGovernor.GovernorUnableToCancel.selector);
            _cancel(others[i]);
        }
        _cancel(governor);
        vm.expectPartialRevert(IGovernor.GovernorUnexpectedProposalState.selector);
        _execute();
    }

    function test_theAdministratorOfAnotherMarketWithTheSameSponCannotCancel() public {
        address otherManager = address(new AccessManager(keeper));
        vm.prank(governor);
        manager.updateAuthority(address(spon), otherManager);
        _propose();
        vm.expectPartialRevert(IGovernor.GovernorUnableToCancel.selector);
        _cancel(keeper);
        _cancel(governor);
    }

    function test_theProposerCancelsBeforeTheVote() public {
        vm.prank(bob);
        uint256 id = votes.proposeWithParams(targets, new uint256[](1), calls, "", pools);
        _cancel(bob);
        _assertState(id, IGovernor.ProposalState.Canceled);
    }

    function test_aCopyNeitherBlocksNorCancelsAProposal() public {
        string memory own = string.concat("#proposer=", vm.toLowercase(vm.toString(alice)));
        _proposeAs(bob, "");
        vm.expectPartialRevert(IGovernor.GovernorRestrictedProposer.selector);
        _proposeAs(bob, own);
        uint256 id = _proposeAs(alice, "");
        _cancel(bob);
        vm.expectPartialRevert(IGovernor.GovernorUnableToCancel.selector);
        vm.prank(bob);
        votes.cancel(targets, new uint256[](1), calls, keccak256(bytes(own)));
        skip(1 hours + 1);
        _cast(id, alice, 1);
        skip(5 days);
        assertEq(votes.queue(targets, new uint256[](1), calls, keccak256(bytes(own))), id);
    }

    function test_nobodyMakesTheSameProposalTwice() public {
        address[2] memory proposers = [bob, alice];
        for (uint256 i; i < proposers.length; ++i) {
            _proposeAs(proposers[i], "");
            vm.expectPartialRevert(IGovernor.GovernorUnexpectedProposalState.selector);
            _proposeAs(proposers[i], "");
        }
    }

    function _proposeAs(address proposer, string memory description) private returns (uint256) {
        vm.prank(proposer);
        return votes.proposeWithParams(targets, new uint256[](1), calls, description, pools);
    }

    function test_proposersNeedStake() public {
        vm.expectPartialRevert(IGovernor.GovernorInsufficientProposerVotes.selector);
        votes.proposeWithParams(targets, new uint256[](1), calls, "", pools);
        vm.expectPartialRevert(IGovernor.GovernorInsufficientProposerVotes.selector);
        votes.propose(targets, new uint256[](1), calls, "");
        string memory reserved = string.concat("#proposer=", vm.toString(alice));
        vm.expectPartialRevert(IGovernor.GovernorRestrictedProposer.selector);
        votes.proposeWithParams(targets, new uint256[](1), calls, reserved, pools);
    }

    function test_stakeVotesOnceAndOnlyIfItWasAndIsThere() public {
        uint256 id = _propose();
        _delegate(stranger, 1_000_000e18);
        _nextEra();
        vm.expectPartialRevert(NetworkGovernor.NetworkGovernor_NoVotes.selector);
        _cast(id, stranger, 1);
        vm.startPrank(alice);
        vm.expectPartialRevert(NetworkGovernor.NetworkGovernor_NoVotes.selector);
        votes.castVote(id, 1);
        vm.expectPartialRevert(NetworkGovernor.NetworkGovernor_UnsortedPools.selector);
        votes.castVoteWithReasonAndParams(id, 1, "", abi.encode(32, 2, 1, 1));
        staking.unstake(1, 250_000e18);
        vm.stopPrank();
        assertEq(_cast(id, alice, 1), 50_000e18);
        vm.expectPartialRevert(IGovernor.GovernorAlreadyCastVote.selector);
        _cast(id, alice, 1);
    }

    function test_aRewardAfterTheSnapshotAddsNoVotes() public {
        uint256 id = _propose();
        vm.startPrank(governor);
        spon.approve(address(staking), 400_000e18);
        staking.addReward(1, 200_000e18);
        skip(1 days);
        staking.addReward(1, 200_000e18);
        vm.stopPrank();
        skip(1 days);
        assertEq(_cast(id, bob, 0), 100_000e18);
    }

    function test_aLyingQuorumCannotSlashTheVotesAway() public {
        uint256 id = _propose();
        for (uint256 i; i < 6; ++i) {
            _fail(3);
            _report(1, Outcome.Verified);
        }
        assertEq(_cast(id, alice, 1), 243_000e18);
    }

    function test_theEndOfAPauseUndoesNoVote() public {
        uint256 id = _propose();
        _cast(id, alice, 1);
        skip(5 days);
        _queue();
        skip(2 days);
        vm.prank(keeper);
        guardian.pause();
        _execute();
        vm.prank(governor);
        tokens.disableToken(DOLLAR);
        vm.prank(keeper);
        guardian.resume();
        assertFalse(registry.autoApproval() || TokenWord.isEnabled(tokens.tokenWord(DOLLAR)));
        assertEq(TokenWord.flags(tokens.tokenWord(0)), TokenWord.ENABLED | TokenWord.SPON);
    }

    function test_settingsHaveBounds() public {
        uint24[2][4] memory table = [[uint24(0), 1], [6 days + 1, 1], [1 days, 0], [1 days, 10_001]];
        for (uint256 i; i < table.length; ++i) {
            vm.expectRevert(NetworkGovernor.NetworkGovernor_BadSettings.selector);
            this.makeGovernor(bob, table[i][0], table[i][1]);
        }
    }

    function test_theGuardianPausesEntryAndNeverExit() public {
        _runEra(_perfect());
        uint256 lease = _active();
        skip(1 hours);
        vm.prank(keeper);
        guardian.pause();
        assertEq(_providerWith(2, _record(_hotKey(2)), 0), 0);
        vm.startPrank(tenant);
        vm.expectPartialRevert(bytes4(keccak256("OrderBook_TokenDisabled(uint256)")));
        orders.createOrder(_terms(), _spec());
        vm.expectPartialRevert(IEscrow.Escrow_TokenDisabled.selector);
        escrow.deposit(wallet, DOLLAR, 1);

        leases.close(lease);
        escrow.withdraw(wallet, DOLLAR, _free(), tenant);
        vm.startPrank(alice);
        uint256 request = staking.unstake(1, 300_000e18);
        skip(7 days);
        leases.settle(lease);
        escrow.cashOut(1, DOLLAR);
        assertEq(staking.withdraw(request), 300_000e18);
        assertGt(rewards.claim(1, alice), 0);
        assertEq(_free() + _net(1), 0);

        vm.startPrank(governor);
        tokens.enableToken(address(spon), 1e8);
        guardian.resume();
        assertTrue(registry.autoApproval() && TokenWord.isEnabled(tokens.tokenWord(DOLLAR)));
    }

    function test_theGuardianEnablesOnlyWhatItDisabled() public {
        vm.startPrank(governor);
        tokens.disableToken(0);
        registry.setAutoApproval(false);
        guardian.setGuardian(bob);
        vm.startPrank(keeper);
        vm.expectPartialRevert(IGuardian.Guardian_NotAllowed.selector);
        guardian.pause();
        vm.startPrank(bob);
        guardian.pause();
        vm.expectPartialRevert(IGuardian.Guardian_WrongState.selector);
        guardian.pause();
        guardian.resume();
        assertFalse(registry.autoApproval() || TokenWord.isEnabled(tokens.tokenWord(0)));
    }
}
