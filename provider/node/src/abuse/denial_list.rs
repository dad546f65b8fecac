//! The list of denied owners, in the store and in a copy beside the configuration.
//!
//! The store is replaced by a restore and by `provider move`, and the configuration's folder is not. That folder cannot
//! be written in a cluster, so neither place would do alone. The list that was changed last counts.

use std::collections::BTreeSet;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::time::Duration;

use alloy::primitives::Address;
use anyhow::Result;
use iono_database::{Change, SharedStore};
use iono_time::Timestamp;
use serde::{Deserialize, Serialize};

const NAMESPACE: &str = "abuse";
const KEY: &str = "denied_owners";

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct DenialList {
    /// When the list was last changed.
    changed_at: Timestamp,
    pub(super) owners: BTreeSet<Address>,
}

impl DenialList {
    /// The list that follows this one at the time `now`. It is later even if the clock was set back.
    pub(super) fn replaced_by(&self, owners: BTreeSet<Address>, now: Timestamp) -> Self {
        Self { changed_at: now.max(self.changed_at + Duration::from_secs(1)), owners }
    }
}

/// The two places that keep the list of denied owners: the store and a file.
pub(super) struct DenialPlaces {
    store: SharedStore,
    copy: PathBuf,
}

impl DenialPlaces {
    pub(super) fn new(store: SharedStore, config_file: &Path) -> Self {
        Self { store, copy: config_file.with_extension("denied.json") }
    }

    /// The newer list, which both places then have.
    pub(super) async fn load(&self) -> Result<DenialList> {
        let stored = self.store.document(NAMESPACE, KEY).await?;
        let stored: DenialList = stored.map(|document| document.parse()).transpose()?.unwrap_or_default();
        let copied = self.read_copy();
        if stored == copied {
            return Ok(stored);
        }
        let newer = if copied.changed_at > stored.changed_at { copied } else { stored };
        self.save(&newer).await?;
        Ok(newer)
    }

    pub(super) async fn save(&self, list: &DenialList) -> Result<()> {
        self.store.change(&[Change::put(NAMESPACE, KEY, list)?]).await?;
        let content = serde_json::to_vec_pretty(list)?;
        if let Err(error) = iono_files::replace(&self.copy, iono_files::OWNER_ONLY, &content) {
            let file = self.copy.display();
            tracing::warn!(%file, %error, "the denials cannot be copied, so they end with the store");
        }
        Ok(())
    }

    /// Reads the list from its file. A copy that cannot be read counts as empty, so that it does not keep the daemon
    /// from its leases.
    fn read_copy(&self) -> DenialList {
        let read = std::fs::read(&self.copy).and_then(|content| Ok(serde_json::from_slice(&content)?));
        read.unwrap_or_else(|error| {
            if error.kind() != ErrorKind::NotFound {
                tracing::warn!(file = %self.copy.display(), %error, "the copy of the denials cannot be read");
            }
            DenialList::default()
        })
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use super::*;
    use crate::test_times::at;

    async fn with_new_store(config_file: &Path) -> DenialPlaces {
        DenialPlaces::new(iono_database::connect("sqlite::memory:", "provider").await.unwrap(), config_file)
    }

    #[tokio::test]
    async fn the_last_change_outlives_a_new_store_an_old_store_and_a_damaged_copy() {
        let folder = tempfile::tempdir().unwrap();
        let config_file = folder.path().join("provider.toml");
        let first = DenialList::default().replaced_by([Address::repeat_byte(1)].into(), at(500));
        let second = first.replaced_by([Address::repeat_byte(2)].into(), at(400));

        let old = with_new_store(&config_file).await;
        old.save(&first).await.unwrap();
        let new = with_new_store(&config_file).await;
        assert_eq!(new.load().await.unwrap(), first);

        new.save(&second).await.unwrap();
        assert_eq!(old.load().await.unwrap(), second);

        std::fs::write(&old.copy, "damaged").unwrap();
        assert_eq!(old.load().await.unwrap(), second);
        assert_eq!(old.read_copy(), second);
    }

    #[tokio::test]
    async fn the_store_suffices_where_no_copy_can_be_written() {
        let folder = tempfile::tempdir().unwrap();
        let places = with_new_store(&folder.path().join("missing/provider.toml")).await;
        let list = DenialList::default().replaced_by([Address::repeat_byte(1)].into(), at(500));
        places.save(&list).await.unwrap();
        assert_eq!(places.load().await.unwrap(), list);
    }
}
