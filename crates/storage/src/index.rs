//! The journal, replayed into SQLite. Several processes can share it.

use std::path::Path;
use std::sync::Arc;

use alloy::primitives::B256;
use iono_storage_api::{Code, Refusal, database};
use iono_vault::{
    Change, Commit, Endpoint, Head, Object, ObjectName, Signed, Slice, VaultKeys, decode, encode,
};
use serde::Serialize;
use sqlx::{SqliteConnection, SqliteExecutor, SqlitePool};

/// An object in a listing.
#[derive(Debug, Clone, Serialize)]
pub struct Entry {
    /// Its bucket and key.
    pub name: ObjectName,
    /// In bytes.
    pub size: u64,
    /// Unix seconds of its upload.
    pub modified: u64,
    /// The BLAKE3 root of its ciphertext.
    pub hash: B256,
}

pub(crate) struct Index {
    pool: SqlitePool,
    keys: Arc<VaultKeys>,
}

impl Index {
    pub(crate) async fn open(folder: &Path, keys: Arc<VaultKeys>) -> Result<Self, Refusal> {
        Ok(Self { pool: database::open(&folder.join("index.db"), include_str!("schema.sql")).await?, keys })
    }

    pub(crate) async fn head(&self) -> Result<Head, Refusal> {
        head(&self.pool).await
    }

    /// Whether the journal has this commit.
    pub(crate) async fn has(&self, head: Head) -> Result<bool, Refusal> {
        has(&self.pool, head).await
    }

    /// Applies those of the commits that are new, all or none. Returns the head of the last one.
    pub(crate) async fn apply(&self, commits: &[Signed<Commit>]) -> Result<Head, Refusal> {
        let key = self.keys.signing.public();
        let checked = commits.iter().map(|commit| commit.check(&key)).collect::<Result<Vec<_>, _>>()?;
        let mut writing = database::write(&self.pool).await?;
        for (commit, after) in &checked {
            if head(&mut *writing).await? != commit.previous {
                if has(&mut *writing, *after).await? {
                    continue;
                }
                return Err(Code::Conflict.because("it has another journal"));
            }
            self.change(&mut writing, &commit.added, &commit.changes(&self.keys)?).await?;
            for root in &commit.freed {
                sqlx::query("DELETE FROM slices WHERE root = ?")
                    .bind(&root[..])
                    .execute(&mut *writing)
                    .await?;
            }
            let note = sqlx::query("INSERT INTO commits VALUES (?, ?)").bind(database::integer(after.number));
            note.bind(&after.hash[..]).execute(&mut *writing).await?;
        }
        writing.commit().await?;
        Ok(checked.last().map(|(_, head)| *head).unwrap_or_default())
    }

    /// The commit that continues the journal with these changes, and frees what they leave unused. Changes nothing.
    pub(crate) async fn prepare(
        &self,
        added: &[Slice],
        changes: &[Change],
    ) -> Result<Signed<Commit>, Refusal> {
        let mut trial = database::write(&self.pool).await?;
        let previous = head(&mut *trial).await?;
        self.change(&mut trial, added, changes).await?;
        // The rest goes with the next commit.
        let unused = sqlx::query_scalar("SELECT root FROM slices WHERE uses = 0 LIMIT 50000");
        let unused: Vec<Vec<u8>> = unused.fetch_all(&mut *trial).await?;
        trial.rollback().await?;
        let freed = unused.iter().map(|root| database::hash(root)).collect::<Result<_, _>>()?;
        Ok(Commit::sign(&self.keys, previous, (added.to_vec(), freed), changes))
    }

    pub(crate) async fn object(&self, name: &ObjectName) -> Result<Option<Object>, Refusal> {
        self.find(&self.pool, name).await
    }

    pub(crate) async fn slice(&self, root: B256) -> Result<Slice, Refusal> {
        let record = sqlx::query_scalar("SELECT record FROM slices WHERE root = ?").bind(&root[..]);
        let record: Option<Vec<u8>> = record.fetch_optional(&self.pool).await?;
        Ok(decode(
            &record.ok_or_else(|| Code::Conflict.because("the object was replaced or removed meanwhile"))?,
        )?)
    }

    pub(crate) async fn list(
        &self,
        prefix: &str,
        after: Option<&ObjectName>,
        limit: u32,
    ) -> Result<Vec<Entry>, Refusal> {
        // No UTF-8 has the byte 0xff, and the next name after one is that with a zero byte.
        let next = after.map_or_else(Vec::new, |name| [name.to_string().as_bytes(), &[0]].concat());
        // Internal names begin with a slash, which sorts before every bucket.
        let next = if prefix.is_empty() { next.max(b"0".to_vec()) } else { next };
        let rows = sqlx::query_as(
            "SELECT name, record FROM objects WHERE name >= ? AND name < ? ORDER BY name LIMIT ?",
        );
        let rows = rows.bind(next.max(prefix.into())).bind([prefix.as_bytes(), &[0xff]].concat()).bind(limit);
        let rows: Vec<(Vec<u8>, Vec<u8>)> = rows.fetch_all(&self.pool).await?;
        let entry = |(name, record): (Vec<u8>, Vec<u8>)| {
            let (name, object): (_, Object) =
                (String::from_utf8_lossy(&name).into_owned().try_into()?, decode(&self.keys.open(&record)?)?);
            Ok(Entry { name, size: object.size(), modified: object.modified, hash: object.hash })
        };
        rows.into_iter().map(entry).collect()
    }

    /// The number of objects, and their bytes.
    pub(crate) async fn totals(&self) -> Result<(u64, u64), Refusal> {
        Ok(sqlx::query_as("SELECT COUNT(*), COALESCE(SUM(size), 0) FROM objects")
            .fetch_one(&self.pool)
            .await?)
    }

    pub(crate) async fn endpoint(&self, provider: u32) -> Result<Option<Endpoint>, Refusal> {
        let text = sqlx::query_scalar("SELECT endpoint FROM holders WHERE provider = ?").bind(provider);
        Ok(text.fetch_optional(&self.pool).await?.and_then(|text: String| text.parse().ok()))
    }

    pub(crate) async fn keep_endpoint(&self, provider: u32, endpoint: &Endpoint) -> Result<(), Refusal> {
        sqlx::query("REPLACE INTO holders VALUES (?, ?)")
            .bind(provider)
            .bind(endpoint.to_string())
            .execute(&self.pool)
            .await?;
        Ok(())
    }

    async fn change(
        &self,
        writing: &mut SqliteConnection,
        added: &[Slice],
        changes: &[Change],
    ) -> Result<(), Refusal> {
        for slice in added {
            let add = sqlx::query("INSERT OR IGNORE INTO slices (root, record) VALUES (?, ?)");
            add.bind(&slice.piece.root[..]).bind(encode(slice)).execute(&mut *writing).await?;
        }
        for change in changes {
            let (Change::Put(name, _) | Change::Delete(name)) = change;
            if let Some(old) = self.find(&mut *writing, name).await? {
                count_uses(writing, &old, -1).await?;
            }
            let name = name.to_string().into_bytes();
            let Change::Put(_, object) = change else {
                sqlx::query("DELETE FROM objects WHERE name = ?").bind(name).execute(&mut *writing).await?;
                continue;
            };
            let put = sqlx::query("REPLACE INTO objects VALUES (?, ?, ?)")
                .bind(name)
                .bind(database::integer(object.size()));
            put.bind(self.keys.seal(encode(object)).to_vec()).execute(&mut *writing).await?;
            count_uses(writing, object, 1).await?;
        }
        Ok(())
    }

    async fn find(
        &self,
        database: impl SqliteExecutor<'_>,
        name: &ObjectName,
    ) -> Result<Option<Object>, Refusal> {
        let record = sqlx::query_scalar("SELECT record FROM objects WHERE name = ?")
            .bind(name.to_string().into_bytes());
        let Some(record): Option<Vec<u8>> = record.fetch_optional(database).await? else { return Ok(None) };
        Ok(Some(decode(&self.keys.open(&record)?)?))
    }
}

async fn count_uses(writing: &mut SqliteConnection, object: &Object, step: i64) -> Result<(), Refusal> {
    for root in object.roots() {
        sqlx::query("UPDATE slices SET uses = uses + ? WHERE root = ?")
            .bind(step)
            .bind(&root[..])
            .execute(&mut *writing)
            .await?;
    }
    Ok(())
}

async fn head(database: impl SqliteExecutor<'_>) -> Result<Head, Refusal> {
    let last = sqlx::query_as("SELECT number, hash FROM commits ORDER BY number DESC LIMIT 1");
    let last: Option<(u64, Vec<u8>)> = last.fetch_optional(database).await?;
    last.map_or(Ok(Head::default()), |(number, hash)| Ok(Head { number, hash: database::hash(&hash)? }))
}

async fn has(database: impl SqliteExecutor<'_>, head: Head) -> Result<bool, Refusal> {
    let row = sqlx::query("SELECT 1 FROM commits WHERE number = ? AND hash = ?")
        .bind(database::integer(head.number));
    Ok(head == Head::default() || row.bind(&head.hash[..]).fetch_optional(database).await?.is_some())
}
