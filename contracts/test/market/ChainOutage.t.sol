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
        uint256 lease = _pending();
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
