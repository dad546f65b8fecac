//! Ends all leases and open orders of an account.

use iono_error::{Error, Result};
use serde::Serialize;

use super::payment::Closed;
use crate::client::Client;
use crate::funds::Access;
use crate::spending_keys::SpendingKey;

/// What became of one lease or open order.
#[derive(Debug, Serialize)]
#[non_exhaustive]
pub struct Ending {
    /// The number of the order, and of its lease.
    pub order: u64,
    /// The lease's name.
    pub name: Option<String>,
    /// `None` after an error, in a dry run, and for an order that ended without a lease.
    pub closed: Option<Closed>,
    /// Why the lease may still be open.
    pub error: Option<Error>,
}

impl Client {
    /// Closes the leases of the account and of the spending keys that nobody else signs for, which deletes their data,
    /// and takes back their open orders. One failure does not keep the others open. A dry run only lists them.
    pub async fn close_all(&self) -> Result<Vec<Ending>> {
        let overview = self.lease_overview(false).await?;
        let own_key_wallets = self.wallets_without_other_signer().await?;
        let mut open = overview.list.leases;
        open.retain(|entry| entry.access == Access::Owner || own_key_wallets.contains(&entry.wallet));
        let mut endings = Vec::new();
        for entry in open {
            endings.push(self.ending_of(entry.order, entry.lease.is_some(), entry.name).await);
        }
        Ok(endings)
    }

    /// The escrow accounts of the spending keys that nobody else signs for. The leases of a key with another signer are
    /// a colleague's or a service's, and so is their data.
    async fn wallets_without_other_signer(&self) -> Result<Vec<u64>> {
        let account = self.address().await?;
        let mut wallets = Vec::new();
        for key in self.usable_spending_keys().await? {
            if key.info().await?.signer.is_none_or(|signer| signer == account) {
                wallets.push(key.wallet());
            }
        }
        Ok(wallets)
    }

    pub(crate) async fn ending_of(&self, order: u64, is_matched: bool, name: Option<String>) -> Ending {
        let mut ending = Ending { order, name, closed: None, error: None };
        if !self.is_dry_run() {
            match self.end_order_or_lease(order, is_matched).await {
                Ok(closed) => ending.closed = closed,
                Err(error) => ending.error = Some(error),
            }
        }
        ending
    }

    /// Takes an order back, or closes its lease if it has one by now. `None` if it has ended without a lease.
    pub async fn end_order_or_lease(&self, order: u64, is_matched: bool) -> Result<Option<Closed>> {
        if is_matched {
            return self.lease(order).close().await.map(Some);
        }
        self.order(order).end().await
    }
}

impl SpendingKey {
    /// Closes its leases, which deletes their data, and takes back its open orders. One failure does not keep the
    /// others open.
    pub async fn close_all(&self) -> Result<Vec<Ending>> {
        let mut endings = Vec::new();
        for (order, lease) in self.open_entries().await? {
            endings.push(self.client.ending_of(order, lease.is_some(), None).await);
        }
        Ok(endings)
    }
}
