//! A vault survives the loss of holders, of its index and of the owner's folder.

use anyhow::Result;
use iono_e2e::Network;
use iono_e2e::storage::StorageNetwork;
use iono_e2e::storage_recovery::{self, StorageFigures};

use crate::story::Story;

/// Seconds after which a holder counts as gone; an hour by default.
const SILENCE: u64 = 5;

impl Story {
    /// Runs on a network of its own.
    pub(crate) async fn storage(&mut self) -> Result<StorageFigures> {
        self.build(&["storage-node", "indexer", "iono"]).await?;
        let mut storage =
            StorageNetwork::with_providers(Network::with_default_terms().await?, 5, SILENCE).await?;
        self.timeline.step("providers", "start five holders and an indexer", None, "");
        storage_recovery::run_scenario(&mut storage, &mut |who, what, note| {
            self.timeline.step(who, what, None, note)
        })
        .await
    }
}
