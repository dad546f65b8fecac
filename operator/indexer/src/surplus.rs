//! Releases copies that are not needed: those that are too many, as after a holder has come back, and those of temporary
//! slices that have served their purpose.

use std::cmp::Reverse;

use alloy::primitives::B256;
use iono_storage_api::{HolderHealth, Refusal};

use crate::index::pieces::SurplusPiece;
use crate::vault::Vault;

/// Has holders delete those of the slices that are temporary. One that does not answer does so after its next audit.
pub(crate) async fn delete_temporary(vault: &Vault, slice_roots: &[B256]) -> Result<(), Refusal> {
    for root in slice_roots {
        let is_temporary = vault.index.pieces.give_up_if_temporary(*root).await?;
        if !is_temporary {
            continue;
        }
        let slice = vault.index.pieces.slice(*root).await?;
        for copy in vault.index.copies.of_slice(&slice).await? {
            release_copy(vault, copy.provider, copy.root, is_temporary).await?;
        }
    }
    Ok(())
}

/// Releases surplus copies at the fullest healthy holders, after the others have proven that they have the piece.
pub(crate) async fn release_copies(vault: &Vault) -> Result<(), Refusal> {
    let surplus = vault.index.pieces.with_surplus().await?;
    let mut healthy = vault.members.all();
    healthy.retain(|_, member| member.health() == HolderHealth::Healthy);
    for SurplusPiece { piece, wanted_copies, is_temporary } in surplus {
        let mut providers = vault.index.copies.holders_of(piece.root).await?;
        providers.retain(|provider| healthy.contains_key(provider));
        providers.sort_by_key(|provider| Reverse(healthy[provider].free_bytes));
        let mut proven_copies = 0;
        for provider in providers {
            if proven_copies == wanted_copies {
                release_copy(vault, provider, piece.root, is_temporary).await?;
                continue;
            }
            let random_byte = rand::random_range(0..piece.size);
            if vault.members.holder(provider)?.audit(piece, random_byte).await.is_err() {
                break;
            }
            proven_copies += 1;
        }
    }
    Ok(())
}

/// Tells a holder that its copy is not needed. If the holder does not confirm that, the index keeps the copy.
async fn release_copy(vault: &Vault, provider: u32, root: B256, is_temporary: bool) -> Result<(), Refusal> {
    let Ok(holder) = vault.members.holder(provider) else { return Ok(()) };
    if holder.release(&[root]).await.is_err() {
        return Ok(());
    }
    if is_temporary {
        vault.index.copies.remove(provider, root).await
    } else {
        vault.index.unused.note_released(provider, root).await
    }
}
