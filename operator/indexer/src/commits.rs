//! A vault's journal in the index, with the slices and copies that follow from it.

use alloy::primitives::B256;
use futures::TryStreamExt as _;
use iono_storage_api::database::{hash, integer};
use iono_storage_api::{Code, PAGE_BYTES, PAGE_ITEMS, Refusal};
use iono_vault::{Commit, Head, RETENTION, Signed, Slice, decode, encode};
use sqlx::{AnyConnection, AnyExecutor};

use crate::database;
use crate::vault::Vault;

pub(crate) async fn head(database: impl AnyExecutor<'_>, vault: B256) -> Result<Head, Refusal> {
    let last = sqlx::query_as(
        "SELECT number, hash FROM index_commits WHERE vault = $1 ORDER BY number DESC LIMIT 1",
    );
    let last: Option<(i64, Vec<u8>)> = last.bind(&vault[..]).fetch_optional(database).await?;
    last.map_or(Ok(Head::default()), |(number, bytes)| {
        Ok(Head { number: number as u64, hash: hash(&bytes)? })
    })
}

impl Vault {
    pub(crate) async fn head(&self) -> Result<Head, Refusal> {
        head(self.database(), self.id).await
    }

    /// A page of the commits with numbers above `after`, up to `last`.
    pub(crate) async fn commits(&self, after: u64, last: u64) -> Result<Vec<Signed<Commit>>, Refusal> {
        let rows = sqlx::query_scalar(
            "SELECT body FROM index_commits WHERE vault = $1 AND number > $2 AND number <= $3 ORDER BY number",
        );
        let rows =
            rows.bind(&self.id[..]).bind(integer(after)).bind(integer(last.min(after + PAGE_ITEMS as u64)));
        let (mut rows, mut page, mut bytes) = (rows.fetch(self.database()), Vec::new(), 0);
        while bytes < PAGE_BYTES {
            let Some(body): Option<Vec<u8>> = rows.try_next().await? else { break };
            bytes += body.len();
            page.push(decode(&body)?);
        }
        Ok(page)
    }

    /// Appends those that are new, all or none. Returns the head of the last one.
    pub(crate) async fn store(&self, commits: &[Signed<Commit>]) -> Result<Head, Refusal> {
        let key = self.descriptor().key;
        let checked = commits.iter().map(|commit| commit.check(&key)).collect::<Result<Vec<_>, _>>()?;
        let mut writing = database::write(self.database()).await?;
        let mut present = head(&mut *writing, self.id).await?;
        for (signed, (commit, after)) in commits.iter().zip(&checked) {
            if present == commit.previous {
                self.insert(&mut writing, signed, commit, *after).await?;
                present = *after;
            } else if present.number < commit.previous.number {
                return Err(
                    Code::Behind.because(format_args!("the journal ends with commit {}", present.number))
                );
            } else {
                let known =
                    sqlx::query("SELECT 1 FROM index_commits WHERE vault = $1 AND number = $2 AND hash = $3");
                let known = known.bind(&self.id[..]).bind(integer(after.number)).bind(&after.hash[..]);
                known
                    .fetch_optional(&mut *writing)
                    .await?
                    .ok_or_else(|| Code::Conflict.because("the journal has another commit there"))?;
            }
        }
        writing.commit().await?;
        Ok(checked.last().map(|(_, head)| *head).unwrap_or_default())
    }

    /// A slice that is not freed.
    pub(crate) async fn slice(&self, root: &[u8]) -> Result<Slice, Refusal> {
        let record = sqlx::query_scalar("SELECT record FROM index_slices WHERE vault = $1 AND root = $2");
        let record: Option<Vec<u8>> =
            record.bind(&self.id[..]).bind(root).fetch_optional(self.database()).await?;
        Ok(decode(&record.ok_or_else(|| Code::UnknownPiece.because("the vault has no such slice"))?)?)
    }

    pub(crate) async fn clear_journal(&self) -> Result<(), Refusal> {
        tracing::warn!(vault = %self.id, "the holders have another journal; reading it anew");
        let mut writing = database::write(self.database()).await?;
        for statement in [
            "DELETE FROM index_commits WHERE vault = $1",
            "DELETE FROM index_slices WHERE vault = $1",
            "DELETE FROM index_pieces WHERE vault = $1",
            "DELETE FROM index_copies WHERE vault = $1",
            "UPDATE index_vaults SET journal_bytes = 0 WHERE vault = $1",
        ] {
            sqlx::query(statement).bind(&self.id[..]).execute(&mut *writing).await?;
        }
        Ok(writing.commit().await?)
    }

    async fn insert(
        &self,
        writing: &mut AnyConnection,
        signed: &Signed<Commit>,
        commit: &Commit,
        after: Head,
    ) -> Result<(), Refusal> {
        let (vault, body, number) = (&self.id[..], encode(signed), integer(after.number));
        let count =
            sqlx::query("UPDATE index_vaults SET journal_bytes = journal_bytes + $2 WHERE vault = $1");
        count.bind(vault).bind(body.len() as i64).execute(&mut *writing).await?;
        let insert = sqlx::query("INSERT INTO index_commits VALUES ($1, $2, $3, $4)");
        insert.bind(vault).bind(number).bind(&after.hash[..]).bind(body).execute(&mut *writing).await?;
        for slice in &commit.added {
            let add = sqlx::query("INSERT INTO index_slices VALUES ($1, $2, $3, $4) ON CONFLICT DO NOTHING")
                .bind(vault);
            add.bind(&slice.piece.root[..])
                .bind(i64::from(slice.piece.size))
                .bind(encode(slice))
                .execute(&mut *writing)
                .await?;
            let wanted = if slice.shards.is_empty() { i64::from(self.descriptor().replicas) } else { 1 };
            for (place, piece) in slice.pieces().iter().enumerate() {
                let (root, size) = (&piece.root[..], i64::from(piece.size));
                let add = sqlx::query(
                    "INSERT INTO index_pieces VALUES ($1, $2, $3, $4, $5, $6) ON CONFLICT DO NOTHING",
                );
                let add = add.bind(vault).bind(root).bind(&slice.piece.root[..]).bind(size).bind(wanted);
                add.bind(i64::from(slice.is_temporary)).execute(&mut *writing).await?;
                for provider in slice.holders_of(place) {
                    let add = sqlx::query(
                        "INSERT INTO index_copies VALUES ($1, $2, $3, $4, $5, 0) ON CONFLICT DO NOTHING",
                    );
                    add.bind(vault)
                        .bind(i64::from(*provider))
                        .bind(root)
                        .bind(size)
                        .bind(number)
                        .execute(&mut *writing)
                        .await?;
                }
            }
        }
        for root in &commit.freed {
            let end = sqlx::query(
                "UPDATE index_copies SET kept_until = $3, number = $4 WHERE vault = $1 AND kept_until = 0
                 AND root IN (SELECT root FROM index_pieces WHERE vault = $1 AND slice = $2)",
            );
            let end = end.bind(vault).bind(&root[..]).bind(-integer(RETENTION));
            end.bind(-number).execute(&mut *writing).await?;
            for statement in [
                "DELETE FROM index_copies WHERE vault = $1
                 AND root IN (SELECT root FROM index_pieces WHERE vault = $1 AND slice = $2 AND is_temporary = 1)",
                "DELETE FROM index_pieces WHERE vault = $1 AND slice = $2",
                "DELETE FROM index_slices WHERE vault = $1 AND root = $2",
            ] {
                sqlx::query(statement).bind(vault).bind(&root[..]).execute(&mut *writing).await?;
            }
        }
        Ok(())
    }
}
