//! Restores pieces that have too few copies.

use std::time::{Duration, Instant};

use alloy::primitives::B256;
use bytes::Bytes;
use futures::{StreamExt as _, stream};
use iono_storage_api::{Code, Refusal, Sources as _, read_piece};
use iono_telemetry::fail_point;
use iono_vault::{DATA_SHARDS, Piece, Slice, choose};

use crate::index::copies::PlacedCopy;
use crate::index::pieces::wanted_copies;
use crate::placement::MAX_COUNTED_FREE_BYTES;
use crate::vault::Vault;

/// Pieces that the indexer repairs at the same time, in all vaults together.
pub(crate) const MAX_PARALLEL_REPAIRS: usize = 4;
/// After this time a vault's repair pauses, so that heartbeats and rent have their turn.
pub(crate) const MAX_REPAIR_TIME: Duration = Duration::from_secs(600);

/// Repairs a vault's slices, those with the fewest copies first. It fails if any is left.
pub(crate) async fn repair(vault: &Vault) -> Result<(), Refusal> {
    vault.index.pieces.give_up_vanished_temporary().await?;
    let began_at = Instant::now();
    let mut outcome = Ok(());
    for copies in 0..vault.descriptor().replicas {
        let mut after = None;
        loop {
            let roots = vault.index.pieces.slices_to_repair(copies, after).await?;
            let Some(last) = roots.last() else { break };
            after = Some(*last);
            let repairs = stream::iter(roots).map(|root| repair_slice(vault, root));
            let results: Vec<_> = repairs.buffer_unordered(MAX_PARALLEL_REPAIRS).collect().await;
            for result in results {
                outcome = outcome.and(result);
            }
            if began_at.elapsed() > MAX_REPAIR_TIME {
                return Err(Code::Unavailable.because("more slices wait for their repair"));
            }
        }
    }
    outcome
}

async fn repair_slice(vault: &Vault, root: B256) -> Result<(), Refusal> {
    let slice = match vault.index.pieces.slice(root).await {
        Ok(slice) => slice,
        // It has been freed meanwhile.
        Err(refusal) if refusal.code == Code::UnknownPiece => return Ok(()),
        Err(refusal) => return Err(refusal),
    };
    let copies = vault.index.copies.of_slice(&slice).await?;
    let counted_holders = vault.members.counted();
    let wanted = usize::from(wanted_copies(&slice, &vault.descriptor()));
    // Such a slice cannot be restored, and reading its shards would only cost traffic.
    if !slice.shards.is_empty() && copies.len() < DATA_SHARDS {
        let message = format!("slice {} has fewer than six shards", slice.piece.root);
        return Err(Code::Unavailable.because(message));
    }
    let mut targets = choose_targets(vault, &slice, &copies);
    for (piece_number, piece) in slice.pieces().iter().enumerate() {
        let counts = |copy: &&PlacedCopy| copy.root == piece.root && counted_holders.contains(&copy.provider);
        let present = copies.iter().filter(counts).count();
        if present < wanted {
            copy_piece(vault, &slice, piece_number, wanted - present, &mut targets).await?;
        }
    }
    Ok(())
}

/// The holders that can take a piece of the slice, in a random order that prefers those with much room.
fn choose_targets(vault: &Vault, slice: &Slice, copies: &[PlacedCopy]) -> Vec<u32> {
    let piece_bytes = u64::from(slice.pieces()[0].size);
    let mut weighted = Vec::new();
    for (provider, member) in vault.members.all() {
        // No holder gets two pieces of one slice, or its loss would take both.
        let has_a_piece = copies.iter().any(|copy| copy.provider == provider);
        if member.health().counts() && !vault.members.is_failing(provider) && !has_a_piece {
            let room = member.free_bytes.min(MAX_COUNTED_FREE_BYTES).saturating_sub(piece_bytes);
            weighted.push((provider, room as f64));
        }
    }
    choose(weighted, usize::MAX, &mut rand::rng())
}

/// Reads a piece and gives it to the first `missing` of the `targets` that take it. Each that is tried leaves the list.
async fn copy_piece(
    vault: &Vault,
    slice: &Slice,
    piece_number: usize,
    mut missing: usize,
    targets: &mut Vec<u32>,
) -> Result<(), Refusal> {
    let mut last_refusal = Code::Unavailable.because("a slice needs a repair, and no other holder has room");
    if targets.is_empty() {
        return Err(last_refusal);
    }
    let _permit = vault.parts.repair_permits.acquire().await;
    let piece = slice.pieces()[piece_number];
    let data = read_whole_piece(vault, slice, piece_number).await?;
    while missing > 0 && !targets.is_empty() {
        let provider = targets.remove(0);
        let reason = match vault.members.holder(provider)?.store(&[], piece, data.clone()).await {
            Ok(has_signed) if has_signed == [true] => {
                fail_point("indexer.after_copy");
                vault.index.copies.add(provider, piece.root).await?;
                metrics::counter!("iono_indexer_repaired_bytes_total").increment(piece.size.into());
                missing -= 1;
                continue;
            }
            Ok(_) => "it signed nothing".to_owned(),
            Err(refusal) => refusal.message,
        };
        vault.members.note_failure(provider);
        last_refusal = Code::Unavailable.because(format_args!("provider {provider} takes no copy: {reason}"));
    }
    if missing == 0 { Ok(()) } else { Err(last_refusal) }
}

async fn read_whole_piece(vault: &Vault, slice: &Slice, piece_number: usize) -> Result<Bytes, Refusal> {
    let piece = slice.pieces()[piece_number];
    let data = read_piece(&vault.members, slice, piece_number, 0..piece.size).await?;
    // A shard may have been computed from the others, and nothing proves that the owner coded them rightly.
    if !slice.shards.is_empty() && Piece::of(&data) != piece {
        let message = format!("the shards of slice {} do not fit each other", slice.piece.root);
        return Err(Code::Invalid.because(message));
    }
    Ok(data)
}
