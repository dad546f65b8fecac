//! Converts tokens and gas into dollars, for the [`WholePrice`] of an offer or of a payment.

use std::time::Duration;

use alloy::primitives::U256;
use futures::future::try_join_all;
use iono_bindings::account_abstraction::ITokenPaymaster;
use iono_error::{Error, ErrorKind, Result};
use iono_reader::chain::{Chain, GasUse};
use iono_reader::token::{Token, Tokens};
use iono_reader::whole_price::{Dollars, EtherPrice, EtherPriceSource, Gas, Valuation, WholePrice};

use crate::paymaster::GasPayment;
use crate::tx::StepReceipt;
use crate::{AccountEvent, Transactor};

/// The price of ether if neither a feed nor a paymaster names one. Providers assume the same by default, in
/// `functions.native_price`.
const ASSUMED_ETHER_PRICE: Dollars = Dollars::whole(2_000);
/// An announced price still holds if the base fee rises to this multiple, which is also what a transaction offers.
const BASE_FEE_MULTIPLE: u128 = 2;
/// How long a command waits for a total that it only shows, and can do without.
pub const PRICE_TIMEOUT: Duration = Duration::from_secs(10);

/// What a market's tokens and ether are worth at present.
#[derive(Debug, Clone)]
pub struct DollarRates {
    /// The payment tokens, with the prices of their feeds where they have one.
    #[doc(hidden)]
    pub tokens: Tokens,
    /// The token that the market's paymaster takes.
    #[doc(hidden)]
    pub gas_token: Option<Token>,
    #[doc(hidden)]
    pub ether_price: EtherPrice,
}

impl DollarRates {
    /// The payment token with this id.
    pub fn token(&self, id: u16) -> Result<&Token> {
        self.tokens.by_id(id)
    }

    /// The worth of some of a payment token's smallest units.
    pub fn of(&self, token: &Token, units: U256) -> Dollars {
        Dollars::of(&token.amount(units), self.price_of(token))
    }

    /// The worth of some gas.
    pub fn of_gas(&self, gas: Gas) -> Dollars {
        let in_token = |token: &Token| self.of(token, gas.token_units);
        self.ether_price.worth_of(gas.wei) + self.gas_token.as_ref().map(in_token).unwrap_or_default()
    }

    /// The total of some of a payment token's smallest units, and of some gas.
    pub fn whole_price(&self, token: &Token, units: U256, gas: Gas) -> WholePrice {
        self.valuation(token, gas).whole_price(token.amount(units))
    }

    /// The prices from which such a total follows for any amount of the token, with this gas.
    pub fn valuation(&self, token: &Token, gas: Gas) -> Valuation {
        Valuation {
            token_price: self.price_of(token),
            gas_dollars: self.of_gas(gas),
            ether_price: self.ether_price,
        }
    }

    /// A token that is newer than these rates counts at the price with which it was read.
    fn price_of(&self, token: &Token) -> u128 {
        self.token(token.id).unwrap_or(token).price
    }
}

impl Transactor {
    /// Reads the present prices.
    pub async fn dollar_rates(&self) -> Result<DollarRates> {
        let chain = self.chain();
        let mut tokens = self.tokens().await?;
        let feeds = tokens.apply_feeds(chain).await?;
        let gas_asset = chain.gas_token();
        let gas_token = tokens.0.iter().find(|token| Some(token.asset) == gas_asset).cloned();
        let (dollars, source) = match feeds.native_price() {
            Some(price) => (Dollars::from_price(price), EtherPriceSource::Feed),
            None => match paymasters_ether_price(chain, gas_token.as_ref()).await {
                Some(dollars) => (dollars, EtherPriceSource::Paymaster),
                None => (ASSUMED_ETHER_PRICE, EtherPriceSource::Assumed),
            },
        };
        Ok(DollarRates { tokens, gas_token, ether_price: EtherPrice::new(dollars, source) })
    }

    /// The most that an amount and some transactions cost together, unless the base fee more than doubles. The gas
    /// counts as this account would pay it, and in ether for a client without an account.
    pub async fn highest_price(
        &self,
        token: &Token,
        units: U256,
        transactions: GasUse,
    ) -> Result<WholePrice> {
        let read = async { tokio::try_join!(self.dollar_rates(), self.highest_gas(transactions)) };
        let (rates, gas) = Box::pin(read).await?;
        Ok(rates.whole_price(token, units, gas))
    }

    /// The gas of the [highest price](Self::highest_price), for a caller who has read the rates already.
    pub async fn highest_gas(&self, transactions: GasUse) -> Result<Gas> {
        let chain = self.chain();
        let payment = async {
            match self.address().await {
                Ok(account) => GasPayment::of(chain, account).await,
                Err(_) => Ok(GasPayment::Ether),
            }
        };
        let (mut costs, payment) = Box::pin(async { tokio::try_join!(chain.gas_costs(), payment) }).await?;
        costs.price.base_fee = costs.price.base_fee.saturating_mul(BASE_FEE_MULTIPLE);
        let gas_units = payment.expected(costs, transactions).units;
        Ok(match payment {
            GasPayment::Token(_) => Gas { wei: U256::ZERO, token_units: gas_units },
            GasPayment::Ether | GasPayment::Sponsored => Gas { wei: gas_units, token_units: U256::ZERO },
        })
    }

    /// Emits the [highest price](Self::highest_price) of a payment. The payment does not depend on that, so nothing is
    /// emitted if the chain does not tell it in time.
    pub async fn announce_cost(&self, token: &Token, units: U256, transactions: GasUse, scope: &str) {
        let read = Box::pin(self.highest_price(token, units, transactions));
        if let Some(price) = price_within(PRICE_TIMEOUT, read).await {
            self.report(AccountEvent::CostAnnounced { price: Box::new(price), scope: scope.to_owned() });
        }
    }

    /// The total price of some units of the token with this id, and of the gas that the account has paid for these
    /// transactions. A failure gives `None`, since an error after a payment would make the caller pay again.
    pub async fn paid_price(
        &self,
        token: u16,
        units: U256,
        transactions: &[StepReceipt],
    ) -> Option<WholePrice> {
        let read = async {
            let (rates, gas) = tokio::try_join!(self.dollar_rates(), self.gas_of(transactions))?;
            Ok(rates.whole_price(rates.token(token)?, units, gas))
        };
        price_within(PRICE_TIMEOUT, Box::pin(read)).await
    }

    async fn gas_of(&self, transactions: &[StepReceipt]) -> Result<Gas> {
        let account = self.address().await?;
        let reads: Vec<_> =
            transactions.iter().map(|sent| self.chain().gas_paid_by(account, sent.hash)).collect();
        let mut sum = Gas::default();
        for gas in try_join_all(reads).await? {
            sum += gas.ok_or_else(|| Error::new(ErrorKind::Rpc, "the RPC lacks a receipt"))?;
        }
        Ok(sum)
    }
}

/// Waits for the read of a price; `None` if it fails or takes too long.
pub async fn price_within(
    timeout: Duration,
    read: impl Future<Output = Result<WholePrice>>,
) -> Option<WholePrice> {
    let price = tokio::time::timeout(timeout, read).await.ok()?;
    price.inspect_err(|error| tracing::debug!(%error, "the total in dollars is not known")).ok()
}

/// The dollars at which the market's paymaster sells one ether. `None` without a paymaster that takes a token, and also
/// if the paymaster has no price at the moment, which must not stop a key that pays with ether.
async fn paymasters_ether_price(chain: &Chain, gas_token: Option<&Token>) -> Option<Dollars> {
    let token = gas_token?;
    let paymaster = ITokenPaymaster::new(chain.book.paymaster.as_ref()?.address, &chain.rpc);
    let units = paymaster.fetchPrice().call().await.ok()?;
    Some(Dollars::of(&token.amount(units), token.price))
}
