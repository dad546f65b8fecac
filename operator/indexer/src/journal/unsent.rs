//! Finds a last commit that reached no holder, and whose new pieces the holders have deleted since. That can happen
//! with an indexer or a holder of release 0.3.0, which knows no promises to keep pieces until their commit arrives.
//! Sent now, such a commit would free old data although the data that replaces it is gone.

use std::collections::BTreeMap;

use iono_primitives::ProviderId;
use iono_storage_api::ServiceError;
use iono_storage_rules::holders::repair::is_beyond_repair;
use iono_storage_rules::journal::CatchUp;
use iono_vault::{Head, Slice};

use crate::vault::Vault;

/// Whether the index ends with such a commit. `heads` are those of the holders that answer, by provider.
pub(super) async fn has_lost_pieces(
    vault: &Vault,
    rule: CatchUp,
    heads: &BTreeMap<ProviderId, Head>,
) -> Result<bool, ServiceError> {
    let commits = &vault.index.commits;
    let number = commits.head().await?.number;
    let Some(last) = commits.page(number.saturating_sub(1), number).await?.pop() else { return Ok(false) };
    let commit = last.verify(&vault.descriptor().key)?;
    let announced: Vec<Head> = heads.values().copied().collect();
    if !rule.is_unsent(commit.previous, &announced) {
        return Ok(false);
    }
    for slice in &commit.added {
        if is_lost(vault, slice, heads).await {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Whether the holders that answer show the slice to be beyond repair. If it can be repaired, its commit is kept, since
/// a holder that is away may have that commit.
async fn is_lost(vault: &Vault, slice: &Slice, heads: &BTreeMap<ProviderId, Head>) -> bool {
    let mut proofs = Vec::new();
    for (piece_number, piece) in slice.pieces().iter().enumerate() {
        for provider in slice.providers_of(piece_number) {
            if heads.contains_key(&provider)
                && let Ok(holder) = vault.members.holder(provider)
            {
                proofs.push(holder.audit(*piece, 0).await.map_err(|error| error.code));
            }
        }
    }
    is_beyond_repair(slice, &proofs)
}
