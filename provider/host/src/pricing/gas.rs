//! The gas of a lease as a part of its price. A lease has only a rate, so the gas is spread over the ordered time.
//!
//! [`GasCharge`] remembers how much of a rate is gas, so that updates neither drop it nor ask for it again. A tenant can
//! close a lease before it has paid its gas; `check_unpaid` limits what one escrow account may cost in that way.
//!
//! For example, $0.08 of gas on an order for two hours adds $0.04 an hour. These *instalments* have paid the gas when the
//! lease is two hours old. A `Rate` counts 1e-18 tokens a second, and `Dollars` count 1e-18 dollars. A gateway is the
//! provider that bids for a light node, and shares the rent with it.

#[cfg(test)]
mod tests;

use alloy::primitives::U256;
use iono_bindings::{LeaseWords, OrderWords};
use iono_primitives::money::HOUR;
use iono_primitives::{CloseReason, Rate, WalletId};
use iono_time::{Timestamp, days};
use serde::{Deserialize, Serialize};

use super::{to_dollars, to_rate};
use crate::market::lease_times::LeaseTimes as _;
use crate::reason::Reason;
use crate::values::Dollars;

/// The category of the `Reason` with which an order is declined because of gas.
const GAS: &str = "gas";
/// The number of plain transactions whose gas is added to a lease's price. A bid, a confirmation and a settlement each
/// cost about as much as a plain transaction. A fourth one makes up for the market's fee, which is taken from this part
/// of the price too.
pub(crate) const CHARGED_TRANSACTIONS: u64 = 4;
/// The extra cost, in plain transactions, of accepting a direct order, which is one that names only this provider.
/// Accepting also opens the lease. After a bid, whoever resolves the order pays for that.
const OPENING_TRANSACTIONS: u64 = 1;
/// The basis points of a whole. Shares of a lease are counted in basis points.
pub(super) const BASIS_POINTS: u64 = 10_000;
/// A millionth of a dollar, to which costs are rounded up.
const MICRODOLLAR: u64 = 1_000_000_000_000;

/// What a plain transaction costs: one that fills one new storage slot. It is measured, since chains and their upgrades
/// price storage differently.
#[derive(Debug, Clone, Copy, Default)]
pub struct TransactionCost {
    /// The gas that a plain transaction uses.
    pub gas: u64,
    /// Wei for a unit of gas, without the tip.
    pub base_fee: u128,
    /// Wei for a unit of gas that the block's builder gets.
    pub tip: u128,
    /// The wei that a rollup takes for publishing the transaction.
    pub l1_fee_wei: U256,
}

impl TransactionCost {
    /// The cost of so many transactions in wei.
    #[must_use]
    pub fn times(&self, transactions: u64) -> U256 {
        let execution = U256::from(self.gas) * U256::from(self.base_fee.saturating_add(self.tip));
        execution.saturating_add(self.l1_fee_wei).saturating_mul(U256::from(transactions))
    }
}

/// What so many wei are worth if a whole native token costs `native_price`.
#[must_use]
pub fn wei_to_dollars(wei: U256, native_price: Dollars) -> Dollars {
    let exact = wei.saturating_mul(native_price.0) / Dollars::whole(1).0;
    Dollars(exact.next_multiple_of(U256::from(MICRODOLLAR)))
}

/// A price without gas, and who asks for it.
#[derive(Debug, Clone, Copy)]
pub struct AskedPrice {
    /// The rate for the resources.
    pub rate: Rate,
    /// The light node's share of the lease in basis points; 0 for the provider's own machines.
    pub light_node_share: u64,
}

/// The gas in the price of one lease.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct GasCharge {
    /// What the gas was expected to cost at the time of the bid.
    dollars: Dollars,
    /// What opening the lease was expected to cost on top, if this provider has offered to accept the order.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    opening_dollars: Option<Dollars>,
    /// The gas in the bid's rate, or in that of the last offer that the lease is known to have accepted.
    instalments: Instalments,
    /// The latest rate that this provider has offered after its bid, in a quote for new terms or by accepting a direct
    /// order. The lease may have that rate by now, or still the earlier one.
    quoted: Option<QuotedGas>,
}

/// The part of a rate that pays for gas.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
struct Instalments {
    #[serde(with = "crate::stored::rate")]
    rate: Rate,
    /// The gas is paid when the lease is so many seconds old.
    paid_at_age: u64,
}

impl Instalments {
    /// For how many more seconds a lease that is `age` seconds old has to pay them.
    fn seconds_to_pay(self, age: u64) -> u64 {
        self.paid_at_age.saturating_sub(age)
    }
}

/// An offer of this provider, and the gas in it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
struct QuotedGas {
    /// The offered rate, for resources and gas together. A lease that has exactly this rate has accepted the offer.
    #[serde(with = "crate::stored::rate")]
    whole_rate: Rate,
    instalments: Instalments,
}

impl GasCharge {
    /// What the gas was expected to cost at the time of the bid.
    pub(crate) fn dollars(&self) -> Dollars {
        self.dollars
    }

    /// The part of the rate that pays for gas.
    pub(crate) fn rate(&self) -> Rate {
        self.instalments.rate
    }

    /// Spreads `dollars` over an order's time. The token's price is in 1e-8 dollars.
    pub(crate) fn for_bid(
        dollars: Dollars,
        order: &OrderWords,
        asked: AskedPrice,
        token_price: u128,
    ) -> Result<Self, Reason> {
        let seconds = u64::from(order.duration).max(1);
        let hourly = Dollars(dollars.0.saturating_mul(U256::from(HOUR)).div_ceil(U256::from(seconds)));
        let gas_rate = to_rate(hourly, token_price).map_err(|error| Reason::new(GAS, error.to_string()))?;
        // A gateway pays all the gas, but gets only its share of the price. That share has to cover it.
        let own_share = BASIS_POINTS.saturating_sub(asked.light_node_share).max(1);
        let covering_rate = (gas_rate.0 * u128::from(BASIS_POINTS)).div_ceil(own_share.into());
        let whole_rate = Rate(asked.rate.0.saturating_add(gas_rate.0).max(covering_rate));
        if whole_rate.0 > order.max_rate {
            let max_rate = Rate(order.max_rate);
            let message = format!(
                "the gas for a lease costs this provider ${dollars}, so for {seconds} s it asks {whole_rate} tokens, and \
                 the order pays at most {max_rate}; order for a longer time, or raise --max-rate"
            );
            return Err(Reason::new(GAS, message));
        }
        let instalments = Instalments { rate: Rate(whole_rate.0 - asked.rate.0), paid_at_age: seconds };
        Ok(Self { dollars, opening_dollars: None, instalments, quoted: None })
    }

    /// The rate for accepting a direct order instead of bidding `bid_rate`; `None` if the order pays less than that.
    /// A second call changes nothing.
    pub fn offer_acceptance(&mut self, bid_rate: Rate, order: &OrderWords) -> Option<Rate> {
        let bid_gas = self.instalments.rate.0;
        let opening_gas = (bid_gas * u128::from(OPENING_TRANSACTIONS)).div_ceil(CHARGED_TRANSACTIONS.into());
        let whole_rate = Rate(bid_rate.0 + opening_gas);
        if whole_rate.0 > order.max_rate {
            return None;
        }
        let opening_dollars =
            self.dollars.0 * U256::from(OPENING_TRANSACTIONS) / U256::from(CHARGED_TRANSACTIONS);
        self.opening_dollars = Some(Dollars(opening_dollars));
        let instalments = Instalments { rate: Rate(bid_gas + opening_gas), ..self.instalments };
        self.quoted = Some(QuotedGas { whole_rate, instalments });
        Some(whole_rate)
    }

    /// The gas in a lease's present rate.
    fn instalments_of(&self, lease: &LeaseWords) -> Instalments {
        let accepted = self.quoted.filter(|quoted| quoted.whole_rate == lease.rate());
        accepted.map_or(self.instalments, |quoted| quoted.instalments)
    }

    /// The rate for new terms of a running lease at the time `now`: the price of its resources, and the gas that it
    /// has not paid yet, spread over the time that it has left.
    pub(crate) fn quote(&mut self, lease: &LeaseWords, price: Rate, now: Timestamp) -> Rate {
        self.instalments = self.instalments_of(lease);
        let duration = u64::from(lease.duration);
        let seconds_left = lease.end().saturating_duration_since(now).as_secs().min(duration);
        let age = duration - seconds_left;
        let unpaid_gas = self.instalments.rate.0 * u128::from(self.instalments.seconds_to_pay(age));
        let gas_rate = Rate(unpaid_gas.div_ceil(seconds_left.max(1).into()));
        let whole_rate = Rate(price.0.saturating_add(gas_rate.0)).min(Rate::MAX);
        self.quoted = Some(QuotedGas {
            whole_rate,
            instalments: Instalments { rate: gas_rate, paid_at_age: duration },
        });
        whole_rate
    }

    /// The part of a lease's gas that all its rent has not covered. It is zero unless the tenant caused the lease's
    /// end, and that end was within the day before `now`.
    pub(crate) fn unpaid(&self, lease: &LeaseWords, token_price: u128, now: Timestamp) -> Dollars {
        let stopped_at = lease.stopped_at().unwrap_or(Timestamp::EPOCH);
        if !is_ended_by_tenant(lease) || stopped_at + days(1) <= now {
            return Dollars::default();
        }
        let age = stopped_at.saturating_duration_since(lease.start()).as_secs();
        let dollars_for = |rate: Rate, seconds: u64| {
            let hourly = to_dollars(rate, token_price);
            hourly.0 * U256::from(seconds) / U256::from(HOUR)
        };
        let expected_gas = self.dollars.0 + self.opening_dollars.unwrap_or_default().0;
        let rent = dollars_for(lease.rate(), age);
        let gas_beyond_rent = expected_gas.saturating_sub(rent);
        // Before an update, the lease may have paid more than its last rate shows. So no more counts as unpaid than the
        // instalments that were still to come.
        let instalments = self.instalments_of(lease);
        let missed_instalments = dollars_for(instalments.rate, instalments.seconds_to_pay(age));
        Dollars(gas_beyond_rent.min(missed_instalments))
    }
}

/// Whether a lease was closed by its tenant, or because of its tenant's workload.
fn is_ended_by_tenant(lease: &LeaseWords) -> bool {
    matches!(
        lease.close_reason(),
        Some(
            CloseReason::TenantClosed
                | CloseReason::Completed
                | CloseReason::ManifestMissing
                | CloseReason::ImageUnavailable
                | CloseReason::CrashLoop
                | CloseReason::PolicyViolation
        )
    )
}

/// Declines the orders of an escrow account whose leases have left more gas unpaid than the owner allows.
pub(crate) fn check_unpaid(wallet: WalletId, unpaid: Dollars, limit: Dollars) -> Result<(), Reason> {
    if unpaid <= limit {
        return Ok(());
    }
    let message = format!(
        "within a day, leases of escrow account {wallet} ended so early that more than ${limit} of this provider's gas \
         stayed unpaid; order again tomorrow, and run many short tasks on one lease"
    );
    Err(Reason::new(GAS, message))
}
