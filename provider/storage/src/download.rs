//! Sends ranges of pieces with their proofs, as long as the readers sign receipts for them.
//!
//! A *receipt* is a reader's signature for the bytes that it has got, and traffic is paid only by receipts. So a reader
//! has an *allowance* of 64 MiB without one. Its receipts restore the allowance, and so does each periodic round of the
//! holder.

use std::ops::Range;
use std::sync::Arc;

use alloy::primitives::B256;
use bytes::Bytes;
use iono_storage_api::server::Caller;
use iono_storage_api::{Code, PAGE_ITEMS, ServiceError, database, require_unlocked};
use iono_time::Timestamp;
use iono_vault::{Piece, Receipt, Recycled, Signed};
use tokio::sync::Semaphore;
use tracing::Instrument as _;

use crate::admission::{self, Charge, Read, Reader};
use crate::parts::Parts;
use crate::signable::Signable;
use crate::unreceipted::Unreceipted;
use crate::vault::Vault;
use crate::{receipts, undo};

/// Largest number of reads from the disk at the same time.
const MAX_PARALLEL_READS: usize = 8;

pub(crate) struct Downloads {
    parts: Arc<Parts>,
    read_permits: Semaphore,
    unreceipted: Unreceipted,
    signable: Signable,
}

impl Downloads {
    pub(crate) fn new(parts: Arc<Parts>) -> Self {
        Self {
            parts,
            read_permits: Semaphore::new(MAX_PARALLEL_READS),
            unreceipted: Unreceipted::default(),
            signable: Signable::default(),
        }
    }

    /// Returns a range with its proof.
    pub(crate) async fn read(&self, caller: Caller, id: B256, read: Read) -> Result<Bytes, ServiceError> {
        let (vault, piece) =
            Vault::load_with_piece(&self.parts.database, id, read.root, read.has_form_of_audit()).await?;
        vault.require_access(caller)?;
        let piece = piece.ok_or_else(|| Code::UnknownPiece.because("the holder has no such piece"))?;
        let Charge { allowance, bytes } =
            admission::admit_read(&read, reader_of(caller, &vault)?, piece, &vault.account)?;
        let _permit = self.read_permits.acquire().await;
        self.unreceipted.take(id, allowance, bytes)?;
        self.signable.add_sent(id, bytes);
        // A task of its own does the reading, since a bad sector can take longer to fail than the caller waits.
        let proof =
            tokio::spawn(prove_as_asked(Arc::clone(&self.parts), id, piece, read).in_current_span()).await?;
        match proof {
            Ok(_) => metrics::counter!("iono_storage_sent_bytes_total").increment(bytes),
            Err(_) => self.unreceipted.restore(id, allowance, bytes),
        }
        proof
    }

    /// Keeps a receipt of the caller, who may then read as much again.
    pub(crate) async fn take_receipt(
        &self,
        caller: Caller,
        vault: &Vault,
        signed: Signed<Receipt>,
    ) -> Result<(), ServiceError> {
        let reader = reader_of(caller, vault)?;
        let readers_key = match reader {
            Reader::Vault => vault.readers_key(),
            Reader::Indexer => vault.indexer_key(),
        };
        let receipt = signed.verify(&readers_key)?;
        admission::admit_receipt(&receipt, vault.id, self.parts.key.public(), Timestamp::now())?;
        // A caller that may have stolen the vault's credential can sign only for about what was sent. It could
        // otherwise run up a debt that locks the owner out.
        let limit = undo::is_restricted(vault, caller).then_some(&self.signable);
        let new_bytes = receipts::keep(&self.parts.database, &receipt, &signed, limit).await?;
        self.unreceipted.restore(vault.id, reader.allowance(), new_bytes);
        Ok(())
    }

    /// Forgets what has been sent without a receipt.
    pub(crate) fn renew_allowances(&self) {
        self.unreceipted.clear();
        self.signable.begin_round();
    }

    /// A page of the roots of undamaged pieces that a commit names: those in use, or those that are freed or released.
    pub(crate) async fn roots(
        &self,
        vault: B256,
        after: B256,
        is_unused: bool,
    ) -> Result<Vec<B256>, ServiceError> {
        let roots: Vec<Vec<u8>> = sqlx::query_scalar(
            "SELECT root FROM pieces WHERE vault = ? AND root > ? AND is_committed AND NOT is_damaged AND is_live <> ?
             ORDER BY root LIMIT ?",
        )
        .bind(&vault[..])
        .bind(&after[..])
        .bind(is_unused)
        .bind(PAGE_ITEMS as i64)
        .fetch_all(&self.parts.database)
        .await?;
        roots.iter().map(|root| database::hash(root)).collect()
    }
}

/// Whether a caller with access to the vault reads for the owner, or is the indexer. The vault's own key is refused
/// while the owner has locked the vault.
fn reader_of(caller: Caller, vault: &Vault) -> Result<Reader, ServiceError> {
    if caller.is(&vault.descriptor().key) {
        require_unlocked(vault.undo_time())?;
    }
    Ok(if caller.is(&vault.readers_key()) { Reader::Vault } else { Reader::Indexer })
}

async fn prove_as_asked(
    parts: Arc<Parts>,
    vault: B256,
    piece: Piece,
    read: Read,
) -> Result<Bytes, ServiceError> {
    if read.is_unchecked {
        let files = parts.files.clone();
        let range = read.range.clone();
        let proof = tokio::task::spawn_blocking(move || files.prove_unchecked(vault, piece, &range)).await?;
        if let Some(proof) = proof {
            return Ok(Bytes::from_owner(Recycled(proof)));
        }
    }
    prove_or_mark_damaged(parts, vault, piece, read.range).await
}

/// Reads a range with its proof. A damaged piece leaves the holder's list, so that the indexer replaces it. Its file
/// stays for what is still readable, and the module `recheck` tries it again.
pub(crate) async fn prove_or_mark_damaged(
    parts: Arc<Parts>,
    vault: B256,
    piece: Piece,
    range: Range<u32>,
) -> Result<Bytes, ServiceError> {
    let files = parts.files.clone();
    let proof = tokio::task::spawn_blocking(move || files.prove(vault, piece, &range)).await??;
    if let Some(proof) = proof {
        return Ok(Bytes::from_owner(Recycled(proof)));
    }
    let marked =
        sqlx::query("UPDATE pieces SET is_damaged = 1 WHERE vault = ? AND root = ? AND NOT is_damaged")
            .bind(&vault[..])
            .bind(&piece.root[..])
            .execute(&parts.database)
            .await?;
    if marked.rows_affected() > 0 {
        tracing::error!(%vault, root = %piece.root, "a piece is damaged or missing: check the disk");
        metrics::counter!("iono_storage_damaged_pieces_total").increment(1);
    }
    Err(Code::Damaged.because("the holder's copy is damaged"))
}
