//! Chooses on which of the orders that it could serve the provider bids. A bid costs gas and reserves a machine, so
//! providers draw lots instead of all bidding on the same order.
//!
//! The rule is in [`iono_bidding`], and this module connects it with the market state. An order is first assessed:
//! could the provider serve it with its present room, and at which rate? The rule then chooses among those orders, by
//! chances that it learns from earlier auctions. Lost bids have a daily budget, beyond which the provider bids less
//! often.
//!
//! There is no I/O, and nothing is stored: after a restart, the chances are learned again and the budget for lost bids
//! is whole.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::time::Duration;

use iono_bidding::{
    AuctionResult, Audience, Bidder, BiddingWindow, Conditions, LostBids, OpenOrder, OrderKind,
};
use iono_bindings::{OrderWords, ProfileWord};
use iono_host::capacity::FreeCapacity;
use iono_host::market::reader::Head;
use iono_host::market::state::MarketState;
use iono_host::market::tracked_order::{BidStage, Outcome, TrackedOrder};
use iono_host::order::Order;
use iono_host::reason::Reason;
use iono_lease_api::NoBidReason;
use iono_matching::{Bid, ScoringTerms, Weights};
use iono_primitives::{OrderId, ProviderId, Rate, Region};

use super::throttle::BudgetUse;

/// What the provider could do about an order with its present room.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Assessment {
    Declined,
    Offer {
        /// The rate to bid; `None` if a script or a light node has to name it.
        rate: Option<Rate>,
        /// Whether a bid would leave no room for another order like this one.
        takes_last_room: bool,
    },
}

/// What assessments depend on. They are made again only when this changes, not with each block.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Room {
    pub(super) free: FreeCapacity,
    pub(super) profile: ProfileWord,
    /// A count of the offers that light nodes have sent. It serves to notice that an offer has changed.
    pub(super) light_node_offers: u64,
}

/// The provider's view and settings during one pass.
pub(super) struct Situation {
    pub(super) head: Head,
    pub(super) profile: ProfileWord,
    /// The blocks that this provider needs to react; see [`Conditions::reaction_blocks`].
    pub(super) reaction_blocks: u64,
    pub(super) max_lost_bids: u32,
}

/// The orders that the provider could serve, divided.
pub(super) struct Choice {
    /// The orders to bid on, in this sequence.
    pub(super) chosen: Vec<OrderId>,
    /// The orders that get no bid, each with the reason.
    pub(super) passed_over: Vec<(OrderId, Reason)>,
}

pub(super) struct Selection {
    bidder: Bidder,
    lost_bids: LostBids,
    /// The lost bids on orders with an allow list, which have a budget of their own. With such orders a rival can make
    /// a provider lose at will, and that must not keep the provider from bidding on all other orders.
    lost_bids_when_named: LostBids,
    room: Option<Room>,
    assessments: HashMap<OrderId, Assessment>,
    /// The orders from their choice until their refusal or their end.
    chosen: HashSet<OrderId>,
    /// The weights of match policies, which never change.
    weights: HashMap<u16, Weights>,
    unknown_policies: BTreeSet<u16>,
}

impl Selection {
    pub(super) fn new(seed: u64) -> Self {
        Self {
            bidder: Bidder::new(seed),
            lost_bids: LostBids::default(),
            lost_bids_when_named: LostBids::default(),
            room: None,
            assessments: HashMap::new(),
            chosen: HashSet::new(),
            weights: HashMap::new(),
            unknown_policies: BTreeSet::new(),
        }
    }

    /// The match policies whose weights were needed but not known since the last call.
    pub(super) fn take_unknown_policies(&mut self) -> Vec<u16> {
        std::mem::take(&mut self.unknown_policies).into_iter().collect()
    }

    pub(super) fn set_weights(&mut self, policy: u16, weights: Weights) {
        self.weights.insert(policy, weights);
    }

    /// Whether the order was chosen, perhaps before a restart.
    pub(super) fn is_chosen(&self, tracked: &TrackedOrder) -> bool {
        tracked.bid != BidStage::None || self.chosen.contains(&tracked.order.id)
    }

    /// The lost bids that count against the budget for orders without an allow list.
    pub(super) fn lost_bids(&self, situation: &Situation) -> usize {
        self.lost_bids.count(situation.chain_time())
    }

    pub(super) fn budget_uses(&self, situation: &Situation) -> [BudgetUse; 2] {
        let now = situation.chain_time();
        let use_of = |orders, lost: &LostBids| BudgetUse {
            orders,
            lost_bids: lost.count(now),
            max_chance: lost.max_chance(now, situation.max_lost_bids),
        };
        [
            use_of("the orders that are open to all", &self.lost_bids),
            use_of("the orders with an allow list", &self.lost_bids_when_named),
        ]
    }

    /// Drops all assessments if the room has changed.
    pub(super) fn note_room(&mut self, room: Room) {
        if self.room.as_ref() != Some(&room) {
            self.assessments.clear();
            self.room = Some(room);
        }
    }

    /// Whether an order has a valid assessment. Every assessed order has a decision. An order without one is new, even
    /// if an assessment is kept under its number: after a re-org, that may be the assessment of another order.
    pub(super) fn is_assessed(&self, tracked: &TrackedOrder) -> bool {
        tracked.decision.is_some() && self.assessments.contains_key(&tracked.order.id)
    }

    pub(super) fn add_assessment(&mut self, order: OrderId, assessment: Assessment) {
        self.assessments.insert(order, assessment);
        if assessment == Assessment::Declined {
            self.bidder.forget(order);
        }
    }

    /// Notes that a chosen order was declined after all.
    pub(super) fn note_refusal(&mut self, order: OrderId) {
        self.chosen.remove(&order);
        self.add_assessment(order, Assessment::Declined);
    }

    /// Chooses among assessed orders.
    pub(super) fn choose(
        &mut self,
        market: &MarketState,
        orders: &[OrderId],
        situation: &Situation,
    ) -> Choice {
        let tracked = orders.iter().filter_map(|order| market.orders().get(order));
        let open: Vec<OpenOrder> =
            tracked.filter_map(|tracked| self.open_order(market, tracked, situation)).collect();
        let conditions = Conditions {
            head: situation.head.number,
            reaction_blocks: situation.reaction_blocks,
            providers: market.newest_provider().0,
        };
        let chosen = self.bidder.choose(&open, &conditions);
        self.chosen.extend(&chosen);
        let others = open.iter().filter(|order| !self.chosen.contains(&order.id));
        Choice { chosen, passed_over: others.map(|order| (order.id, reason_for_passing(order))).collect() }
    }

    /// Learns from the orders that have ended, and counts the provider's bids on them.
    pub(super) fn learn_from_results(&mut self, market: &MarketState, situation: &Situation) {
        let has_ended = |order: &OrderId| market.orders().get(order).is_none_or(is_ended_on_chain);
        let ended: Vec<OrderId> = self.bidder.watched().filter(has_ended).collect();
        for order in ended {
            match market.orders().get(&order).and_then(|tracked| self.result_of(market, tracked)) {
                Some(result) => self.bidder.learn(order, result),
                None => self.bidder.forget(order),
            }
        }
        let ended: Vec<OrderId> = self.chosen.extract_if(has_ended).collect();
        for tracked in ended.iter().filter_map(|order| market.orders().get(order)) {
            self.count_bid(market, tracked, situation);
        }
        self.assessments.retain(|order, _| !has_ended(order));
    }

    fn count_bid(&mut self, market: &MarketState, tracked: &TrackedOrder, situation: &Situation) {
        let own_id = ProviderId(situation.profile.id);
        let lost_bids = self.lost_bids_on(&tracked.order);
        if matches!(tracked.outcome, Outcome::Matched { provider, .. } if provider == own_id) {
            lost_bids.record_win();
        } else if tracked.bid == BidStage::Placed || market.bids(tracked.order.id).of(own_id).is_some() {
            lost_bids.record_loss(situation.chain_time(), situation.max_lost_bids);
        }
    }

    fn lost_bids_on(&mut self, order: &Order) -> &mut LostBids {
        match order.audience() {
            Audience::Everybody => &mut self.lost_bids,
            Audience::AllowList | Audience::Direct => &mut self.lost_bids_when_named,
        }
    }

    /// The result of an auction; `None` for an order that says nothing about the other providers, such as a cancelled
    /// one.
    fn result_of(&self, market: &MarketState, tracked: &TrackedOrder) -> Option<AuctionResult> {
        let words = &tracked.order.words;
        let bids = market.bids(tracked.order.id);
        match tracked.outcome {
            Outcome::Matched { provider, .. } => {
                let winning_score = self.terms(words)?.static_score(bids.of(provider)?);
                Some(AuctionResult::Matched { bids: bids.count(), winning_score })
            }
            // An order that ended while it still took bids was cancelled, so its lack of bids shows nothing.
            Outcome::Ended { block } if block > words.close_block && bids.count() == 0 => {
                Some(AuctionResult::Void)
            }
            _ => None,
        }
    }

    /// An order as the choice sees it; `None` for an order that was declined.
    fn open_order(
        &mut self,
        market: &MarketState,
        tracked: &TrackedOrder,
        situation: &Situation,
    ) -> Option<OpenOrder> {
        let order = &tracked.order;
        let Assessment::Offer { rate, takes_last_room } = *self.assessments.get(&order.id)? else {
            return None;
        };
        let terms = self.terms(&order.words);
        if terms.is_none() {
            self.unknown_policies.insert(order.words.policy);
        }
        let max_chance = self.lost_bids_on(order).max_chance(situation.chain_time(), situation.max_lost_bids);
        let bids = market.bids(order.id);
        let [profile] = situation.profile.packed();
        Some(OpenOrder {
            id: order.id,
            kind: OrderKind::of(&order.words, &order.spec.resources),
            window: BiddingWindow { created: tracked.created, close_block: order.words.close_block },
            audience: order.audience(),
            bids: bids.count(),
            best_score: terms.map_or(0, |terms| bids.best_score(&terms)),
            own_score: terms
                .zip(rate)
                .map(|(terms, rate)| terms.static_score(&Bid::pack(profile, 0, rate.0))),
            takes_last_room,
            max_chance,
        })
    }

    fn terms(&self, order: &OrderWords) -> Option<ScoringTerms> {
        let weights = *self.weights.get(&order.policy)?;
        Some(ScoringTerms { weights, max_rate: Rate(order.max_rate), region: Region(order.region) })
    }
}

impl Situation {
    fn chain_time(&self) -> Duration {
        Duration::from_secs(self.head.timestamp)
    }
}

fn is_ended_on_chain(tracked: &TrackedOrder) -> bool {
    matches!(tracked.outcome, Outcome::Matched { .. } | Outcome::Ended { .. })
}

fn reason_for_passing(order: &OpenOrder) -> Reason {
    let message = if order.max_chance < 1.0 {
        "it has lost more bids within a day than bidding.max_lost_bids, and bids less often"
    } else {
        "it leaves this order to other providers, so that bids spread over all orders"
    };
    Reason::new(NoBidReason::TURN, message)
}
