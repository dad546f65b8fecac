//! Sends pieces, and takes the receipts for them.

use std::ops::Range;

use alloy::primitives::B256;
use iono_identity::unix_now;
use iono_storage_api::database::{self, integer};
use iono_storage_api::server::Caller;
use iono_storage_api::{Code, PAGE_ITEMS, Refusal};
use iono_vault::{GRACE, MAX_CLOCK_SKEW, PROOF_BLOCK_BYTES, Piece, Receipt, Session, Signed, decode, encode};
use sqlx::SqlitePool;

use crate::files::PieceFiles;
use crate::node::{Node, Vault};
use crate::unreceipted::Reader;

/// Reads at a time.
pub(crate) const MAX_READS: usize = 8;
/// Of a vault, that began in the last hour.
const MAX_SESSIONS: u64 = 20_000;

fn reader(caller: Caller, vault: &Vault) -> Reader {
    if caller.is(&vault.descriptor().key) { Reader::Vault } else { Reader::Indexer }
}

impl Node {
    pub(crate) async fn roots(
        &self,
        vault: B256,
        after: B256,
        is_unused: bool,
    ) -> Result<Vec<B256>, Refusal> {
        let page = sqlx::query_scalar(
            "SELECT root FROM pieces WHERE vault = ? AND root > ? AND is_committed AND NOT is_damaged AND is_live <> ? ORDER BY root LIMIT ?",
        );
        let page: Vec<Vec<u8>> = page
            .bind(&vault[..])
            .bind(&after[..])
            .bind(is_unused)
            .bind(PAGE_ITEMS as i64)
            .fetch_all(&self.database)
            .await?;
        page.iter().map(|root| database::hash(root)).collect()
    }

    /// A range with its proof. Audits go on while the vault is in arrears, since rent is paid only after them.
    pub(crate) async fn read(
        &self,
        (caller, id): (Caller, B256),
        root: B256,
        range: Range<u32>,
        is_audit: bool,
    ) -> Result<Vec<u8>, Refusal> {
        let (vault, piece) = Vault::load_with_piece(&self.database, id, root).await?;
        vault.require_access(caller)?;
        let piece = piece.ok_or_else(|| Code::UnknownPiece.because("the holder has no such piece"))?;
        if !piece.contains(&range) {
            return Err(Code::Invalid.because("the range is outside the piece"));
        }
        let (reader, bytes) = match reader(caller, &vault) {
            Reader::Indexer if is_audit && range.len() == 1 => (Reader::Audit, PROOF_BLOCK_BYTES.into()),
            _ if vault.account.is_in_arrears => {
                return Err(Code::Unpaid.because("the vault owes the holder money"));
            }
            reader => (reader, piece.sent_bytes(&range)),
        };
        let _turn = self.reads.acquire().await;
        self.unreceipted.add((id, reader), bytes)?;
        // In a task of its own, since a bad sector can take longer to fail than the caller waits.
        let reading = prove_or_mark(self.files.clone(), self.database.clone(), id, piece, range);
        let proof = tokio::spawn(reading).await?;
        match proof {
            Ok(_) => metrics::counter!("iono_storage_sent_bytes_total").increment(bytes),
            Err(_) => self.unreceipted.subtract((id, reader), bytes),
        }
        proof
    }

    /// Keeps the highest receipt of each session.
    pub(crate) async fn take_receipt(
        &self,
        caller: Caller,
        vault: &Vault,
        signed: Signed<Receipt>,
    ) -> Result<(), Refusal> {
        let reader = reader(caller, vault);
        let receipt = signed.verify(&if reader == Reader::Vault {
            vault.descriptor().key
        } else {
            vault.indexer_key()
        })?;
        if (receipt.vault, receipt.holder) != (vault.id, self.key.public()) || receipt.bytes >= 1 << 44 {
            return Err(Code::Invalid.because("the receipt is not for this holder and vault, or too large"));
        }
        require_recent(receipt.session.began_at())?;
        let (mut writing, session) = (database::write(&self.database).await?, integer(receipt.session.0));
        let known = sqlx::query_scalar("SELECT bytes FROM receipts WHERE vault = ? AND session = ?");
        let known: Option<u64> =
            known.bind(&vault.id[..]).bind(session).fetch_optional(&mut *writing).await?;
        if known.is_none() {
            let recent = sqlx::query_scalar("SELECT COUNT(*) FROM receipts WHERE vault = ? AND session > ?");
            let recent =
                recent.bind(&vault.id[..]).bind(integer(Session::first_at(unix_now() - MAX_CLOCK_SKEW).0));
            if MAX_SESSIONS <= recent.fetch_one(&mut *writing).await? {
                return Err(Code::Full.because("the vault has had too many readers in this hour"));
            }
        }
        let more = receipt.bytes.saturating_sub(known.unwrap_or(0));
        if more > 0 {
            let save = sqlx::query(
                "REPLACE INTO receipts VALUES (?1, ?2, ?3, ?4); UPDATE vaults SET sent = sent + ?5 WHERE vault = ?1",
            );
            let save =
                save.bind(&vault.id[..]).bind(session).bind(integer(receipt.bytes)).bind(encode(&signed));
            save.bind(integer(more)).execute(&mut *writing).await?;
        }
        writing.commit().await?;
        self.unreceipted.subtract((vault.id, reader), more);
        Ok(())
    }

    pub(crate) async fn receipts(
        &self,
        vault: B256,
        after: Session,
    ) -> Result<Vec<Signed<Receipt>>, Refusal> {
        let page = sqlx::query_scalar(
            "SELECT body FROM receipts WHERE vault = ? AND session > ? ORDER BY session LIMIT ?",
        );
        let page: Vec<Vec<u8>> = page
            .bind(&vault[..])
            .bind(integer(after.0))
            .bind(PAGE_ITEMS as i64)
            .fetch_all(&self.database)
            .await?;
        Ok(page.iter().map(|body| decode(body)).collect::<Result<_, _>>()?)
    }

    pub(crate) async fn remove_old_receipts(&self) -> Result<(), Refusal> {
        let first = Session::first_at(unix_now().saturating_sub(GRACE));
        sqlx::query("DELETE FROM receipts WHERE session < ?")
            .bind(integer(first.0))
            .execute(&self.database)
            .await?;
        Ok(())
    }
}

/// A range with its proof. A damaged piece leaves the holder's list, so that the indexer replaces it. Its file stays for
/// what is still readable.
async fn prove_or_mark(
    files: PieceFiles,
    database: SqlitePool,
    vault: B256,
    piece: Piece,
    range: Range<u32>,
) -> Result<Vec<u8>, Refusal> {
    let proof = tokio::task::spawn_blocking(move || files.prove(vault, piece, &range)).await??;
    if let Some(proof) = proof {
        return Ok(proof);
    }
    let mark =
        sqlx::query("UPDATE pieces SET is_damaged = 1 WHERE vault = ? AND root = ? AND NOT is_damaged");
    let marked = mark.bind(&vault[..]).bind(&piece.root[..]).execute(&database).await?;
    if marked.rows_affected() > 0 {
        tracing::error!(%vault, root = %piece.root, "a piece is damaged or missing: check the disk");
        metrics::counter!("iono_storage_damaged_pieces_total").increment(1);
    }
    Err(Code::Damaged.because("the holder's copy is damaged"))
}

/// For the time in a grant or a receipt.
pub(crate) fn require_recent(time: u64) -> Result<(), Refusal> {
    match time.abs_diff(unix_now()) {
        ..=MAX_CLOCK_SKEW => Ok(()),
        apart => {
            Err(Code::Invalid
                .because(format_args!("the clocks are {} minutes apart: set the time", apart / 60)))
        }
    }
}
