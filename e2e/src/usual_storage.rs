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
        let mut storage = Self::with_providers(network, 5, silence).await?;
        for holder in &mut storage.holders {
            holder.set("storage.price", "3.0")?;
            holder.set("storage.round_seconds", &DEVNET_STORAGE_SECONDS.to_string())?;
            holder.start(None).await?;
        }
        storage.indexer.set("indexer.audit_seconds", &DEVNET_STORAGE_SECONDS.to_string())?;
        storage.indexer.start(None).await?;
        Ok(storage)
    }
}
