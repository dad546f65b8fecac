//! Converts tokens and gas into dollars, for the [`WholePrice`] of an offer or of a payment.

use alloy::primitives::U256;
use futures::future::try_join_all;
use iono_bindings::account_abstraction::ITokenPaymaster;

use crate::amount::Amount;
use crate::chain::{Chain, GasUse};
use crate::client::Client;
use crate::error::{Error, ErrorKind, Result};
use crate::paymaster::GasPayment;
use crate::token::{Token, Tokens};
use crate::tx::StepReceipt;
use crate::whole_price::{Dollars, EtherPrice, EtherPriceSource, Gas, Valuation, WholePrice};

/// Providers assume the same by default, in `functions.native_price`.
const ASSUMED_ETHER_PRICE: Dollars = Dollars::whole(2_000);
/// An announced price still holds if the base fee rises to this multiple, which is also what a transaction offers.
const BASE_FEE_MULTIPLE: u128 = 2;

/// What a market's tokens and ether are worth at present.
#[derive(Debug, Clone)]
pub struct DollarRates {
    /// With the prices of their feeds, where they have one.
    pub(crate) tokens: Tokens,
    /// The token that the market's paymaster takes.
    pub(crate) gas_token: Option<Token>,
    pub(crate) ether_price: EtherPrice,
}

impl DollarRates {
    /// The worth of an amount of a payment token.
    pub fn of(&self, amount: &Amount) -> Dollars {
        Dollars::of(amount, self.price_of_token(amount))
    }

    /// The worth of some gas.
    pub fn of_gas(&self, gas: Gas) -> Dollars {
        let in_token = |token: &Token| Dollars::of(&token.amount(gas.token_units), token.price);
        self.ether_price.worth_of(gas.wei) + self.gas_token.as_ref().map(in_token).unwrap_or_default()
    }

    /// The total of an amount of a payment token, and of some gas.
    pub fn whole_price(&self, amount: Amount, gas: Gas) -> WholePrice {
        self.valuation(&amount, gas).whole_price(amount)
    }

    /// What gives that total for any amount of the same token.
    pub fn valuation(&self, amount: &Amount, gas: Gas) -> Valuation {
        Valuation {
            token_price: self.price_of_token(amount),
            gas_dollars: self.of_gas(gas),
            ether_price: self.ether_price,
        }
    }

    fn price_of_token(&self, amount: &Amount) -> u128 {
        let is_its_token =
            |token: &&Token| token.symbol == amount.symbol && token.decimals == amount.decimals;
        self.tokens.0.iter().find(is_its_token).map_or(0, |token| token.price)
    }
}

impl Client {
    /// Reads the present prices.
    pub async fn dollar_rates(&self) -> Result<DollarRates> {
        let chain = self.chain();
        let mut tokens = self.tokens().await?;
        let feeds = tokens.feeds(chain).await?;
        for token in &mut tokens.0 {
            token.price = feeds.price_of(token.id).unwrap_or(token.price);
        }
        let gas_asset = chain.gas_token();
        let gas_token = tokens.0.iter().find(|token| Some(token.asset) == gas_asset).cloned();
        let (dollars, source) = match feeds.native_price() {
            Some(price) => (Dollars::from_price(price), EtherPriceSource::Feed),
            None => match paymasters_ether_price(chain, gas_token.as_ref()).await {
                Some(dollars) => (dollars, EtherPriceSource::Paymaster),
                None => (ASSUMED_ETHER_PRICE, EtherPriceSource::Assumed),
            },
        };
        Ok(DollarRates { tokens, gas_token, ether_price: EtherPrice { dollars, source } })
    }

    /// The most that an amount and some transactions cost together, unless the base fee more than doubles. The gas
    /// counts as this account would pay it, and in ether for a client without an account.
    pub async fn highest_price(&self, amount: Amount, transactions: GasUse) -> Result<WholePrice> {
        let chain = self.chain();
        let payment = async {
            match self.address().await {
                Ok(account) => GasPayment::of(chain, account).await,
                Err(_) => Ok(GasPayment::Ether),
            }
        };
        let (rates, mut costs, payment) =
            Box::pin(async { tokio::try_join!(self.dollar_rates(), chain.gas_costs(), payment) }).await?;
        costs.price.base_fee = costs.price.base_fee.saturating_mul(BASE_FEE_MULTIPLE);
        let units = payment.expected(costs, transactions).units;
        let gas = match payment {
            GasPayment::Token(_) => Gas { wei: U256::ZERO, token_units: units },
            GasPayment::Ether | GasPayment::Sponsored => Gas { wei: units, token_units: U256::ZERO },
        };
        Ok(rates.whole_price(amount, gas))
    }

    /// An amount with the gas that the account has paid for these transactions. A failure gives `None`, since an error
    /// after a payment would make the caller pay again.
    pub async fn paid_price(&self, amount: Amount, transactions: &[StepReceipt]) -> Option<WholePrice> {
        match Box::pin(async { tokio::try_join!(self.dollar_rates(), self.gas_of(transactions)) }).await {
            Ok((rates, gas)) => Some(rates.whole_price(amount, gas)),
            Err(error) => {
                tracing::debug!(%error, "the gas of a payment is not known");
                None
            }
        }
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

/// `None` also if the paymaster has no price at the moment, which must not stop a key that pays with ether.
async fn paymasters_ether_price(chain: &Chain, gas_token: Option<&Token>) -> Option<Dollars> {
    let token = gas_token?;
    let paymaster = ITokenPaymaster::new(chain.book.paymaster.as_ref()?.address, &chain.rpc);
    let units = paymaster.fetchPrice().call().await.ok()?;
    Some(Dollars::of(&token.amount(units), token.price))
}
