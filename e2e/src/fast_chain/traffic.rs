//! Orders at a steady rate. Each gets one bid, becomes a lease, and is closed, with no daemon but the matchmaker.

use std::time::Duration;

use alloy::signers::local::PrivateKeySigner;
use anyhow::Result;
use futures::future::try_join_all;
use iono_bindings::ILeaseBook;
use iono_primitives::{LeaseState, Rate, WalletId};
use iono_testkit::{Devnet, ProviderSetup, TENANT_DEPOSIT};
use tokio::time::Instant;

/// An order takes about ten seconds until its lease is closed, so this many pairs can make more than one a second.
const PAIRS: usize = 20;
/// Dollars an hour, which is below the prices of the daemons. So they read each order, and leave it to the pair.
const PRICE: &str = "0.001";
const ETHER: u128 = 10_u128.pow(18);

/// Tenants that each have a provider of their own, so that no key sends two transactions at once.
pub struct Traffic {
    pairs: Vec<Pair>,
}

struct Pair {
    tenant: PrivateKeySigner,
    wallet: WalletId,
    provider: PrivateKeySigner,
}

impl Traffic {
    pub(super) async fn prepare(devnet: &Devnet) -> Result<Self> {
        let mut pairs = Vec::new();
        for _ in 0..PAIRS {
            let tenant = PrivateKeySigner::random();
            devnet.anvil.fund(tenant.address(), ETHER).await?;
            let wallet = devnet.wallet(&tenant, TENANT_DEPOSIT).await?;
            let provider = ProviderSetup::new(PrivateKeySigner::random(), PrivateKeySigner::random());
            devnet.provider(&provider).await?;
            pairs.push(Pair { tenant, wallet, provider: provider.hot });
        }
        Ok(Self { pairs })
    }

    /// Places so many orders, one in each interval. Returns after the last interval, once all leases are closed.
    ///
    /// # Errors
    /// When an order does not become a lease.
    pub async fn run(&self, devnet: &Devnet, orders: u32, interval: Duration) -> Result<()> {
        let started = Instant::now();
        let pairs = self.pairs.iter().zip(0..).map(|(pair, first)| async move {
            for order in (first..orders).step_by(PAIRS) {
                tokio::time::sleep_until(started + interval * order).await;
                pair.rent(devnet).await?;
            }
            anyhow::Ok(())
        });
        try_join_all(pairs).await?;
        tokio::time::sleep_until(started + interval * orders).await;
        Ok(())
    }
}

impl Pair {
    async fn rent(&self, devnet: &Devnet) -> Result<()> {
        let rate = Rate::from_hourly(PRICE)?;
        let order = devnet.order(&self.tenant, self.wallet, rate).await?;
        devnet.bid(&self.provider, order, rate).await?;
        devnet.until_lease(order.into(), LeaseState::Pending).await?;
        let confirm = ILeaseBook::confirmCall { lease: order.into() };
        devnet.send(&self.provider, devnet.book.lease_book, confirm).await?;
        devnet.close_lease(&self.tenant, order.into()).await
    }
}
