//! A market whose tenant and providers the test plays itself, with transactions and without daemons.

use alloy::signers::local::PrivateKeySigner;
use anyhow::Result;
use iono_primitives::{OrderId, Rate, WalletId};

use crate::devnet::TENANT_DEPOSIT;
use crate::{Devnet, ProviderSetup};

/// Index of the tenant's key among Anvil's.
const TENANT_KEY: usize = 4;

/// A devnet with a funded tenant and staked providers.
pub struct TestMarket {
    /// The chain.
    pub net: Devnet,
    /// The key that owns the tenant's wallet.
    pub tenant: PrivateKeySigner,
    /// The tenant's wallet, with [`TENANT_DEPOSIT`] in it.
    pub wallet: WalletId,
    /// The providers, in the order of their registration.
    pub providers: Vec<ProviderSetup>,
}

impl TestMarket {
    /// Funds the tenant, and registers so many providers.
    ///
    /// # Errors
    /// When a transaction fails.
    pub async fn open(net: Devnet, providers: usize) -> Result<Self> {
        let tenant = net.anvil.key(TENANT_KEY);
        let wallet = net.setting_up(net.wallet(&tenant, TENANT_DEPOSIT)).await?;
        let mut market = Self { net, tenant, wallet, providers: Vec::new() };
        for _ in 0..providers {
            market.add_provider().await?;
        }
        Ok(market)
    }

    /// Registers and stakes one more provider, with new keys.
    ///
    /// # Errors
    /// When a transaction fails.
    pub async fn add_provider(&mut self) -> Result<()> {
        let setup = ProviderSetup::new(PrivateKeySigner::random(), PrivateKeySigner::random());
        self.net.setting_up(self.net.provider(&setup)).await?;
        self.providers.push(setup);
        Ok(())
    }

    /// The providers' hot keys with their bids: the first asks `max_rate`, the second half of it, the third a third.
    pub fn bids(&self, max_rate: Rate) -> impl Iterator<Item = (&PrivateKeySigner, Rate)> {
        let places = self.providers.iter().zip(1_u128..);
        places.map(move |(provider, place)| (&provider.hot, Rate(max_rate.0 / place)))
    }

    /// Creates an order at up to ten cents an hour, with the [`TestMarket::bids`] of all providers.
    ///
    /// # Errors
    /// When a transaction fails.
    pub async fn order_with_bids(&self) -> Result<OrderId> {
        let max_rate = Rate::from_hourly("0.1")?;
        let order = self.net.order(&self.tenant, self.wallet, max_rate).await?;
        for (hot, rate) in self.bids(max_rate) {
            self.net.bid(hot, order, rate).await?;
        }
        Ok(order)
    }
}
