// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Lease1, LeaseWord} from "../../src/lib/LeaseWord.sol";
import {ProfileWord} from "../../src/lib/ProfileWord.sol";
import {CloseReason, ProfileFlags} from "../../src/lib/Types.sol";
import {Built} from "../Built.sol";
import {MarketBase} from "./MarketBase.sol";

abstract contract OutageBase is MarketBase {
    /// @dev Ends a lease that was not confirmed. Its tenant has its money back at once, whoever is at fault.
    function _expire(uint256 lease) internal {
        uint256 all = _free() + leases.lockedOf(lease);
        vm.prank(stranger);
        leases.expire(lease);
        assertEq(_free(), all, "the tenant's money");
    }

    function _assertPunished(bool expected) internal view {
        assertEq(staking.slashableOf(1), expected ? 995e18 : 1000e18, "stake");
        assertEq(ProfileWord.flags(registry.profile(1)) & ProfileFlags.BARRED != 0, expected, "bar");
    }
}

/// @title  LeaseBook: a confirmation that is missed while the chain makes no blocks
contract ChainOutageTest is OutageBase {
    function test_anOutageOfTheChainCostsNoStake() public {
        uint256[3] memory pending = [_pending(), _pending(), _pending()];
        skip(2 minutes);
        _mine(1);
        _expire(pending[0]);
        vm.prank(tenant);
        leases.close(pending[1]);
        vm.prank(_hotKey(1));
        leases.closeByProvider(pending[2], CloseReason.ProviderClosed);
        _assertPunished(false);
        for (uint256 i; i < pending.length; ++i) {
            assertTrue(_reason(pending[i]) == CloseReason.Expired, "Slark nodes count NotConfirmed as a failure");
            assertEq(leases.lockedOf(pending[i]), 0);
        }
    }

    function test_theGraceLastsAsLongAsTheOutage() public {
        uint256 lease = _pending();
        skip(1 days);
        _mine(1 days - 1);
        uint256 snapshot = vm.snapshotState();
        _expire(lease);
        _assertPunished(false);
        vm.revertToState(snapshot);
        _mine(1);
        _expire(lease);
        _assertPunished(true);
    }

    function test_aSilentProviderPaysThoughSomeBlocksAreMissing() public {
        skip(1 days); // An outage before the match is no excuse.
        uint256 lease = _pending();
        skip(CONFIRM_WINDOW / 2);
        _mine(CONFIRM_WINDOW / 2 + 1);
        _expire(lease);
        _assertPunished(true);
    }

    function test_aProviderThatCanStillConfirmHasNoExcuse() public {
        uint256 lease = _pending();
        skip(CONFIRM_WINDOW);
        vm.prank(_hotKey(1));
        leases.closeByProvider(lease, CloseReason.ProviderClosed);
        assertEq(staking.slashableOf(1), 995e18);
    }

    function test_theWordsOfAPendingLeaseDoNotShowItsBlock() public {
        Lease1 shown = _w1(_pending()).withUnused(0);
        Lease1 expected = LeaseWord.packPending(RATE, vm.getBlockTimestamp() + CONFIRM_WINDOW);
        assertEq(Lease1.unwrap(shown), Lease1.unwrap(expected));
    }
}

/// @title  LeaseBook: an upgrade of the chain changes its block time
contract BlockTimeChangeTest is OutageBase {
    uint256 private constant SLOW = 2000;
    uint256 private constant FAST = 200;

    function setUp() public override {
        blockMilliseconds = SLOW;
        super.setUp();
        _run(1 hours, SLOW);
        _match();
    }

    function test_aMatchMeasuresTheBlockTimeOnceAnHour() public {
        _run(50 minutes, FAST);
        _match();
        assertApproxEqRel(leases.blockMilliseconds(), SLOW, 0.02e18);
        _run(10 minutes, FAST);
        _match();
        assertApproxEqRel(leases.blockMilliseconds(), FAST, 0.02e18);
    }

    function test_anOutageIsSeenAfterBlocksHaveBecomeFast() public {
        _run(1 hours, FAST);
        uint256 lease = _pending();
        skip(2 minutes);
        _run(30, FAST);
        _expire(lease);
        _assertPunished(false);
    }

    function test_silenceIsPunishedAfterBlocksHaveBecomeFast() public {
        _run(1 hours, FAST);
        _missConfirmation(FAST);
        _assertPunished(true);
    }

    function test_silenceIsPunishedAgainFourHoursAfterBlocksHaveBecomeSlow() public {
        _run(1 hours, FAST);
        _match();
        for (uint256 hour = 1; hour <= 4; ++hour) {
            _assertPunished(false);
            _run(1 hours, SLOW);
            _missConfirmation(SLOW);
        }
        _assertPunished(true);
    }

    function test_aSilenceThatSpansTheChangeIsPunished() public {
        uint256 lease = _pending();
        _run(CONFIRM_WINDOW / 2, SLOW);
        _run(1 hours, FAST);
        _match();
        _expire(lease);
        _assertPunished(true);
    }

    function test_aChainThatHaltsForItsUpgradeCostsNoStake() public {
        uint256 lease = _pending();
        skip(2 minutes);
        _run(2, FAST);
        _expire(lease);
        _assertPunished(false);
    }

    function test_anOutageDoesNotHideTheNextOne() public {
        skip(1 days);
        uint256 lease = _pending();
        assertApproxEqRel(leases.blockMilliseconds(), SLOW * 3 / 2, 0.02e18);
        skip(2 minutes);
        _run(30, SLOW);
        _expire(lease);
        _assertPunished(false);

        _run(1 hours, SLOW);
        _match();
        assertApproxEqRel(leases.blockMilliseconds(), SLOW, 0.05e18);
    }

    function test_aRunningLeaseCostsTheSameWhetherOrNotBlocksChange() public {
        uint256 snapshot = vm.snapshotState();
        uint256 withoutChange = _costOfLease(SLOW);
        vm.revertToState(snapshot);
        assertEq(_costOfLease(FAST), withoutChange);
        assertGt(withoutChange, 0);
        _assertPunished(false);
    }

    /// @dev The lease runs for ten minutes on slow blocks, and for as long on blocks of `laterMilliseconds`.
    function _costOfLease(uint256 laterMilliseconds) private returns (uint256) {
        uint256 lease = _pending();
        uint256 before = _free() + leases.lockedOf(lease);
        vm.prank(_hotKey(1));
        leases.confirm(lease);
        _run(10 minutes, SLOW);
        _run(10 minutes, laterMilliseconds);
        vm.prank(tenant);
        leases.close(lease);
        _run(HOLDBACK, laterMilliseconds);
        leases.settle(lease);
        assertEq(leases.paidSeconds(lease), 20 minutes);
        assertEq(leases.lockedOf(lease), 0);
        return before - _free();
    }

    function _missConfirmation(uint256 milliseconds) private {
        uint256 lease = _pending();
        _run(CONFIRM_WINDOW + 2, milliseconds);
        _expire(lease);
    }

    /// @dev A lease that its tenant closes at once.
    function _match() private {
        uint256 lease = _pending();
        vm.prank(tenant);
        leases.close(lease);
    }

    function _run(uint256 secs, uint256 milliseconds) private {
        vm.roll(vm.getBlockNumber() + secs * 1000 / milliseconds);
        skip(secs);
    }
}

/// @title  LeaseBook: a chain whose blocks say nothing about outages, with a feed of its sequencer
contract SequencerOutageTest is OutageBase {
    int256 private constant UP = 0;
    int256 private constant DOWN = 1;

    function setUp() public override {
        blockMilliseconds = 0;
        sequencerFeed = makeAddr("sequencer feed");
        _report(UP);
        super.setUp();
    }

    function test_anOutageWhoseBlocksWereMadeAfterwardsCostsNoStake() public {
        uint256 before = _pending();
        _report(DOWN);
        // A transaction from the parent chain can match an order during the outage.
        uint256 during = _pending();
        _mine(1 days);
        _expire(during);
        _report(UP);
        _mine(1 days);
        _expire(before);
        _assertPunished(false);
    }

    function test_missingBlocksAreNoExcuseWithoutABlockTime() public {
        _mine(1 days);
        uint256 lease = _pending();
        assertEq(leases.blockMilliseconds(), 0, "it is not measured either");
        skip(1 days);
        _expire(lease);
        _assertPunished(true);
    }

    function test_anAbandonedFeedExcusesForAWeek() public {
        _report(DOWN);
        uint256 lease = _pending();
        _mine(7 days);
        _expire(lease);
        _assertPunished(true);
    }

    function test_aBrokenFeedDoesNotHoldTheRefund() public {
        uint256 lease = _pending();
        _mine(CONFIRM_WINDOW + 1);
        vm.clearMockedCalls();
        vm.etch(sequencerFeed, hex"fe"); // An invalid instruction uses all gas.
        _expire(lease);
        _assertPunished(true);
    }

    function test_aPriceFeedIsRefused() public {
        this.deployAnother();
        _report(2000e8);
        vm.expectRevert();
        this.deployAnother();
    }

    function deployAnother() external {
        Built.make("LeaseBook", abi.encode(leases.wiring(), FAULT_DELAY, 1 hours, 0, sequencerFeed));
    }

    function _report(int256 status) private {
        bytes memory round = abi.encode(1, status, vm.getBlockTimestamp(), vm.getBlockTimestamp(), 1);
        vm.mockCall(sequencerFeed, abi.encodeWithSignature("latestRoundData()"), round);
    }
}
