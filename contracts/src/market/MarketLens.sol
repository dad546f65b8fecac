// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {LibBit} from "solady/utils/LibBit.sol";

import {IEscrow} from "../interfaces/IEscrow.sol";
import {ILeaseBook} from "../interfaces/ILeaseBook.sol";
import {BidView, Found, IMarketLens, LeaseView, OrderView, ProviderView} from "../interfaces/IMarketLens.sol";
import {IOrderBook} from "../interfaces/IOrderBook.sol";
import {IProviderAccount, IProviderRegistry} from "../interfaces/IProviderRegistry.sol";
import {IStakingManager} from "../interfaces/IStakingManager.sol";
import {BidWord} from "../lib/BidWord.sol";
import {Lease0, Lease1} from "../lib/LeaseWord.sol";
import {Order0, Order1} from "../lib/OrderWord.sol";
import {ProfileWord} from "../lib/ProfileWord.sol";
import {Bid, LeaseState, Profile} from "../lib/Types.sol";
import {LensSearch} from "./LensSearch.sol";

/// @title  MarketLens: decodes the market's packed words, see IMarketLens
contract MarketLens is IMarketLens {
    using BidWord for Bid;
    using LensSearch for Found;
    using ProfileWord for Profile;

    IOrderBook private immutable ORDERS;
    ILeaseBook private immutable LEASES;
    IProviderRegistry private immutable REGISTRY;
    IStakingManager private immutable STAKING;
    IEscrow private immutable ESCROW;

    constructor(
        IOrderBook orders_,
        ILeaseBook leases_,
        IProviderRegistry registry,
        IStakingManager staking,
        IEscrow escrow
    ) {
        (ORDERS, LEASES, REGISTRY, STAKING, ESCROW) = (orders_, leases_, registry, staking, escrow);
    }

    /// @inheritdoc IMarketLens
    function orders(uint256 from, uint256 count) external view returns (OrderView[] memory page) {
        page = new OrderView[](_length(from, count, ORDERS.orderCount()));
        for (uint256 i; i < page.length; ++i) {
            OrderView memory v = page[i];
            v.order = from + i;
            (Order0 w0, Order1 w1,) = ORDERS.orderWords(v.order);
            (v.state, v.wallet, v.token) = (w0.state(), w0.wallet(), w0.token());
            (v.maxRate, v.duration, v.closeBlock) = (w1.maxRate(), w0.duration(), w0.closeBlock());
            (v.region, v.requirements, v.flags) = (w0.region(), w0.requirements(), w0.flags());
            (v.units, v.gpus) = (w0.units(), w0.gpus());
            (v.fee, v.payerFee, v.matchFee) = (w1.fee(), w1.payerFee(), w1.matchFee());
            v.bids = LibBit.popCount(w1.occupancy());
        }
    }

    /// @inheritdoc IMarketLens
    function bids(uint256 order) external view returns (BidView[] memory all) {
        Bid[] memory stored = ORDERS.bidsOf(order);
        all = new BidView[](stored.length);
        for (uint256 i; i < all.length; ++i) {
            (BidView memory v, Bid bid, Profile p) = (all[i], stored[i], stored[i].profile());
            (v.provider, v.fizz, v.rate) = (bid.provider(), bid.fizz(), bid.rate());
            (v.trustTier, v.rating, v.slashes) = (p.trustTier(), p.rating(), p.slashes());
            (v.stake, v.region) = (p.stake(), p.region());
        }
    }

    /// @inheritdoc IMarketLens
    function leases(uint256 from, uint256 count) external view returns (LeaseView[] memory page) {
        page = new LeaseView[](_length(from, count, ORDERS.orderCount()));
        for (uint256 i; i < page.length; ++i) {
            LeaseView memory v = page[i];
            v.lease = from + i;
            (Lease0 w0, Lease1 w1) = LEASES.leaseWords(v.lease);
            (v.state, v.reason) = (w1.state(), w1.reason());
            if (v.state == LeaseState.None) continue;
            (v.wallet, v.token) = (w0.wallet(), w0.token());
            (v.provider, v.fizz, v.rate) = (w0.provider(), w0.fizz(), w1.rate());
            (v.end, v.settledTo, v.stoppedAt) = (w1.end(), w1.settledTo(), w1.stoppedAt());
            if (v.state != LeaseState.Pending) v.start = v.end - w0.duration();
            (v.locked, v.version) = (LEASES.lockedOf(v.lease), w0.version());
        }
    }

    /// @inheritdoc IMarketLens
    function providers(uint256 from, uint256 count) external view returns (ProviderView[] memory page) {
        page = new ProviderView[](_length(from, count, REGISTRY.providerCount()));
        for (uint256 i; i < page.length; ++i) {
            ProviderView memory v = page[i];
            v.provider = from + i;
            (v.account, v.payout) = (REGISTRY.accountOf(v.provider), ESCROW.payoutOf(v.provider));
            v.owner = IProviderAccount(v.account).owner();
            v.record = REGISTRY.record(v.provider);
            Profile p = REGISTRY.profile(v.provider);
            (v.trustTier, v.rating, v.flags) = (p.trustTier(), p.rating(), p.flags());
            (v.freeUnits, v.totalUnits, v.freeGpus) = (p.freeUnits(), p.totalUnits(), p.freeGpus());
            (v.ownStake, v.countedStake) = STAKING.stakeOf(v.provider);
            (v.marks, v.owed) = (STAKING.marksOf(v.provider), STAKING.owedOf(v.provider));
        }
    }

    /// @inheritdoc IMarketLens
    function walletsOf(address owner, uint256 from) external view returns (Found memory found) {
        uint256 last = ESCROW.walletCount();
        found = LensSearch.start(from);
        while (found.continues(from, found.next <= last)) found.advance(ESCROW.ownerOf(found.next) == owner);
    }

    /// @inheritdoc IMarketLens
    function ordersOf(uint256[] calldata wallets, uint256 from) external view returns (Found memory found) {
        uint256 last = ORDERS.orderCount();
        found = LensSearch.start(from);
        while (found.continues(from, found.next <= last)) {
            (Order0 w0,,) = ORDERS.orderWords(found.next);
            found.advance(_contains(wallets, w0.wallet()));
        }
    }

    /// @inheritdoc IMarketLens
    function poolsOf(address staking, address staker, uint256 from, uint256 last)
        external
        view
        returns (Found memory found)
    {
        found = LensSearch.start(from);
        while (found.continues(from, found.next <= last)) {
            found.advance(IStakingManager(staking).checkpointOf(found.next, staker, 0).era != 0);
        }
    }

    /// @inheritdoc IMarketLens
    function requestsOf(address staking, address staker, uint256 from) external view returns (Found memory found) {
        found = LensSearch.start(from);
        while (true) {
            address holder = IStakingManager(staking).historyOf(found.next).staker;
            if (!found.continues(from, holder != address(0))) break;
            found.advance(holder == staker);
        }
    }

    /// @dev By bisection, so that the gas for an order hardly depends on the number of wallets.
    function _contains(uint256[] calldata ascending, uint256 id) private pure returns (bool) {
        (uint256 low, uint256 high) = (0, ascending.length);
        while (low < high) {
            uint256 middle = (low + high) / 2;
            if (ascending[middle] == id) return true;
            if (ascending[middle] < id) low = middle + 1;
            else high = middle;
        }
        return false;
    }

    /// @dev Ids start at 1.
    function _length(uint256 from, uint256 count, uint256 last) private pure returns (uint256) {
        if (from == 0 || from > last) return 0;
        uint256 left = last - from + 1;
        return count < left ? count : left;
    }
}
