//! Runs auctions block by block, with the order book's slots and scores.

use std::collections::BTreeMap;
use std::time::Duration;

use alloy_primitives::B256;
use iono_bidding::{AuctionResult, Audience, BiddingWindow, Conditions, LostBids, OpenOrder, OrderKind};
use iono_matching::{Bid, BidOutcome, BidTable, select};
use iono_primitives::OrderId;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use crate::chain::Chain;
use crate::host::{Host, Machine, Rule, TERMS};
use crate::report::Report;

/// A tenant gives up after so many void orders.
const MAX_ATTEMPTS: u32 = 10;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Tenant {
    /// It places a void order again. `attempt` counts from 1.
    Honest { lease_time: Duration, attempt: u32 },
    /// He cancels each order in its last block, and places the next in the same one.
    Stranger,
}

struct Order {
    tenant: Tenant,
    window: BiddingWindow,
    table: BidTable,
    /// The hosts whose bids were mined.
    bidders: Vec<usize>,
    best_score: u64,
}

pub(crate) struct Market {
    chain: Chain,
    rng: StdRng,
    block: u64,
    /// A provider's id is its index plus one.
    hosts: Vec<Host>,
    orders: BTreeMap<OrderId, Order>,
    order_count: u64,
    /// The transactions that each future block has.
    pending_orders: BTreeMap<u64, Vec<Tenant>>,
    pending_bids: BTreeMap<u64, Vec<(OrderId, usize)>>,
    report: Report,
}

impl Market {
    /// `rule_of` gets the index of each host. The same seed gives the same prices under every rule.
    pub(crate) fn new(chain: Chain, hosts: u32, rule_of: impl Fn(u32) -> Rule, seed: u64) -> Self {
        let mut rng = StdRng::seed_from_u64(seed);
        let hosts = (0..hosts).map(|index| Host::new(index + 1, rule_of(index), &mut rng)).collect();
        Self {
            chain,
            rng,
            block: 0,
            hosts,
            orders: BTreeMap::new(),
            order_count: 0,
            pending_orders: BTreeMap::new(),
            pending_bids: BTreeMap::new(),
            report: Report::default(),
        }
    }

    /// Has a tenant place an order at this time after the start.
    pub(crate) fn schedule(&mut self, time: Duration, tenant: Tenant) {
        self.report.tenants += u32::from(tenant != Tenant::Stranger);
        self.pending_orders.entry(self.chain.blocks_in(time) + 1).or_default().push(tenant);
    }

    /// Runs until every honest tenant has a lease or has given up.
    pub(crate) fn run(mut self) -> Report {
        while self.report.unfinished_tenants() > 0 {
            self.block += 1;
            self.mine_bids();
            self.end_orders();
            self.mine_orders();
            self.let_hosts_look();
        }
        self.report
    }

    fn mine_orders(&mut self) {
        for tenant in self.pending_orders.remove(&self.block).unwrap_or_default() {
            self.order_count += 1;
            let window =
                BiddingWindow { created: self.block, close_block: self.block + self.chain.bid_blocks };
            let id = OrderId(self.order_count);
            let table = BidTable::new(id, TERMS);
            let order = Order { tenant, window, table, bidders: Vec::new(), best_score: 0 };
            self.orders.insert(id, order);
        }
    }

    fn mine_bids(&mut self) {
        for (id, host) in self.pending_bids.remove(&self.block).unwrap_or_default() {
            let Some(order) = self.orders.get_mut(&id).filter(|order| self.block <= order.window.close_block)
            else {
                self.release(host, id);
                continue;
            };
            // A bid that reverts has cost gas too, so it counts.
            order.bidders.push(host);
            order.best_score = order.best_score.max(self.hosts[host].score);
            match order.table.place(self.hosts[host].bid) {
                BidOutcome::New => {}
                BidOutcome::Replaced(provider) => self.release(provider.0 as usize - 1, id),
                BidOutcome::Outbid(_) => self.release(host, id),
            }
        }
    }

    fn let_hosts_look(&mut self) {
        let takes_bids = self.orders.iter().filter(|(_, order)| self.block < order.window.close_block);
        let mut open: Vec<OpenOrder> = takes_bids.map(|(id, order)| order.as_seen(*id)).collect();
        let conditions = Conditions {
            head: self.block,
            reaction_blocks: self.chain.reaction_blocks,
            providers: self.hosts.len() as u32,
        };
        let now = self.chain.time_of(self.block);
        let first_host = self.block % self.chain.poll_blocks;
        let looking = self.hosts.iter_mut().enumerate().skip(first_host as usize);
        let sent = self.pending_bids.entry(self.block + self.chain.latency_blocks).or_default();
        for (index, host) in looking.step_by(self.chain.poll_blocks as usize) {
            if matches!(host.machine, Machine::Leased { until_block } if until_block <= self.block) {
                host.machine = Machine::Free;
            }
            sent.extend(host.look(&mut open, conditions, now).map(|order| (order, index)));
        }
    }

    fn end_orders(&mut self) {
        let block = self.block;
        // A matchmaker reacts to the block of the seed, which follows the last one for bids.
        let blocks_to_resolve = 1 + self.chain.latency_blocks;
        let ends_now = |_: &OrderId, order: &mut Order| match order.tenant {
            Tenant::Honest { .. } => block == order.window.close_block + blocks_to_resolve,
            Tenant::Stranger => block == order.window.close_block,
        };
        let ended: Vec<(OrderId, Order)> = self.orders.extract_if(.., ends_now).collect();
        for (id, order) in ended {
            match order.tenant {
                Tenant::Honest { lease_time, attempt } => self.resolve(id, order, lease_time, attempt),
                Tenant::Stranger => self.cancel(id, &order),
            }
        }
    }

    fn resolve(&mut self, id: OrderId, mut order: Order, lease_time: Duration, attempt: u32) {
        self.add_bids_that_reserve_nothing(&mut order.table);
        let bids: Vec<Bid> = order.table.bids().copied().collect();
        let seed = B256::from(self.rng.random::<[u8; 32]>());
        self.report.orders += 1;
        self.report.bids += order.bidders.len();
        let Some((best, _)) = select(&TERMS, &bids, &seed) else {
            self.announce(id, AuctionResult::Void);
            return self.order_again(lease_time, attempt);
        };
        let winner = bids[best].provider() as usize - 1;
        self.lease(winner, id, lease_time);
        self.report.add_lease(attempt, bids[best].rate());
        self.release_losers(id, &order, Some(winner));
        let winning_score = self.hosts[winner].score;
        self.announce(id, AuctionResult::Matched { bids: order.bidders.len() as u32, winning_score });
    }

    /// Only the best few hundred can hold one of the 64 slots, so the others are left out.
    fn add_bids_that_reserve_nothing(&self, table: &mut BidTable) {
        let is_bidding = |host: &&Host| host.rule == Rule::Everywhere && host.machine == Machine::Free;
        let mut hosts: Vec<&Host> = self.hosts.iter().filter(is_bidding).collect();
        hosts.sort_by_key(|host| std::cmp::Reverse(host.score));
        for host in hosts {
            if table.occupancy() == u64::MAX {
                break;
            }
            table.place(host.bid);
        }
    }

    fn lease(&mut self, winner: usize, id: OrderId, lease_time: Duration) {
        let host = &mut self.hosts[winner];
        let has_room = match host.machine {
            Machine::Free => true,
            Machine::Reserved { order, .. } => order == id,
            Machine::Leased { .. } => false,
        };
        self.report.wins_without_room += u32::from(!has_room);
        host.machine = Machine::Leased { until_block: self.block + self.chain.blocks_in(lease_time) };
        host.lost_bids.record_win();
    }

    fn order_again(&mut self, lease_time: Duration, attempt: u32) {
        if attempt == MAX_ATTEMPTS {
            self.report.given_up += 1;
            return;
        }
        let tenant = Tenant::Honest { lease_time, attempt: attempt + 1 };
        self.pending_orders.entry(self.block + self.chain.latency_blocks).or_default().push(tenant);
    }

    fn cancel(&mut self, id: OrderId, order: &Order) {
        let bids: Vec<Bid> = order.table.bids().copied().collect();
        self.report.add_forfeit(&bids);
        for host in order.bidders.iter().map(|host| &self.hosts[*host]) {
            if let Machine::Reserved { order, since_block } = host.machine
                && order == id
            {
                self.report.add_held_machine(host.bid.rate(), self.chain.time_of(self.block - since_block));
            }
        }
        self.release_losers(id, order, None);
        for host in &mut self.hosts {
            host.bidder.forget(id);
        }
        self.pending_orders.entry(self.block).or_default().push(Tenant::Stranger);
    }

    fn release_losers(&mut self, id: OrderId, order: &Order, winner: Option<usize>) {
        let now = self.chain.time_of(self.block);
        for host in order.bidders.iter().copied().filter(|host| Some(*host) != winner) {
            self.hosts[host].lost_bids.record_loss(now, LostBids::DEFAULT_BUDGET);
            self.release(host, id);
        }
    }

    fn release(&mut self, host: usize, id: OrderId) {
        let machine = &mut self.hosts[host].machine;
        if matches!(*machine, Machine::Reserved { order, .. } if order == id) {
            *machine = Machine::Free;
        }
    }

    fn announce(&mut self, id: OrderId, result: AuctionResult) {
        for host in &mut self.hosts {
            host.bidder.learn(id, result);
        }
    }
}

impl Order {
    fn as_seen(&self, id: OrderId) -> OpenOrder {
        OpenOrder {
            id,
            kind: OrderKind::default(),
            window: self.window,
            audience: Audience::Everybody,
            bids: self.bidders.len() as u32,
            best_score: self.best_score,
            own_score: None,
            takes_last_room: true,
            max_chance: 1.0,
        }
    }
}
