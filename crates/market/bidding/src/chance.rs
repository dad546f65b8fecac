//! Every bid costs gas and only one wins, so not all providers should bid on every order. Each bids only with some
//! probability, its *chance*, which it learns from earlier auctions so that an order gets about [`TARGET_BIDS`] bids.
//!
//! The chance is learned for each [`OrderKind`]: a class of orders that about the same providers can serve. The blocks
//! in which an order takes bids are divided into a few [`Round`]s. If the order still lacks competition, the chance is
//! *widened*, which means raised, from round to round.

use std::collections::BTreeMap;

use crate::window::Round;
use crate::{OrderKind, TARGET_BIDS};

/// The bids that an order of an unknown kind should get in its first round. If none came, the last round would call on all
/// providers. With ten expected, that happens to one order in 22,000.
const BIDS_ON_UNKNOWN_KIND: f64 = 10.0;
/// How many times higher the chance is in the last round, for an order of a known kind that lacks competition.
const MAX_WIDENING: f64 = 8.0;
/// How many times as often a provider should bid if its offer would have beaten the winner's.
const BETTER_OFFER_BOOST: f64 = 4.0;
/// The minimum of the boost for an offer that would have beaten the winner's, however many bids there were.
const MIN_BETTER_OFFER_BOOST: f64 = 2.0;
/// The weight of one order against all earlier ones of its kind.
const LEARNING_RATE: f64 = 0.1;
/// Number of bids on one order that is no accident: the market has changed, and what was learned before is wrong.
const FLOOD_OF_BIDS: u32 = 10 * TARGET_BIDS;
/// Maximum number of kinds of orders that are remembered. Tenants choose the kinds, so the number needs a bound.
const MAX_KINDS: usize = 1_000;

/// The probabilities with which a provider bids on one order.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct Chance {
    /// The probability in the first round, and whenever the order has enough competition.
    pub(crate) usual: f64,
    /// The probability in the last round, if the order lacks competition.
    widest: f64,
}

impl Chance {
    /// The probability for an order that lacks competition. It grows by the same factor in each round.
    pub(crate) fn widened(self, round: Round) -> f64 {
        // Rivals' bids cannot be seen yet in the first round, so their absence says nothing. A window's only round is
        // also its last, and is widened at once.
        if round.index == 0 && round.count > 1 {
            return self.usual;
        }
        self.usual * (self.widest / self.usual).powf(round.progress())
    }
}

/// What one auction says about the chance for the next order of its kind.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Observation {
    /// The highest probability that this provider gave the order. Its rivals had the same reason to raise theirs.
    pub(crate) highest_chance: f64,
    /// The bids that the order got: at least one.
    pub(crate) bids: u32,
    pub(crate) would_have_won: bool,
}

impl Observation {
    /// The factor by which the chance should have been higher.
    fn correction(self) -> f64 {
        let shortfall = f64::from(TARGET_BIDS) / f64::from(self.bids);
        if !self.would_have_won {
            return shortfall;
        }
        // Providers that run release 0.4.0 bid on every order, which makes `shortfall` small. The minimum keeps their
        // many bids from lowering the chance of a provider whose offer is better than all of theirs.
        (shortfall * BETTER_OFFER_BOOST).max(MIN_BETTER_OFFER_BOOST)
    }
}

/// The chance that a provider has learned for each kind of order.
#[derive(Debug, Default)]
pub(crate) struct LearnedChances {
    by_kind: BTreeMap<OrderKind, f64>,
}

impl LearnedChances {
    /// The chance for a new order on a market with so many registered providers.
    pub(crate) fn of(&self, kind: OrderKind, providers: u32) -> Chance {
        let unlearned = (BIDS_ON_UNKNOWN_KIND / f64::from(providers.max(1))).min(1.0);
        let Some(learned) = self.by_kind.get(&kind) else {
            return Chance { usual: unlearned, widest: 1.0 };
        };
        // Rivals could push the learned chance towards zero by bidding on everything. So it has a minimum, at which
        // the widening of the last round still reaches the chance that an unknown kind starts with.
        let min_usual = unlearned / MAX_WIDENING;
        let usual = learned.max(min_usual);
        Chance { usual, widest: (usual * MAX_WIDENING).min(1.0) }
    }

    /// Moves the chance towards the one that would have given the observed order the right number of bids.
    ///
    /// It starts from the chance that this order had, not from the present one. Dozens of orders can be open at once, and
    /// would otherwise each correct the same error.
    pub(crate) fn learn(&mut self, kind: OrderKind, observation: Observation) {
        let estimate = observation.highest_chance * observation.correction();
        let chance = match self.by_kind.get(&kind) {
            Some(earlier) if observation.bids < FLOOD_OF_BIDS => {
                earlier * (estimate / earlier).powf(LEARNING_RATE)
            }
            _ => estimate,
        };
        self.by_kind.insert(kind, chance.min(1.0));
        if self.by_kind.len() > MAX_KINDS {
            self.by_kind.clear();
        }
    }

    /// Makes a kind unknown again, so that the last round of its next order calls on all providers.
    pub(crate) fn forget(&mut self, kind: OrderKind) {
        self.by_kind.remove(&kind);
    }
}
