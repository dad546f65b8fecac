//! Storage for gigabytes, as the devnet and the measurements need it.

use anyhow::Result;
use iono_testkit::deviations::DEVNET_STORAGE_SECONDS;

use crate::Network;
use crate::storage::StorageNetwork;

impl StorageNetwork {
    /// Five holders at three dollars a terabyte, and an audit a minute.
    ///
    /// # Errors
    /// When a daemon does not start.
    pub async fn with_usual_prices(network: Network, silence: u64) -> Result<Self> {
        Self::with_providers(network, 5, silence).await?.at_usual_prices().await
    }

    /// Restarts the holders and the indexer with the prices and rounds of [`StorageNetwork::with_usual_prices`].
    ///
    /// # Errors
    /// When a daemon does not start.
    pub async fn at_usual_prices(mut self) -> Result<Self> {
        for holder in &mut self.holders {
            holder.set("storage.price", "3.0")?;
            holder.set("storage.round_seconds", &DEVNET_STORAGE_SECONDS.to_string())?;
            holder.start(None).await?;
        }
        self.indexer.set("indexer.audit_seconds", &DEVNET_STORAGE_SECONDS.to_string())?;
        self.indexer.start(None).await?;
        Ok(self)
    }
}
