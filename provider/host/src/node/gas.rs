//! Adds gas to a provider's bids and quotes, and weighs it against its renewals.
//! A light node adds none: its gateway pays the gas, and adds it.

use std::time::Duration;

use alloy::primitives::U256;
use iono_bindings::LeaseWords;
use iono_primitives::{LeaseId, Rate, TokenId, WalletId};

use crate::market::reader::ReadError;
use crate::market::state::MarketState;
use crate::node::HostNode;
use crate::order::Order;
use crate::pricing::conversion;
use crate::pricing::gas::{AskedPrice, CHARGED_TRANSACTIONS, GasCharge, check_unpaid, wei_to_dollars};
use crate::pricing::renewal::{self, LeaseGas, Unprofitable};
use crate::reason::Reason;
use crate::values::Dollars;

const DOLLAR_DECIMALS: u8 = 18;
/// Transactions that it takes to give time back: the pause and the resumption.
const PAUSE_TRANSACTIONS: u64 = 2;

impl HostNode {
    /// What is added to the price of a whole lease at present; `None` if that is nothing.
    #[must_use]
    pub fn gas_of_lease(&self) -> Option<Dollars> {
        let dollars = self.cost_of_lease_gas();
        (self.config().bidding.charge_gas && !dollars.0.is_zero()).then_some(dollars)
    }

    /// What the gas of a whole lease costs this host at present, whether or not it charges that.
    fn cost_of_lease_gas(&self) -> Dollars {
        let config = self.config();
        let view = self.view();
        let mut cost = view.transaction_cost;
        // The base fee can double within a few blocks, and each header has it.
        if let Some(base_fee) = self.reader.base_fee() {
            cost.base_fee = base_fee.into();
        }
        let native_price = conversion::native_price(&view.feeds, config.functions.native_price);
        wei_to_dollars(cost.times(CHARGED_TRANSACTIONS), native_price)
    }

    /// Whether so much time of a lease is worth less than the gas of a pause and its end.
    pub(crate) fn is_below_gas_of_pause(&self, words: &LeaseWords, time: Duration) -> bool {
        let rent =
            words.rate().gross(time.as_secs(), DOLLAR_DECIMALS) * U256::from(self.token_price(words.token));
        let rent = Dollars(rent / (Dollars::whole(1).0 / conversion::PRICE_UNIT.0));
        let gas =
            self.cost_of_lease_gas().0 * U256::from(PAUSE_TRANSACTIONS) / U256::from(CHARGED_TRANSACTIONS);
        // Right after a start, the price of gas is not known yet.
        rent < Dollars(gas) || self.view().transaction_cost.gas == 0
    }

    /// The rate to bid. Its gas is noted with the order.
    ///
    /// # Errors
    /// The reason to decline an order that does not pay for its gas.
    pub fn bid_with_gas(
        &self,
        market: &mut MarketState,
        order: &Order,
        asked: AskedPrice,
    ) -> Result<Rate, Reason> {
        let Some(charge) = self.gas_charge(market, order, asked)? else { return Ok(asked.rate) };
        market.change_order(order.id, |tracked| tracked.gas = Some(charge));
        Ok(Rate(asked.rate.0 + charge.rate().0))
    }

    /// The rate that [`HostNode::bid_with_gas`] would give. Nothing is noted.
    ///
    /// # Errors
    /// The reason to decline an order that does not pay for its gas.
    pub fn rate_with_gas(
        &self,
        market: &MarketState,
        order: &Order,
        asked: AskedPrice,
    ) -> Result<Rate, Reason> {
        let charge = self.gas_charge(market, order, asked)?;
        Ok(Rate(asked.rate.0 + charge.map_or(0, |charge| charge.rate().0)))
    }

    /// The gas in the price of a bid; `None` if this host charges none.
    fn gas_charge(
        &self,
        market: &MarketState,
        order: &Order,
        asked: AskedPrice,
    ) -> Result<Option<GasCharge>, Reason> {
        let Some(dollars) = self.gas_of_lease() else { return Ok(None) };
        let words = &order.words;
        let wallet = WalletId(words.wallet);
        let unpaid = self.unpaid_gas(market, wallet);
        check_unpaid(wallet, unpaid, self.config().bidding.max_unpaid_gas)?;
        GasCharge::for_bid(dollars, words, asked, self.token_price(words.token)).map(Some)
    }

    /// The rate to quote for a running lease whose new resources cost `price`.
    ///
    /// # Errors
    /// When the lease's renewal cannot be read, or the quote cannot be stored.
    pub async fn quote_with_gas(
        &self,
        lease: LeaseId,
        words: &LeaseWords,
        price: Rate,
    ) -> anyhow::Result<Rate> {
        let price = price.max(self.min_price(lease, words).await?);
        let now = self.view().head.time();
        let mut rate = price;
        self.market().change_order(lease.into(), |tracked| {
            if let Some(charge) = &mut tracked.gas {
                rate = charge.quote(words, price, now);
            }
        });
        self.save().await?;
        Ok(rate)
    }

    /// The price below which the lease's renewals would not pay for their gas; 0 for a lease that does not renew.
    async fn min_price(&self, lease: LeaseId, words: &LeaseWords) -> Result<Rate, ReadError> {
        let Some((contract, gas)) = self.view().spending_keys.zip(self.gas_of_lease()) else {
            return Ok(Rate(0));
        };
        // A tenant asks right after it has marked the lease.
        let renewals = self.reader.at_newest().await?.renewals(contract, &[lease]).await?;
        let Some(marked) = renewals.first().filter(|next| next.renewal.period > 0) else {
            return Ok(Rate(0));
        };
        Ok(renewal::min_price(words, marked.renewal.period, self.token_price(words.token), gas))
    }

    /// Checks that a renewal by this period is worth its gas.
    ///
    /// # Errors
    /// Why it is not.
    pub fn check_renewal(
        &self,
        lease: LeaseId,
        words: &LeaseWords,
        period: Duration,
    ) -> Result<(), Unprofitable> {
        let charge = self.market().orders().get(&lease.into()).and_then(|tracked| tracked.gas);
        let gas = LeaseGas { now: self.cost_of_lease_gas(), charged: charge.map(|charge| charge.dollars()) };
        renewal::check(words, period, self.token_price(words.token), gas)
    }

    /// The gas that one escrow account has left unpaid, by leases that ended early within the last day through its
    /// fault.
    fn unpaid_gas(&self, market: &MarketState, wallet: WalletId) -> Dollars {
        let now = self.view().head.time();
        let of_leases = market.leases().values().filter_map(|lease| {
            let facts = lease.facts.as_ref().filter(|facts| facts.wallet() == wallet)?;
            let charge = market.orders().get(&lease.id.into())?.gas?;
            Some(charge.unpaid(&facts.words, self.token_price(facts.words.token), now).0)
        });
        Dollars(of_leases.fold(U256::ZERO, U256::saturating_add))
    }

    /// A token's price in 1e-8 dollars; 0 if it is not enabled.
    fn token_price(&self, token: u16) -> u128 {
        self.token(TokenId(token)).map_or(0, |(word, _)| word.price)
    }
}
