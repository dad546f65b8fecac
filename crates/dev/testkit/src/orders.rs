//! Places, reads and resolves orders on a devnet, and bids for them.

use alloy::primitives::aliases::{U24, U48, U80};
use alloy::primitives::{B256, U256};
use alloy::signers::local::PrivateKeySigner;
use anyhow::{Context as _, Result};
use iono_bindings::{IOrderBook, IPaymentTokens, OrderWords, Spec, Terms, TermsWord, order_flags};
use iono_primitives::{Group, OrderId, OrderState, Rate, Resources, WalletId};

use crate::{Devnet, TEST_TIMEOUT, eventually, words};

impl Devnet {
    /// Sets for how many blocks new orders take bids.
    ///
    /// # Errors
    /// When the transaction fails.
    pub async fn set_bid_blocks(&self, bid_blocks: u8) -> Result<()> {
        let tokens = IPaymentTokens::new(self.book.payment_tokens, self.anvil.provider());
        let present = TermsWord::read([tokens.termsWord().call().await?]);
        let [terms] = TermsWord { bid_blocks, ..present }.packed();
        self.send(&self.admin(), self.book.payment_tokens, IPaymentTokens::setTermsCall { terms }).await?;
        Ok(())
    }

    /// The terms of an hour from any provider, at up to `max_rate` in test dollars.
    #[must_use]
    pub fn terms(&self, wallet: WalletId, max_rate: Rate) -> Terms {
        Terms {
            wallet: U48::from(wallet.0),
            token: self.dollar_id().0,
            duration: 3_600,
            maxRate: U80::from(max_rate.0),
            region: 0,
            requirements: U24::ZERO,
            flags: order_flags::PROVIDER,
        }
    }

    /// Creates an order.
    ///
    /// # Errors
    /// When the transaction fails.
    pub async fn place_order(&self, owner: &PrivateKeySigner, terms: Terms, spec: Spec) -> Result<OrderId> {
        let receipt =
            self.send(owner, self.book.order_book, IOrderBook::createOrderCall { terms, spec }).await?;
        let created = receipt.decoded_log::<IOrderBook::OrderCreated>().context("no OrderCreated")?;
        Ok(OrderId(created.order.to()))
    }

    /// Creates an order for half a core for one hour, at up to `max_rate` in test dollars.
    ///
    /// # Errors
    /// When the transaction fails.
    pub async fn order(&self, owner: &PrivateKeySigner, wallet: WalletId, max_rate: Rate) -> Result<OrderId> {
        let resources =
            Resources { cpu: 500, memory: 128, storage: 256, endpoints: 1, ..Resources::default() };
        let group = Group { count: 1, cpu: 500, memory: 128, ephemeral: 256, ..Group::default() };
        let spec = Spec {
            resources: resources.packed(),
            manifestHash: B256::repeat_byte(1),
            providers: U256::ZERO,
            groups: Group::encode(&[group]).into(),
        };
        self.place_order(owner, self.terms(wallet, max_rate), spec).await
    }

    /// Reads an order from the chain.
    ///
    /// # Errors
    /// When the chain does not answer.
    pub async fn order_words(&self, order: OrderId) -> Result<OrderWords> {
        words::order(self.anvil.provider(), &self.book, order).await
    }

    /// Bids for an order with a provider's hot key.
    ///
    /// # Errors
    /// When the transaction fails.
    pub async fn bid(&self, hot: &PrivateKeySigner, order: OrderId, rate: Rate) -> Result<()> {
        let call = IOrderBook::placeBidCall { order: order.into(), rate: U80::from(rate.0), fizz: 0 };
        self.send(hot, self.book.order_book, call).await?;
        Ok(())
    }

    /// Resolves an order as a keeper does, as soon as its seed exists. Another keeper may be quicker.
    ///
    /// # Errors
    /// When the order stays open.
    pub async fn resolve(&self, keeper: &PrivateKeySigner, order: OrderId) -> Result<()> {
        let resolved = || async {
            let call = IOrderBook::resolveCall { order: order.into() };
            if self.send(keeper, self.book.order_book, call).await.is_ok() {
                return Some(());
            }
            let state = self.order_words(order).await.ok()?.order_state()?;
            matches!(state, OrderState::Matched | OrderState::Void).then_some(())
        };
        eventually(&format!("the resolution of order {order}"), TEST_TIMEOUT, resolved).await
    }

    /// Runs the transactions of a test's set-up without waiting for blocks, as [`crate::Anvil::with_instant_blocks`] does.
    /// Once there is an order the chain keeps its pace, since more blocks would shorten the time for bids.
    ///
    /// # Errors
    /// Those of `work`, or when the chain does not answer.
    pub async fn setting_up<T>(&self, work: impl Future<Output = Result<T>>) -> Result<T> {
        let orders = IOrderBook::new(self.book.order_book, self.anvil.provider());
        let order_count = orders.orderCount().call().await?;
        if order_count.is_zero() { self.anvil.with_instant_blocks(work).await? } else { work.await }
    }
}
