//! Appends to a vault's journal, and reads its pieces.

use std::ops::Range;

use alloy::primitives::B256;
use iono_storage_api::{Code, PAGE_ITEMS, Refusal, database};
use iono_telemetry::fail_point;
use iono_vault::{Commit, Custody, Piece, Signed};

use crate::node::{Node, Vault};

/// Reads at a time.
pub(crate) const MAX_READS: usize = 8;
/// The disk keeps this much for the database, which also has to record deletions.
const MIN_FREE_BYTES: u64 = 16 << 20;

impl Node {
    /// Syncs the commits, and states which pieces of the last one it has.
    pub(crate) async fn append(
        &self,
        vault: &Vault,
        commits: Vec<Signed<Commit>>,
    ) -> Result<Signed<Custody>, Refusal> {
        vault.require_paid()?;
        if self.files.available()? < MIN_FREE_BYTES || commits.len() > PAGE_ITEMS {
            return Err(Code::Full.because("the holder has no room for the commits"));
        }
        let checked = commits
            .iter()
            .map(|commit| commit.check(&vault.descriptor().key))
            .collect::<Result<Vec<_>, _>>()?;
        let (last, head) = checked.last().ok_or_else(|| Code::Invalid.because("there is no commit"))?;
        let (mut writing, mut pieces) = (database::write(&self.database).await?, Vec::new());
        for (signed, checked) in commits.iter().zip(&checked) {
            database::append(&mut writing, vault.id, signed, checked).await?;
        }
        for piece in last.added.iter().map(|slice| slice.piece) {
            let row = sqlx::query("SELECT 1 FROM pieces WHERE vault = ? AND root = ? AND is_committed");
            let row = row.bind(&vault.id[..]).bind(&piece.root[..]).fetch_optional(&mut *writing).await?;
            pieces.extend((row.is_some() && self.files.has(vault.id, piece.root)).then_some(piece));
        }
        fail_point("storage.before_commit");
        writing.commit().await?;
        fail_point("storage.after_commit");
        Ok(Signed::new(&Custody { vault: vault.id, head: Some(*head), pieces }, &self.key))
    }

    pub(crate) async fn roots(&self, vault: B256, after: B256) -> Result<Vec<B256>, Refusal> {
        let page = sqlx::query_scalar(
            "SELECT root FROM pieces WHERE vault = ? AND root > ? AND is_committed AND NOT is_freed ORDER BY root LIMIT ?",
        );
        let page: Vec<Vec<u8>> =
            page.bind(&vault[..]).bind(&after[..]).bind(PAGE_ITEMS as i64).fetch_all(&self.database).await?;
        page.iter().map(|root| database::hash(root)).collect()
    }

    /// A range with its proof. A piece that is found damaged leaves the list, so that the indexer replaces it. Its
    /// file stays for what is still readable.
    pub(crate) async fn read(&self, vault: B256, root: B256, range: Range<u32>) -> Result<Vec<u8>, Refusal> {
        let size = sqlx::query_scalar("SELECT size FROM pieces WHERE vault = ? AND root = ?")
            .bind(&vault[..])
            .bind(&root[..]);
        let size = size.fetch_optional(&self.database).await?;
        let piece = Piece {
            root,
            size: size.ok_or_else(|| Code::UnknownPiece.because("the holder has no such piece"))?,
        };
        if !piece.contains(&range) {
            return Err(Code::Invalid.because("the range is outside the piece"));
        }
        let (_turn, files, bytes) = (self.reads.acquire().await, self.files.clone(), range.len() as u64);
        if let Some(proof) = tokio::task::spawn_blocking(move || files.prove(vault, piece, &range)).await?? {
            metrics::counter!("iono_storage_sent_bytes_total").increment(bytes);
            return Ok(proof);
        }
        tracing::error!(%vault, %root, "a piece is damaged or missing: check the disk");
        metrics::counter!("iono_storage_damaged_pieces_total").increment(1);
        self.note_damage(vault, root).await?;
        Err(Code::UnknownPiece.because("the holder's copy is damaged"))
    }
}
