//! Sets the rent of each day against its gas and penalties, in dollars. No I/O.

use std::collections::BTreeMap;
use std::iter::Sum;
use std::ops::RangeInclusive;

use alloy::primitives::{Selector, U256};
use alloy::sol_types::SolCall as _;
use iono_bindings::price_feeds::PriceFeeds;
use iono_bindings::{ILeaseBook, IOrderBook, TokenWord};
use iono_chain::GasOfDay;
use iono_lease_api::{DayOfEarnings, ProfitAndLoss, ProviderEarnings};
use iono_primitives::TokenId;

use super::day::Day;
use super::records::Records;
use crate::config::Config;
use crate::pricing::conversion::{PRICE_UNIT, native_price, with_current_price};
use crate::pricing::gas::wei_to_dollars;
use crate::values::Dollars;

const SPON: u16 = 0;
/// A millionth of a dollar. Amounts are whole multiples of it, so that the shown ones add up.
const MICRODOLLAR: U256 = U256::from_limbs([10_u64.pow(12), 0, 0, 0]);

/// The prices at which a statement converts to dollars.
#[derive(Debug)]
pub struct Prices {
    /// The payment tokens with their prices, by id.
    pub(super) tokens: Vec<TokenWord>,
    pub(super) ether: Dollars,
}

impl Prices {
    /// The prices that this host's bids use. `voted` has the market's tokens by their id.
    #[must_use]
    pub fn new(config: &Config, voted: &[TokenWord], feeds: &PriceFeeds) -> Self {
        let current = |(id, word): (u16, &TokenWord)| {
            with_current_price(TokenId(id), *word, feeds, config.pricing.spon_price)
        };
        Self {
            tokens: (0..).zip(voted).map(current).collect(),
            ether: native_price(feeds, config.functions.native_price),
        }
    }

    /// What an amount in a token's smallest unit is worth, rounded down.
    #[must_use]
    pub fn of_token(&self, token: u16, amount: U256) -> Dollars {
        let Some(word) = self.tokens.get(usize::from(token)) else { return Dollars::default() };
        let exact =
            amount * U256::from(word.price) * PRICE_UNIT.0 / U256::from(10).pow(U256::from(word.decimals));
        Dollars(exact - exact % MICRODOLLAR)
    }

    /// What so many wei of ether are worth, rounded up.
    #[must_use]
    pub fn of_gas(&self, wei: U256) -> Dollars {
        wei_to_dollars(wei, self.ether)
    }
}

/// What a day or a period has brought and cost.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Amounts {
    /// The rent after the market's fees.
    pub rent: Dollars,
    /// All gas, that of lost bids included.
    pub gas: Dollars,
    /// The gas of bids that have not won.
    pub lost_bids: Dollars,
    /// Slashed stake.
    pub penalties: Dollars,
}

impl Sum for Amounts {
    fn sum<I: Iterator<Item = Self>>(all: I) -> Self {
        all.fold(Self::default(), |sum, one| Self {
            rent: Dollars(sum.rent.0 + one.rent.0),
            gas: Dollars(sum.gas.0 + one.gas.0),
            lost_bids: Dollars(sum.lost_bids.0 + one.lost_bids.0),
            penalties: Dollars(sum.penalties.0 + one.penalties.0),
        })
    }
}

impl From<Amounts> for ProfitAndLoss {
    fn from(amounts: Amounts) -> Self {
        let Amounts { rent, gas, lost_bids, penalties } = amounts;
        let as_cost = |cost| difference(U256::ZERO, cost);
        let lost_bids = lost_bids.min(gas);
        Self {
            rent: rent.to_string(),
            lost_bids: as_cost(lost_bids.0),
            other_gas: as_cost(gas.0 - lost_bids.0),
            penalties: as_cost(penalties.0),
            left: difference(rent.0, gas.0 + penalties.0),
        }
    }
}

/// `income − cost` as a decimal number of dollars, which may be negative.
fn difference(income: U256, cost: U256) -> String {
    let sign = if income < cost { "-" } else { "" };
    format!("{sign}{}", Dollars(income.abs_diff(cost)))
}

/// The amounts of each day on which something was earned or spent.
#[derive(Debug)]
pub struct Statement(BTreeMap<Day, Amounts>);

impl Statement {
    /// Converts the records and the gas to dollars. `gas` is by the number of the day.
    pub(super) fn new(records: &Records, gas: &BTreeMap<u64, GasOfDay>, prices: &Prices) -> Self {
        let mut days = BTreeMap::<Day, Amounts>::new();
        for (day, by_token) in &records.rent {
            let rent = by_token.iter().map(|(token, amount)| prices.of_token(*token, *amount).0).sum();
            days.entry(*day).or_default().rent = Dollars(rent);
        }
        for (day, wei) in &records.slashed {
            days.entry(*day).or_default().penalties = prices.of_token(SPON, *wei);
        }
        for (day, calls) in gas {
            let amounts = days.entry(Day(*day)).or_default();
            amounts.gas = prices.of_gas(calls.values().map(|of_function| of_function.wei).sum());
            amounts.lost_bids = prices.of_gas(wei_of_lost_bids(calls));
        }
        Self(days)
    }

    /// The sum of all days.
    #[must_use]
    pub fn total(&self) -> Amounts {
        self.0.values().copied().sum()
    }

    /// The days of a period, and their sum.
    #[must_use]
    pub fn of_period(&self, period: &RangeInclusive<Day>) -> ProviderEarnings {
        let days = self.0.iter().filter(|(day, _)| period.contains(day));
        let total: Amounts = days.clone().map(|(_, amounts)| *amounts).sum();
        let days =
            days.map(|(day, amounts)| DayOfEarnings { day: day.to_string(), dollars: (*amounts).into() });
        ProviderEarnings { total: total.into(), days: days.collect() }
    }
}

/// The gas of a day's lost bids, in wei. Each bid that wins is confirmed, so the others have lost. They count at the
/// day's average cost of a bid.
fn wei_of_lost_bids(calls: &GasOfDay) -> U256 {
    let of = |function| calls.get(&Selector::new(function)).copied().unwrap_or_default();
    let bids = [IOrderBook::placeBidCall::SELECTOR, IOrderBook::placeBidOnCall::SELECTOR].map(of);
    let count: u64 = bids.iter().map(|calls| calls.transactions).sum();
    let wei: U256 = bids.iter().map(|calls| calls.wei).sum();
    let lost = count.saturating_sub(of(ILeaseBook::confirmCall::SELECTOR).transactions);
    (wei * U256::from(lost)).checked_div(U256::from(count)).unwrap_or_default()
}
