//! Finds the holders and the indexer of a locked vault that go on deleting freed data. A lock is meant to keep that
//! data, which is called [pinning](iono_storage_rules::pins), but older releases cannot do so.

use futures::future::join_all;
use iono_primitives::ProviderId;
use iono_storage_api::Pinning;
use iono_time::Timestamp;
use iono_vault::RETENTION;
use serde::Serialize;

use crate::vault::Vault;
use crate::{damage, undo};

/// What a lock does not protect against. All lists are empty if nothing is deleted any more.
#[derive(Debug, Clone, Serialize)]
#[non_exhaustive]
pub struct LockGaps {
    /// The providers whose holders are of an older release, and delete freed data in spite of the lock.
    pub older_providers: Vec<u32>,
    /// The providers that have not confirmed the lock. They learn of it from the indexer.
    pub unconfirmed_providers: Vec<u32>,
    /// Whether the indexer is of an older release, and neither repairs nor pays for the data that the lock keeps.
    pub has_older_indexer: bool,
    /// The Unix time from which older holders delete the state before a large removal, or else any freed data.
    pub deletes_from: u64,
    /// The Unix time by which older holders have deleted all that was freed before the lock.
    pub deletes_until: u64,
}

/// What a holder has answered when it was asked whether it pins the vault's freed data.
enum LockSupport {
    Confirmed,
    /// The holder does not know the request.
    OlderRelease,
    /// The holder cannot be reached, or does not pin yet.
    Unconfirmed,
}

/// Asks the present holders and the indexer, just after the owner has locked the vault.
pub(crate) async fn gaps(vault: &Vault) -> LockGaps {
    let providers = vault.journal.holders.present_providers();
    let indexer = vault.indexer();
    let asking_holders = join_all(providers.iter().map(|provider| ask(vault, *provider)));
    let (answers, indexers_answer) = tokio::join!(asking_holders, indexer.pinning());
    let locked_at = Timestamp::now();
    let mut gaps = LockGaps {
        older_providers: Vec::new(),
        unconfirmed_providers: Vec::new(),
        has_older_indexer: matches!(indexers_answer, Ok(None)),
        deletes_from: locked_at.as_secs(),
        deletes_until: (locked_at + RETENTION).as_secs(),
    };
    for (provider, support) in providers.into_iter().zip(answers) {
        match support {
            LockSupport::Confirmed => {}
            LockSupport::OlderRelease => gaps.older_providers.push(provider.0),
            LockSupport::Unconfirmed => gaps.unconfirmed_providers.push(provider.0),
        }
    }
    // The state before the first damage, a large removal or overwrite, lasts for as long as that can be undone.
    // If the journal cannot be read, the earlier date stands.
    if !gaps.older_providers.is_empty()
        && let Ok(watch) = damage::follow(vault, undo::time(vault).await).await
        && let Some(first) = watch.damages().first()
    {
        gaps.deletes_from = first.undo_until.clamp(gaps.deletes_from, gaps.deletes_until);
    }
    gaps
}

async fn ask(vault: &Vault, provider: ProviderId) -> LockSupport {
    let Some(holder) = vault.journal.holders.present(provider) else { return LockSupport::Unconfirmed };
    match holder.pinning().await {
        Ok(Some(Pinning { is_active: true })) => LockSupport::Confirmed,
        Ok(None) => LockSupport::OlderRelease,
        Ok(Some(Pinning { is_active: false })) | Err(_) => LockSupport::Unconfirmed,
    }
}
