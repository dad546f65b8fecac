//! The figures of one run.

use std::time::Duration;

use iono_matching::Bid;
use iono_words::{BidWord, OrderWords};

use crate::host::MEDIAN_RATE;

const DEFAULT_MATCH_FEE_MICRODOLLARS: u128 = 50_000;

#[derive(Debug, Default)]
pub(crate) struct Report {
    /// Honest tenants, who each want one lease.
    pub(crate) tenants: u32,
    pub(crate) given_up: u32,
    /// Their orders, with the void ones, and the bids on those.
    pub(crate) orders: usize,
    pub(crate) bids: usize,
    /// Wins that a host could not have confirmed, and would have been penalised for.
    pub(crate) wins_without_room: u32,
    /// For each lease, how many orders it took.
    attempts: Vec<u32>,
    sum_of_rates: u128,
    pub(crate) cancelled_orders: u32,
    /// In dollars: what strangers forfeited, and the rent of the machines that their orders held.
    pub(crate) forfeited: f64,
    pub(crate) rent_of_held: f64,
}

impl Report {
    pub(crate) fn add_lease(&mut self, attempt: u32, rate: u128) {
        self.attempts.push(attempt);
        self.sum_of_rates += rate;
    }

    /// Counts what the order book keeps of a cancelled order with these bids.
    pub(crate) fn add_forfeit(&mut self, bids: &[Bid]) {
        let order =
            OrderWords { decimals: 6, match_fee: DEFAULT_MATCH_FEE_MICRODOLLARS, ..OrderWords::default() };
        let bids: Vec<BidWord> = bids.iter().map(|bid| BidWord::read([bid.0])).collect();
        self.cancelled_orders += 1;
        self.forfeited += f64::from(order.forfeit(&bids)) / 1e6;
    }

    pub(crate) fn add_held_machine(&mut self, rate: u128, time: Duration) {
        self.rent_of_held += rate as f64 * time.as_secs_f64() / 1e18;
    }

    pub(crate) fn unfinished_tenants(&self) -> u32 {
        self.tenants - self.given_up - self.attempts.len() as u32
    }

    /// The percentage of tenants that had a lease after so many bidding windows.
    pub(crate) fn percent_served_within(&self, windows: u32) -> f64 {
        let served = self.attempts.iter().filter(|attempt| **attempt <= windows).count();
        100.0 * served as f64 / f64::from(self.tenants)
    }

    pub(crate) fn bids_per_order(&self) -> f64 {
        self.bids as f64 / self.orders as f64
    }

    /// The mean price of the leases, in dollars an hour.
    pub(crate) fn mean_price(&self) -> f64 {
        self.sum_of_rates as f64 / self.attempts.len() as f64 / MEDIAN_RATE as f64
    }
}
