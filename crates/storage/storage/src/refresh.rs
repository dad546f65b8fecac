//! Keeps an open vault up to date: its journal, its holders and its indexer.

use std::sync::Arc;
use std::time::Duration;

use iono_client::{Error, Result};
use iono_storage_api::{Refusal, VaultState};
use tokio::time::Instant;

use crate::setup::indexer_failure;
use crate::terms::Terms;
use crate::vault::Vault;

/// After this time the chain and the holders are asked again, so an indexer cannot hide a commit for longer.
const MAX_AGE: Duration = Duration::from_secs(60);
/// Failures do not have them asked more often.
const MIN_AGE: Duration = Duration::from_secs(2);

impl Vault {
    /// Reads what other clients have written. Call it before a read that has to see that.
    pub async fn refresh(&self) -> Result<()> {
        self.reload_after(MAX_AGE).await;
        match self.indexer_state().await {
            Ok(state) if self.index.knows(state.head).await? => Ok(()),
            _ => self.sync().await,
        }
    }

    /// Reads what is new in the journal from the holders.
    pub(crate) async fn sync(&self) -> Result<()> {
        crate::sync::sync(&self.index, &self.holders).await.map(drop)
    }

    /// The holders that the indexer wants new slices at.
    pub(crate) async fn writable(&self) -> Result<Vec<u32>> {
        self.reload_after(MAX_AGE).await;
        if let Some(known) = self.writable.lock().clone() {
            return Ok(known);
        }
        Ok(writable(&self.indexer_state().await.map_err(|refusal| self.indexer_failure(refusal))?))
    }

    /// After a failure: reads the chain and the holders again. False if there is no reason to try once more.
    pub(crate) async fn reload(&self) -> bool {
        let before = self.terms();
        // Behind one that is running.
        drop(self.reloaded_at.lock().await);
        self.reload_after(MIN_AGE).await;
        !Arc::ptr_eq(&before, &self.terms())
    }

    pub(crate) fn indexer_failure(&self, refusal: Refusal) -> Error {
        indexer_failure(&self.indexer().endpoint, refusal)
    }

    /// If that fails, it goes on with what it has.
    async fn reload_after(&self, age: Duration) {
        let Some(mut at) = self.reloaded_at.try_lock().ok().filter(|at| at.elapsed() >= age) else { return };
        let load = async {
            let (fund, old) = (self.holders.market.fund(self.id).await?, self.terms());
            self.holders.follow(&fund);
            let synced = crate::sync::sync(&self.index, &self.holders).await?;
            let newer = synced
                .newest_descriptor(&self.holders, &fund)
                .filter(|new| new.descriptor.revision > old.signed.descriptor.revision);
            Terms::new(newer.unwrap_or_else(|| old.signed.clone()), fund, &self.holders)
        };
        if let Ok(terms) = Box::pin(load).await {
            *self.terms.lock() = terms;
            let _ = self.indexer_state().await;
        }
        *at = Instant::now();
    }

    async fn indexer_state(&self) -> Result<VaultState, Refusal> {
        let state = self.indexer().state().await?;
        *self.writable.lock() = Some(writable(&state));
        Ok(state)
    }
}

fn writable(state: &VaultState) -> Vec<u32> {
    state.holders.iter().filter(|holder| holder.health.counts()).map(|holder| holder.provider).collect()
}
