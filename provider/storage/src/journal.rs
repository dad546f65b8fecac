//! A vault's journal. No commit is ever replaced.

use alloy::primitives::B256;
use futures::TryStreamExt as _;
use iono_storage_api::database::{self, integer};
use iono_storage_api::{Code, PAGE_BYTES, PAGE_ITEMS, Refusal};
use iono_telemetry::fail_point;
use iono_vault::{Commit, Custody, Head, Signed, Slice, decode, encode};
use sqlx::SqliteConnection;

use crate::node::{Node, Vault, head};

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
            insert(&mut writing, vault.id, signed, checked).await?;
        }
        for piece in last.added.iter().flat_map(Slice::pieces) {
            let row = sqlx::query(
                "SELECT 1 FROM pieces WHERE vault = ? AND root = ? AND is_committed AND NOT is_damaged",
            );
            let row = row.bind(&vault.id[..]).bind(&piece.root[..]).fetch_optional(&mut *writing).await?;
            pieces.extend((row.is_some() && self.files.has(vault.id, piece.root)).then_some(*piece));
        }
        fail_point("storage.before_commit");
        writing.commit().await?;
        fail_point("storage.after_commit");
        Ok(Signed::new(&Custody { vault: vault.id, head: Some(*head), pieces }, &self.key))
    }

    /// A page of at most `count` commits with numbers above `after`.
    pub(crate) async fn commits(
        &self,
        vault: B256,
        after: u64,
        count: usize,
    ) -> Result<Vec<Signed<Commit>>, Refusal> {
        let rows = sqlx::query_scalar(
            "SELECT body FROM commits WHERE vault = ? AND number > ? ORDER BY number LIMIT ?",
        );
        let rows = rows.bind(&vault[..]).bind(integer(after)).bind(count as i64);
        let (mut rows, mut page, mut bytes) = (rows.fetch(&self.database), Vec::new(), 0);
        while bytes < PAGE_BYTES {
            let Some(body): Option<Vec<u8>> = rows.try_next().await? else { break };
            bytes += body.len();
            page.push(decode(&body)?);
        }
        Ok(page)
    }
}

/// Does nothing if the journal has the commit already.
async fn insert(
    writing: &mut SqliteConnection,
    vault: B256,
    signed: &Signed<Commit>,
    (commit, after): &(Commit, Head),
) -> Result<(), Refusal> {
    let (present, number) = (head(&mut *writing, vault).await?, integer(after.number));
    if present.number < commit.previous.number {
        return Err(Code::Behind.because(format_args!("the journal ends with commit {}", present.number)));
    }
    if present != commit.previous {
        let known = sqlx::query("SELECT 1 FROM commits WHERE vault = ? AND number = ? AND hash = ?");
        let known =
            known.bind(&vault[..]).bind(number).bind(&after.hash[..]).fetch_optional(&mut *writing).await?;
        return known.map(drop).ok_or_else(|| Code::Conflict.because("the journal has another commit there"));
    }
    let body = encode(signed);
    let count = sqlx::query("UPDATE vaults SET journal_bytes = journal_bytes + ? WHERE vault = ?");
    count.bind(body.len() as i64).bind(&vault[..]).execute(&mut *writing).await?;
    let insert = sqlx::query("INSERT INTO commits (vault, number, hash, body) VALUES (?, ?, ?, ?)");
    insert.bind(&vault[..]).bind(number).bind(&after.hash[..]).bind(body).execute(&mut *writing).await?;
    for slice in &commit.added {
        for piece in slice.pieces() {
            let add = sqlx::query(
                "INSERT OR IGNORE INTO named_pieces (vault, root, slice, size, is_temporary) VALUES (?, ?, ?, ?, ?)",
            );
            let add = add.bind(&vault[..]).bind(&piece.root[..]).bind(&slice.piece.root[..]);
            add.bind(piece.size).bind(slice.is_temporary).execute(&mut *writing).await?;
        }
    }
    for root in &commit.freed {
        let free = sqlx::query(
            "UPDATE named_pieces INDEXED BY pieces_of_slices SET is_freed = 1 WHERE vault = ? AND slice = ?",
        );
        free.bind(&vault[..]).bind(&root[..]).execute(&mut *writing).await?;
    }
    Ok(())
}
