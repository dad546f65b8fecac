//! The methods of a client that its [`Transactor`](iono_transactor::Transactor) carries out.

use alloy::primitives::{Address, U256};
use iono_error::Result;
use iono_reader::chain::{Chain, GasUse};
use iono_reader::token::{Token, Tokens};
use iono_reader::whole_price::WholePrice;
use iono_transactor::FundsLock;
use iono_transactor::dollar_rates::DollarRates;
use iono_transactor::tx::{Sender, Step, StepReceipt};

use super::Client;
use crate::leases::order_words;

impl Client {
    /// The chain, for reads that have no method here.
    pub fn chain(&self) -> &Chain {
        self.transactor.chain()
    }

    /// Whether transactions are only planned.
    pub fn is_dry_run(&self) -> bool {
        self.transactor.is_dry_run()
    }

    /// The account's address.
    pub async fn address(&self) -> Result<Address> {
        self.transactor.address().await
    }

    /// A sender for the transactions of one operation.
    pub async fn sender(&self) -> Result<Sender> {
        self.transactor.sender().await
    }

    /// Sends an operation's only transaction, and waits until it is mined.
    pub async fn send(&self, step: Step) -> Result<StepReceipt> {
        self.transactor.send(step).await
    }

    /// The market's payment tokens.
    pub async fn tokens(&self) -> Result<Tokens> {
        self.transactor.tokens().await
    }

    /// The payment tokens with the prices at which dollars convert for leases: a token's feed goes before its voted
    /// price. The contracts and billing by use go by the prices of [`Self::tokens`].
    pub async fn tokens_at_feed_prices(&self) -> Result<Tokens> {
        self.transactor.tokens_at_feed_prices().await
    }

    /// The requested payment token, else the configured one, else the only one besides SPON.
    pub fn pick_token<'a>(&self, tokens: &'a Tokens, asked: Option<&str>) -> Result<&'a Token> {
        self.transactor.pick_token(tokens, asked)
    }

    /// Hold this from reading a balance until the payment is mined. Otherwise tasks and processes would count on the
    /// same balance, allowance and permit nonce. The client's own payments take it, so call none of them meanwhile.
    pub async fn lock_funds(&self) -> FundsLock<'_> {
        self.transactor.lock_funds().await
    }

    /// Whether the chain is Anvil.
    pub async fn is_devnet(&self) -> bool {
        self.transactor.is_devnet().await
    }

    /// Reads the present prices.
    pub async fn dollar_rates(&self) -> Result<DollarRates> {
        self.transactor.dollar_rates().await
    }

    /// The most that an amount and some transactions cost together, unless the base fee more than doubles. The gas
    /// counts as this account would pay it, and in ether for a client without an account.
    pub async fn highest_price(
        &self,
        token: &Token,
        units: U256,
        transactions: GasUse,
    ) -> Result<WholePrice> {
        self.transactor.highest_price(token, units, transactions).await
    }

    /// Emits the [highest price](Self::highest_price) of a payment. The payment does not depend on that, so nothing is
    /// emitted if the chain does not tell it in time.
    pub async fn announce_cost(&self, token: &Token, units: U256, transactions: GasUse, scope: &str) {
        self.transactor.announce_cost(token, units, transactions, scope).await;
    }

    /// The total price of some units of the token with this id, and of the gas that the account has paid for these
    /// transactions. A failure gives `None`, since an error after a payment would make the caller pay again.
    pub async fn paid_price(
        &self,
        token: u16,
        units: U256,
        transactions: &[StepReceipt],
    ) -> Option<WholePrice> {
        self.transactor.paid_price(token, units, transactions).await
    }

    /// The total price of some units of a lease's token, and of the gas for these transactions.
    pub async fn paid_price_of_lease(
        &self,
        lease: u64,
        units: U256,
        transactions: &[StepReceipt],
    ) -> Option<WholePrice> {
        let order = order_words(self.chain(), lease).await.ok()?;
        self.paid_price(order.token, units, transactions).await
    }
}
