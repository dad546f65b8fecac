//! Reads, awaits and closes leases on a devnet, and rents one without daemons.

use alloy::signers::local::PrivateKeySigner;
use anyhow::Result;
use iono_bindings::{ILeaseBook, IOrderBook, LeaseWords};
use iono_primitives::{LeaseId, LeaseState, Rate};

use crate::devnet::TENANT_DEPOSIT;
use crate::{Devnet, TEST_TIMEOUT, eventually, words};

impl Devnet {
    /// Reads a lease from the chain.
    ///
    /// # Errors
    /// When the chain does not answer.
    pub async fn lease(&self, lease: LeaseId) -> Result<LeaseWords> {
        words::lease(self.anvil.provider(), &self.book, lease).await
    }

    /// Waits until a lease is in a state, and returns it as it was then.
    ///
    /// # Errors
    /// With what the chain says of the lease, when it does not reach the state in time.
    pub async fn until_lease(&self, lease: LeaseId, state: LeaseState) -> Result<LeaseWords> {
        let reached = || async {
            let words = self.lease(lease).await.ok()?;
            (words.lease_state() == Some(state)).then_some(words)
        };
        match eventually(&format!("lease {lease} {state:?}"), TEST_TIMEOUT, reached).await {
            Ok(words) => Ok(words),
            Err(error) => {
                let last = self.lease(lease).await?;
                Err(error.context(format!("the lease is {:?}", last.lease_state())))
            }
        }
    }

    /// Closes a lease with the key of its tenant or of its provider.
    ///
    /// # Errors
    /// When the transaction fails.
    pub async fn close_lease(&self, key: &PrivateKeySigner, lease: LeaseId) -> Result<()> {
        self.send(key, self.book.lease_book, ILeaseBook::closeCall { lease: lease.into() }).await?;
        Ok(())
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
        let wallet = self.wallet(tenant, TENANT_DEPOSIT).await?;
        let rate = Rate::from_hourly(dollars)?;
        let order = self.order(tenant, wallet, rate).await?;
        self.bid(hot, order, rate).await?;
        // An order can be resolved only when its bidding has closed and its seed exists.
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
