//! The daily budget for lost bids. Each bid costs gas, so a provider that has lost more bids than its budget allows
//! bids on a smaller share of the orders.

use std::collections::VecDeque;
use std::time::Duration;

use crate::TARGET_BIDS;

const DAY: Duration = Duration::from_secs(24 * 60 * 60);
/// However many bids it has lost, a provider still bids on one in so many orders. If it stopped altogether, a stranger
/// could silence every provider with orders that lead to no lease.
const MAX_SLOWDOWN: usize = 8;

/// The bids that a provider has lost within a day, beyond the usual ones for the orders that it has won.
#[derive(Debug, Default)]
pub struct LostBids {
    /// The chain's time of each loss, oldest first.
    times: VecDeque<Duration>,
}

impl LostBids {
    /// The budget of a provider whose owner has set none.
    pub const DEFAULT_BUDGET: u32 = 200;

    /// Counts a bid that was mined and got no lease. `budget` is the number of such bids that a day may have.
    pub fn record_loss(&mut self, now: Duration, budget: u32) {
        self.times.push_back(now);
        let surplus = self.times.len().saturating_sub(MAX_SLOWDOWN * at_least_one(budget));
        self.times.drain(..surplus);
    }

    /// Takes back the losses that a win usually costs, so that a busy provider needs no larger budget than an idle one.
    pub fn record_win(&mut self) {
        let usual = self.times.len().min(TARGET_BIDS as usize);
        self.times.drain(..usual);
    }

    /// The number of losses that count at present.
    #[must_use]
    pub fn count(&self, now: Duration) -> usize {
        let expired = self.times.partition_point(|time| *time + DAY <= now);
        self.times.len() - expired
    }

    /// The largest share of orders that the provider bids on: all within its budget, and half at twice its budget.
    #[must_use]
    pub fn max_chance(&self, now: Duration, budget: u32) -> f64 {
        let slowdown = self.count(now) as f64 / at_least_one(budget) as f64;
        1.0 / slowdown.clamp(1.0, MAX_SLOWDOWN as f64)
    }
}

fn at_least_one(budget: u32) -> usize {
    budget.max(1) as usize
}

#[cfg(test)]
mod tests {
    use super::*;

    const BUDGET: u32 = 10;

    fn after_losses(losses: u32) -> LostBids {
        let mut lost = LostBids::default();
        for _ in 0..losses {
            lost.record_loss(Duration::ZERO, BUDGET);
        }
        lost
    }

    #[test]
    fn beyond_its_budget_a_provider_bids_less_often_but_never_stops() {
        for (losses, chance) in [(0, 1.0), (10, 1.0), (20, 0.5), (80, 0.125), (10_000, 0.125)] {
            assert_eq!(after_losses(losses).max_chance(Duration::ZERO, BUDGET), chance, "{losses} losses");
        }
    }

    #[test]
    fn a_loss_counts_for_a_day() {
        let lost = after_losses(20);
        assert_eq!(lost.count(DAY - Duration::from_secs(1)), 20);
        assert_eq!(lost.count(DAY), 0);
    }

    #[test]
    fn a_provider_that_wins_one_bid_in_five_stays_within_any_budget() {
        let mut lost = LostBids::default();
        for bid in 1..=1_000 {
            if bid % 5 == 0 {
                lost.record_win()
            } else {
                lost.record_loss(Duration::ZERO, BUDGET)
            }
            assert_eq!(lost.max_chance(Duration::ZERO, BUDGET), 1.0);
        }
    }
}
