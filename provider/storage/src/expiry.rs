//! Everything that deletes. Without the vault's word, a lasting piece stays for 30 days at least.

use alloy::primitives::B256;
use iono_storage_api::{Code, Refusal, database};
use iono_vault::{GRACE, RETENTION};
use sqlx::SqliteConnection;

use crate::node::Node;

/// Pieces that are removed in one transaction.
const BATCH: i64 = 200;

impl Node {
    /// Removes pieces that have been freed, released, or in no commit for long enough; freed temporary ones at once.
    pub(crate) async fn expire(&self, vault: B256, now: u64) -> Result<(), Refusal> {
        let mark = sqlx::query(
            "UPDATE pieces SET unused_since = ? WHERE vault = ? AND unused_since IS NULL AND (is_freed OR is_released OR NOT is_committed)",
        );
        mark.bind(database::integer(now)).bind(&vault[..]).execute(&self.database).await?;
        let mut after = Vec::new();
        loop {
            let mut writing = database::write(&self.database).await?;
            let old = sqlx::query_scalar(
                "SELECT root FROM pieces p WHERE vault = ? AND root > ? AND (unused_since <= IIF(is_released AND NOT is_freed, ?, ?)
                 OR is_freed AND EXISTS (SELECT 1 FROM named_pieces WHERE vault = p.vault AND root = p.root AND is_temporary))
                 ORDER BY root LIMIT ?",
            );
            let old = old
                .bind(&vault[..])
                .bind(after)
                .bind(database::integer(now.saturating_sub(GRACE)))
                .bind(database::integer(now.saturating_sub(RETENTION)))
                .bind(BATCH);
            let mut old: Vec<Vec<u8>> = old.fetch_all(&mut *writing).await?;
            self.remove(&mut writing, vault, &old).await?;
            writing.commit().await?;
            let Some(last) = old.pop() else { return Ok(()) };
            after = last;
        }
    }

    /// Makes room among the pieces that no commit names, with those that an earlier round has seen. A commit that comes
    /// for one of them after all is not acknowledged for it.
    pub(crate) async fn remove_oldest_uncommitted(&self, vault: B256) -> Result<(), Refusal> {
        let mut writing = database::write(&self.database).await?;
        let old = sqlx::query_scalar(
            "SELECT root FROM pieces WHERE vault = ? AND NOT is_committed AND unused_since IS NOT NULL ORDER BY unused_since LIMIT 8",
        );
        let old: Vec<Vec<u8>> = old.bind(&vault[..]).fetch_all(&mut *writing).await?;
        if old.is_empty() {
            return Err(Code::Full.because("the vault has too many unfinished uploads; try again in an hour"));
        }
        self.remove(&mut writing, vault, &old).await?;
        Ok(writing.commit().await?)
    }

    /// Deletes those of temporary slices at once. The others stay readable and billed until they expire, since an
    /// indexer could lie about the other copies.
    pub(crate) async fn release(&self, vault: B256, roots: Vec<B256>) -> Result<(), Refusal> {
        let mut writing = database::write(&self.database).await?;
        for root in roots {
            let temporary =
                sqlx::query("SELECT 1 FROM named_pieces WHERE vault = ? AND root = ? AND is_temporary");
            if temporary.bind(&vault[..]).bind(&root[..]).fetch_optional(&mut *writing).await?.is_some() {
                self.remove(&mut writing, vault, &[root.to_vec()]).await?;
            } else {
                let mark = sqlx::query(
                    "UPDATE pieces SET is_released = 1 WHERE vault = ? AND root = ? AND is_committed",
                );
                mark.bind(&vault[..]).bind(&root[..]).execute(&mut *writing).await?;
            }
        }
        Ok(writing.commit().await?)
    }

    pub(crate) async fn remove_vault(&self, vault: B256) -> Result<(), Refusal> {
        let files = self.files.clone();
        tokio::task::spawn_blocking(move || files.remove_vault(vault)).await??;
        let all = sqlx::query(
            "DELETE FROM pieces WHERE vault = ?1; DELETE FROM receipts WHERE vault = ?1; DELETE FROM named_pieces WHERE vault = ?1;
             DELETE FROM commits WHERE vault = ?1; DELETE FROM vaults WHERE vault = ?1",
        );
        let mut writing = database::write(&self.database).await?;
        all.bind(&vault[..]).execute(&mut *writing).await?;
        Ok(writing.commit().await?)
    }

    /// At the start: removes what a crash has left of uploads.
    pub(crate) async fn remove_interrupted(&self) -> Result<(), Refusal> {
        for (path, vault, root) in self.files.interrupted()? {
            let row = sqlx::query("SELECT 1 FROM pieces WHERE vault = ? AND root = ?")
                .bind(&vault[..])
                .bind(&root[..]);
            if row.fetch_optional(&self.database).await?.is_none() {
                self.files.remove(vault, root)?;
            }
            std::fs::remove_file(path)?;
        }
        Ok(())
    }

    /// Within a transaction, so that no commit names a piece meanwhile.
    async fn remove(
        &self,
        writing: &mut SqliteConnection,
        vault: B256,
        roots: &[Vec<u8>],
    ) -> Result<(), Refusal> {
        for root in roots {
            let hash = database::hash(root)?;
            tokio::task::block_in_place(|| self.files.remove(vault, hash))?;
            sqlx::query("DELETE FROM pieces WHERE vault = ? AND root = ?")
                .bind(&vault[..])
                .bind(root)
                .execute(&mut *writing)
                .await?;
        }
        Ok(())
    }
}
