// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {FunctionCall, IFunctionBook as Book} from "../../src/interfaces/IFunctionBook.sol";
import {FunctionBase} from "./FunctionBase.sol";

/// @title  Backing: a version delivers only while more than two thirds of its nodes have their lease and stake
contract FunctionBackingTest is FunctionBase {
    function test_aVersionDeliversWithoutARenewalUntilItsLeasesRunOut() public {
        for (uint256 i; i < 3; ++i) {
            skip(59 days);
            _assertDelivers();
        }
        skip(5 days);
        _assertDeliversNothing();
    }

    function test_nodesWithoutLeasesDeliverOnlyOpenCalls() public {
        FunctionCall memory call = _request(user);
        _closeLease(0);
        _closeLease(1);
        skip(TIMEOUT);
        uint256 atTheDeadline = vm.snapshotState();
        _fulfil(call);

        vm.revertToState(atTheDeadline);
        skip(1);
        call = _request(user);
        _expect(Book.FunctionBook_NotBacked.selector);
        _fulfil(call);
    }

    function test_aReportVerifiesForADayAfterTheLeases() public {
        FunctionCall memory call = _call(_signedCalls(), "nonce");
        _closeLease(0);
        _closeLease(1);
        skip(1 days);
        book.verify(call, _ok(), _signReport(call, _ok(), QUORUM));
        skip(1);
        _expect(Book.FunctionBook_NotBacked.selector);
        book.verify(call, _ok(), _signReport(call, _ok(), QUORUM));
    }

    function test_theBudgetOfTriggersIsSafeThreeDaysAfterTheLeases() public {
        FunctionCall memory tick = _call(_triggers(), "tick");
        _closeLease(0);
        _closeLease(1);
        skip(3 days);
        _settle(tick, 0, 1000, 0);
        skip(1);
        _expect(Book.FunctionBook_NotBacked.selector);
        _settle(tick, 0, FUNDS, 0);
    }

    function test_nodesWithoutStakeDeliverForADayAtMost() public {
        _assertDelivers();
        _unstake(1);
        _unstake(2);
        FunctionCall memory call = _call(_signedCalls(), "nonce");
        _expect(Book.FunctionBook_NotBacked.selector);
        book.verify(call, _ok(), _signReport(call, _ok(), QUORUM));

        skip(1 days - 1);
        _fulfil(_request(user));
        skip(1);
        _assertDeliversNothing();
    }

    function test_oneSignerWithoutStakeCannotSpoilAReport() public {
        _unstake(1);
        assertFalse(book.isBacked(version, 0));
        assertTrue(book.isBacked(version, 1));
        _assertDelivers();
    }

    function test_exactlyTwoThirdsAreTooFew() public {
        _start(3);
        _unstake(1);
        _assertDeliversNothing();
    }

    function test_aVersionDeliversAgainWhenTheStakeIsBack() public {
        _unstake(1);
        _unstake(2);
        _assertDeliversNothing();
        vm.prank(governor);
        spon.transfer(_owner(1), 1000e18);
        vm.startPrank(_owner(1));
        spon.approve(address(staking), 1000e18);
        staking.stake(1, 1000e18);
        vm.stopPrank();
        _assertDelivers();
    }

    function test_aPausedLeaseStillBacksItsNode() public {
        vm.prank(_node(0));
        leases.pause(nodeLeases[0], vm.getBlockTimestamp());
        skip(1 days);
        assertTrue(book.isBacked(version, 0));
    }

    function test_aReplacedKeyHasNoStakeBehindIt() public {
        bytes32 withMinStake = version;
        terms.minStake = 0;
        _start(4);
        vm.prank(_owner(1));
        registry.setRecord(1, _record(stranger));
        assertFalse(book.isBacked(withMinStake, 0));
        assertTrue(book.isBacked(version, 0));

        _providerWith(5, _record(_node(0)), 1000e18);
        assertFalse(book.isBacked(withMinStake, 0), "the stake of another provider with that key");
    }

    function test_aNodeThatHasNotJoinedIsNotBacked() public {
        terms.minStake = 0;
        assertFalse(book.isBacked(_publish(nodeLeases), 0));
    }

    function test_nodesWithoutLeaseAndStakeCollectWhatTheyEarned() public {
        FunctionCall memory overHttp = _call(_signedCalls(), "nonce");
        FunctionCall memory tick = _call(_triggers(), "tick");
        for (uint256 node; node < 4; ++node) {
            _closeLease(node);
            _unstake(node + 1);
        }
        skip(2 days);
        _assertDeliversNothing();

        _settle(overHttp, 0, 1000, 1e6);
        _settle(tick, 0, 1000, 0);
        assertEq(_earned(0), 2000);
        book.claim(version, 0);
        assertEq(_net(1) + _fee(1), 2000);
    }

    function _closeLease(uint256 node) private {
        vm.prank(author);
        leases.close(nodeLeases[node]);
    }

    function _unstake(uint256 provider) private {
        vm.startPrank(_owner(provider));
        staking.unstake(provider, staking.sharesOf(provider, _owner(provider)));
        vm.stopPrank();
    }

    function _assertDelivers() private {
        FunctionCall memory call = _request(user);
        assertEq(book.verify(call, _ok(), _signReport(call, _ok(), QUORUM)), id);
        _fulfil(call);
    }

    /// @dev The payer of the request gets all of its reserve back.
    function _assertDeliversNothing() private {
        uint256 balance = _balance(_requests(user));
        FunctionCall memory call = _request(user);
        FunctionCall memory tick = _call(_triggers(), "tick");
        _expect(Book.FunctionBook_NotBacked.selector);
        book.verify(call, _ok(), _signReport(call, _ok(), QUORUM));
        _expect(Book.FunctionBook_NotBacked.selector);
        _fulfil(call);
        _expect(Book.FunctionBook_NotBacked.selector);
        _fulfil(tick);

        skip(TIMEOUT + 1);
        book.expire(call);
        assertEq(_balance(_requests(user)), balance);
    }
}
