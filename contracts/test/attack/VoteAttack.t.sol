// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {ISubnetGovernor} from "../../src/interfaces/ISubnetGovernor.sol";
import {FizzBase} from "../fizz/FizzBase.sol";

/// @title  VoteAttack: stake that is delegated only for a vote, votes twice, or leaves right after it (SP-38)
contract VoteAttack is FizzBase {
    uint256 private constant LARGE_STAKE = 1_000_000e18;

    address private attacker = makeAddr("whale");
    address private accomplice = makeAddr("twin");

    function setUp() public override {
        super.setUp();
        _delegate(alice, GATEWAY, 600e18);
        _nextEra();
    }

    /// In the proposal's own block, in its era, and later.
    function test_laterDelegationsCannotVote() public {
        uint256 proposal = _proposeTerms(alice);
        _delegate(attacker, GATEWAY, LARGE_STAKE);
        _expectNoVote(attacker, proposal);
        _nextEra();
        _expectNoVote(attacker, proposal);
        assertEq(votes.powerOf(proposal, attacker), 0);
        _passProposal(GATEWAY, proposal);
    }

    function test_newDelegationsCannotPropose() public {
        _delegate(attacker, GATEWAY, LARGE_STAKE);
        vm.expectRevert();
        vm.prank(attacker);
        votes.proposeTerms(GATEWAY, _subnetTerms(0, 0));
    }

    /// Delegated just before the era ends and unstaked right after: the votes count, but the stake can be slashed until
    /// the decision was executed.
    function test_stakeThatVotedStaysSlashable() public {
        vm.warp(clock.startOf(clock.current() + 1) - 1);
        _delegate(attacker, GATEWAY, LARGE_STAKE);
        skip(1);
        uint256 proposal = _proposeTerms(attacker);
        _vote(attacker, proposal, true);
        uint256 request = _unstakeAll(attacker, GATEWAY);
        skip(VOTING + 1);
        votes.execute(proposal);
        vm.expectRevert();
        vm.prank(attacker);
        staking.withdraw(request);
        _slash(GATEWAY, LARGE_STAKE);
        (,,, uint256 left,) = staking.requestOf(request);
        assertLt(left, LARGE_STAKE / 100);
    }

    /// One vote per share: shares that have voted cannot vote again, also not through another account.
    function test_movedStakeCannotVoteTwice() public {
        uint256 proposal = _proposeTerms(alice);
        _vote(alice, proposal, true);
        uint256 request = _unstakeAll(alice, GATEWAY);
        skip(VOTING - 1);
        // Even if unbonding took no time.
        vm.prank(governor);
        spon.transfer(accomplice, 600e18);
        _delegate(accomplice, GATEWAY, 600e18);
        _expectNoVote(accomplice, proposal);
        skip(7 days);
        vm.startPrank(alice);
        staking.withdraw(request);
        spon.transfer(accomplice, 600e18 - 1);
        vm.stopPrank();
        assertEq(votes.powerOf(proposal, accomplice), 0);
        assertLe(votes.proposalOf(proposal).yes, votes.proposalOf(proposal).total);
    }

    /// Redelegated shares cannot vote at their source any more, and at their target only after they have arrived.
    function test_redelegatedStakeCannotVoteWhileItThaws() public {
        uint256 shares = staking.sharesOf(GATEWAY, alice);
        vm.prank(alice);
        staking.redelegate(GATEWAY, OTHER, shares, 0);
        _nextEra();
        _expectNoVote(alice, _proposeTerms(_owner(GATEWAY)));
        vm.prank(_owner(OTHER));
        uint256 there = votes.proposeTerms(OTHER, _subnetTerms(0, 0));
        _expectNoVote(alice, there);
    }

    /// After a total loss the old shares cannot vote.
    function test_lostStakeCannotVote() public {
        _slash(GATEWAY, type(uint96).max);
        _delegate(attacker, GATEWAY, 10e18);
        _nextEra();
        uint256 proposal = _proposeTerms(attacker);
        _expectNoVote(alice, proposal);
        _expectNoVote(_owner(GATEWAY), proposal);
        _vote(attacker, proposal, true);
        skip(VOTING + 1);
        votes.execute(proposal);
    }

    /// Each proposer can have one open proposal, for which it needs a hundredth of the pool.
    function test_oneOpenProposalPerProposer() public {
        vm.startPrank(alice);
        votes.proposeTerms(GATEWAY, _subnetTerms(0, 0));
        for (uint256 i; i < 5; ++i) {
            vm.expectRevert(
                abi.encodeWithSelector(ISubnetGovernor.SubnetGovernor_OneAtATime.selector, block.timestamp + VOTING)
            );
            votes.proposeExpulsion(GATEWAY, stranger);
        }
        vm.stopPrank();
    }

    /// Proposals have numbers, and nobody can cancel one.
    function test_aCopyDoesNotBlockASubnetsProposal() public {
        uint256 copy = _proposeTerms(_owner(GATEWAY));
        uint256 proposal = _proposeTerms(alice);
        assertNotEq(proposal, copy);
        _passProposal(GATEWAY, proposal);
    }

    /// A decision affects only its own subnet and can be executed only once.
    function test_executedTwiceOrElsewhere() public {
        uint256 proposal = _proposeTerms(alice);
        _passProposal(GATEWAY, proposal);
        bytes32 before = keccak256(abi.encode(fizzes.termsOf(OTHER)));
        _nextEra();
        assertEq(keccak256(abi.encode(fizzes.termsOf(OTHER))), before);
        vm.expectRevert(abi.encodeWithSelector(ISubnetGovernor.SubnetGovernor_Executed.selector, proposal));
        votes.execute(proposal);
    }

    function _proposeTerms(address by) private returns (uint256) {
        vm.prank(by);
        return votes.proposeTerms(GATEWAY, _subnetTerms(1, 1));
    }

    function _expectNoVote(address voter, uint256 proposal) private {
        vm.expectRevert(abi.encodeWithSelector(ISubnetGovernor.SubnetGovernor_TooFewShares.selector, 0, 1));
        _vote(voter, proposal, true);
    }
}
