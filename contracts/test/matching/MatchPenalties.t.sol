// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IMatchTaskManager, Match, Result, Share} from "../../src/interfaces/IMatchTaskManager.sol";
import {BidWord} from "../../src/lib/BidWord.sol";
import {Bid, CloseReason} from "../../src/lib/Types.sol";
import {TaskBase} from "./TaskBase.sol";

/// @title  MatchPenaltiesTest: tenants are paid first, and operators gain nothing by reporting themselves
contract MatchPenaltiesTest is TaskBase {
    using BidWord for Bid;

    uint256 private order;
    Bid private right;
    Bid private wrong;
    bytes32 private seed;
    bytes32 private digest;
    bytes32 private response;
    address private delegator = makeAddr("delegator");

    function setUp() public override {
        super.setUp();
        order = _orders(1)[0];
        (right, wrong, seed) = (_bestBid(order), _losingBid(order), _seed(order));
    }

    // ---------------------------------------------------------------- the tenant comes first

    /// Otherwise an operator could report itself before the challenge and get the tenant's part as a reward.
    function test_proveLie_RevertIf_TheLieIsALeaseThatNobodyChallenged() public {
        Share memory share = _shareOf(1, _matchWrongly());
        bytes memory first = abi.encodeWithSelector(IMatchTaskManager.MatchTasks_ChallengeFirst.selector, order);
        vm.expectRevert(first);
        tasks.proveLie(share, _wrongMatch());
        vm.prank(_hotKey(2));
        leases.confirm(order);
        vm.expectRevert(first);
        tasks.proveLie(share, _wrongMatch());

        tasks.challenge(order, wrong, seed, response);
        vm.prank(reporter);
        tasks.proveLie(share, _wrongMatch());
        // The tenant is owed more than half of what one signer loses, so it gets that half completely.
        assertGt(_loss(DURATION), STAKE / 4);
        assertEq(spon.balanceOf(tenant), STAKE / 4);
        assertEq(spon.balanceOf(reporter), 0);
    }

    /// If the lease was corrected or resolved differently, no challenge is needed.
    function test_proveLie_OnceTheLeaseIsRight() public {
        Share memory share = _shareOf(1, _matchWrongly());
        tasks.challenge(order, wrong, seed, response);
        vm.prank(reporter);
        tasks.proveLie(share, _wrongMatch());
        assertEq(spon.balanceOf(reporter), STAKE / 4);
    }

    /// A bid without a provider can never become a lease.
    function test_proveLie_ABidWithoutProvider() public {
        Match[] memory matches = _wrongMatches();
        matches[0].bid = Bid.wrap(1 << 200);
        Share memory share = _shareOf(3, matches);
        tasks.proveLie(share, matches[0]);
        assertEq(_staked(3), STAKE / 2);
    }

    // ---------------------------------------------------------------- the signers

    /// An operator that was punished before does not protect the others.
    function test_punishSigners_SkipsPunishedSigners() public {
        Share memory share = _shareOf(2, _matchWrongly());
        tasks.challenge(order, wrong, seed, response);
        tasks.proveLie(share, _wrongMatch());
        _punish(_list(1, 2, 3, 3));
        assertEq(_staked(1), STAKE / 2);
        assertEq(_staked(2), STAKE / 2);
        assertEq(_staked(3), STAKE / 2);
        assertEq(_staked(4), STAKE);
    }

    function test_punishSigners_RevertIf_NobodyIsLeft() public {
        _matchWrongly();
        tasks.challenge(order, wrong, seed, response);
        _punish(_list(1, 2, 3, 4));
        uint256 era = _eraOf(order);
        vm.expectRevert(abi.encodeWithSelector(IMatchTaskManager.MatchTasks_NoCase.selector, order));
        tasks.punishSigners(order, digest, era, "", _list(4, 3, 2, 1));
    }

    /// A contradiction that uses the id of an order does not protect the operator from the penalty for that order.
    function test_punishSigners_AfterAContradiction() public {
        _matchWrongly();
        vm.prank(_hotKey(2));
        leases.confirm(order);
        tasks.challenge(order, wrong, seed, response);
        Result memory r = _result(order);
        r.orderHash = bytes32(order);
        (Share memory a, Share memory b) = (_shareOfLeaf(1, r, 11), _shareOfLeaf(1, r, 12));
        tasks.proveEquivocation(a, b, r, [uint256(11), 12], new bytes32[](0), new bytes32[](0));
        _punish(_list(1, 1, 1, 1));
        assertEq(_staked(1), STAKE / 4);
        assertEq(spon.balanceOf(tenant), STAKE / 8);
    }

    // ---------------------------------------------------------------- what it lost

    /// The provider that did not confirm in time is at fault, not the one with the best bid.
    function test_challenge_OfALeaseThatIsOverdue() public {
        _matchWrongly();
        _mine(CONFIRM_WINDOW + 1);
        _expectOwed(0);
        assertEq(_w0(order).provider(), wrong.provider());
        leases.expire(order);
        assertEq(uint8(_reason(order)), uint8(CloseReason.NotConfirmed));
    }

    /// The lease was never confirmed, so the tenant paid nothing.
    function test_challenge_OfALeaseThatNeverRan() public {
        _matchWrongly();
        vm.prank(tenant);
        leases.close(order);
        _expectOwed(0);
    }

    function test_challenge_OfALeaseThatHasEnded() public {
        _matchWrongly();
        vm.prank(_hotKey(2));
        leases.confirm(order);
        skip(3 hours);
        vm.prank(tenant);
        leases.close(order);
        _expectOwed(_loss(3 hours));
    }

    /// The extension does not count, since the tenant knew the price.
    function test_challenge_OfALeaseThatWasExtended() public {
        _matchWrongly();
        vm.prank(_hotKey(2));
        leases.confirm(order);
        vm.prank(tenant);
        leases.extend(order, 1 hours);
        _expectOwed(_loss(DURATION));
    }

    // ---------------------------------------------------------------- delegators

    /// An owner with a tenth of the stake reports its own contradiction. It loses half of its own stake and gets half
    /// of that back. The delegators' part is burnt.
    function test_reporter_IsNotPaidFromDelegations() public {
        _delegate(1, 9 * STAKE);
        uint256 supply = spon.totalSupply();
        (Share memory a, Share memory b, Result memory result) = _contradiction(1);
        vm.prank(reporter);
        tasks.proveEquivocation(a, b, result, [uint256(11), 12], new bytes32[](0), new bytes32[](0));
        assertEq(_staked(1), 5 * STAKE);
        assertEq(spon.balanceOf(reporter), STAKE / 4);
        assertEq(spon.totalSupply(), supply - 5 * STAKE + STAKE / 4);
    }

    /// An operator cannot recover its stake by reporting several contradictions before its tenants are paid.
    function test_reporter_IsPaidForTheFirstFaultAlone() public {
        _matchWrongly();
        vm.prank(_hotKey(2));
        leases.confirm(order);
        Result memory r = _result(order);
        for (uint256 i; i < 3; ++i) {
            r.orderHash = bytes32(i);
            (Share memory a, Share memory b) = (_shareOfLeaf(1, r, 11), _shareOfLeaf(1, r, 12));
            vm.prank(reporter);
            tasks.proveEquivocation(a, b, r, [uint256(11), 12], new bytes32[](0), new bytes32[](0));
            assertEq(spon.balanceOf(reporter), STAKE / 4);
            assertEq(_staked(1), STAKE >> i + 1);
        }
        tasks.challenge(order, wrong, seed, response);
        _punish(_list(1, 1, 1, 1));
        assertEq(spon.balanceOf(reporter), STAKE / 4);
        assertEq(spon.balanceOf(tenant), STAKE / 32);
    }

    /// Thawing stake may belong to delegators, so the reporter gets nothing of it.
    function test_reporter_OfAnOwnerThatLeft() public {
        _delegate(1, 9 * STAKE);
        address owner = _operatorOwner(1);
        uint256 shares = operatorStaking.sharesOf(1, owner);
        vm.prank(owner);
        operatorStaking.unstake(1, shares);
        (Share memory a, Share memory b, Result memory result) = _contradiction(1);
        vm.prank(reporter);
        tasks.proveEquivocation(a, b, result, [uint256(11), 12], new bytes32[](0), new bytes32[](0));
        assertEq(_staked(1), 5 * STAKE);
        assertLt(spon.balanceOf(reporter), 0.001e18);
    }

    /// The tenant's loss is paid in full, also out of delegations.
    function test_tenant_IsPaidOutOfDelegationsToo() public {
        address owner = _operatorOwner(1);
        uint256 shares = operatorStaking.sharesOf(1, owner);
        _delegate(1, STAKE);
        vm.prank(owner);
        operatorStaking.unstake(1, shares);
        _matchWrongly();
        vm.prank(_hotKey(2));
        leases.confirm(order);
        tasks.challenge(order, wrong, seed, response);
        _punish(_list(1, 1, 1, 1));
        assertEq(spon.balanceOf(tenant), _loss(DURATION));
        assertLt(spon.balanceOf(reporter), 0.001e18);
    }

    // ---------------------------------------------------------------- helpers

    function _wrongMatches() private view returns (Match[] memory matches) {
        matches = new Match[](1);
        (matches[0].order, matches[0].bid) = (order, wrong);
    }

    function _wrongMatch() private view returns (Match memory) {
        return _wrongMatches()[0];
    }

    function _matchWrongly() private returns (Match[] memory matches) {
        matches = _wrongMatches();
        (digest, response) = _response(matches, 0);
        assertEq(_respond(matches, 0), 1);
    }

    function _punish(uint256[] memory signers) private {
        uint256 era = _eraOf(order);
        vm.prank(reporter);
        tasks.punishSigners(order, digest, era, "", signers);
    }

    function _list(uint256 a, uint256 b, uint256 c, uint256 d) private pure returns (uint256[] memory list) {
        list = new uint256[](4);
        (list[0], list[1], list[2], list[3]) = (a, b, c, d);
    }

    /// @dev From dollars with 6 decimals to SPON at one dollar, rounded to cents.
    function _loss(uint256 secs) private view returns (uint256) {
        return _lock(wrong.rate() - right.rate(), secs) / 1e4 * 1e16;
    }

    function _expectOwed(uint256 owed) private {
        vm.expectEmit(address(tasks));
        emit IMatchTaskManager.MatchProvenWrong(order, wrong, right, false, owed);
        tasks.challenge(order, wrong, seed, response);
    }

    function _delegate(uint256 operator, uint256 tokens) private {
        vm.prank(governor);
        spon.transfer(delegator, tokens);
        vm.startPrank(delegator);
        spon.approve(address(operatorStaking), tokens);
        operatorStaking.delegate(operator, tokens, 0);
        vm.stopPrank();
    }

    /// @dev Two signatures of one operator for different bids.
    function _contradiction(uint256 operator) private view returns (Share memory a, Share memory b, Result memory r) {
        r = _result(order);
        (a, b) = (_shareOfLeaf(operator, r, 11), _shareOfLeaf(operator, r, 12));
    }
}
