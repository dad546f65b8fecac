//! A running lease on a devnet, without daemons.

use alloy::signers::local::PrivateKeySigner;
use anyhow::Result;
use iono_bindings::{ILeaseBook, IOrderBook, IPaymentTokens, TermsWord};
use iono_primitives::{LeaseId, Rate};

use crate::Devnet;

impl Devnet {
    /// Sets for how many blocks new orders take bids.
    ///
    /// # Errors
    /// When the transaction fails.
    pub async fn set_bid_blocks(&self, bid_blocks: u8) -> Result<()> {
        let tokens = IPaymentTokens::new(self.book.payment_tokens, self.anvil.provider());
        let [terms] =
            TermsWord { bid_blocks, ..TermsWord::read([tokens.termsWord().call().await?]) }.packed();
        self.send(&self.admin(), self.book.payment_tokens, IPaymentTokens::setTermsCall { terms })
            .await
            .map(drop)
    }

    /// Rents half a core for some hours from the provider of a hot key, at so many test dollars an hour.
    ///
    /// # Errors
    /// When a transaction fails.
    pub async fn rent(
        &self,
        tenant: &PrivateKeySigner,
        hot: &PrivateKeySigner,
        dollars: &str,
        hours: u32,
    ) -> Result<LeaseId> {
        let (wallet, rate) = (self.wallet(tenant, 1_000_000_000).await?, Rate::from_hourly(dollars)?);
        let order = self.order(tenant, wallet, rate).await?;
        self.bid(hot, order, rate).await?;
        self.anvil.mine(3).await?;
        self.send(tenant, self.book.order_book, IOrderBook::resolveCall { order: order.into() }).await?;
        self.send(hot, self.book.lease_book, ILeaseBook::confirmCall { lease: order.into() }).await?;
        if hours > 1 {
            let extend = ILeaseBook::extendCall { lease: order.into(), secs: (hours - 1) * 3_600 };
            self.send(tenant, self.book.lease_book, extend).await?;
        }
        Ok(order.into())
    }
}
