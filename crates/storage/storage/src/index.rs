//! The journal, replayed into SQLite. Several processes can share it.

use std::num::NonZeroUsize;
use std::path::Path;
use std::sync::Arc;

use alloy::primitives::B256;
use iono_storage_api::{Code, Refusal};
use iono_vault::{Commit, Endpoint, Head, Object, ObjectName, Signed, Slice, VaultKeys, decode};
use lru::LruCache;
use parking_lot::Mutex;
use sqlx::{SqliteExecutor, SqlitePool};

use crate::database;
use crate::draft::Draft;

const CACHED_SLICES: NonZeroUsize = NonZeroUsize::new(1_024).unwrap();

/// Commits and the records of slices are never changed or removed, so what is cached of them stays true.
pub(crate) struct Index {
    pub(crate) pool: SqlitePool,
    keys: Arc<VaultKeys>,
    /// The heads before and after the commit that this process sends, or has sent last.
    sent: Mutex<[Head; 2]>,
    /// The last head that [`Index::knows`] has found in the database.
    found: Mutex<Head>,
    slices: Mutex<LruCache<B256, Slice>>,
}

impl Index {
    pub(crate) async fn open(folder: &Path, keys: Arc<VaultKeys>) -> Result<Self, Refusal> {
        Ok(Self {
            pool: database::open(&folder.join("index.db")).await?,
            keys,
            sent: Mutex::default(),
            found: Mutex::default(),
            slices: Mutex::new(LruCache::new(CACHED_SLICES)),
        })
    }

    pub(crate) async fn head(&self) -> Result<Head, Refusal> {
        head(&self.pool).await
    }

    /// Whether the journal has this commit.
    pub(crate) async fn has(&self, head: Head) -> Result<bool, Refusal> {
        has(&self.pool, head).await
    }

    /// Whether a journal that ends here has nothing to fetch: the commit is applied, or this process is sending it.
    pub(crate) async fn knows(&self, head: Head) -> Result<bool, Refusal> {
        if self.sent.lock().contains(&head) || *self.found.lock() == head {
            return Ok(true);
        }
        let is_applied = self.has(head).await?;
        if is_applied {
            *self.found.lock() = head;
        }
        Ok(is_applied)
    }

    pub(crate) fn note_sent(&self, heads: [Head; 2]) {
        *self.sent.lock() = heads;
    }

    /// Applies those of the commits that are new, all or none. Returns the head of the last one.
    pub(crate) async fn apply(&self, commits: &[Signed<Commit>]) -> Result<Head, Refusal> {
        let key = self.keys.signing.public();
        let checked = commits.iter().map(|commit| commit.check(&key)).collect::<Result<Vec<_>, _>>()?;
        let last = checked.last().map(|(_, head)| *head).unwrap_or_default();
        let mut writing = database::write(&self.pool).await?;
        let mut draft = Draft::new(Arc::clone(&self.keys), head(&mut *writing).await?);
        for (commit, after) in checked {
            if draft.head() == commit.previous {
                draft.change(&mut writing, &commit.changes(&self.keys)?).await?;
                draft.close(commit, after);
            } else if !has(&mut *writing, after).await? {
                return Err(Code::Conflict.because("it has another journal"));
            }
        }
        draft.store(&mut writing).await?;
        writing.commit().await?;
        Ok(last)
    }

    /// Applies this process's own commit, unless a reader has fetched it meanwhile.
    pub(crate) async fn apply_draft(&self, draft: Draft) -> Result<(), Refusal> {
        let mut writing = database::write(&self.pool).await?;
        if head(&mut *writing).await? == draft.base {
            draft.store(&mut writing).await?;
        } else if !has(&mut *writing, draft.head()).await? {
            return Err(Code::Conflict.because("the holders have another journal"));
        }
        Ok(writing.commit().await?)
    }

    pub(crate) async fn object(&self, name: &ObjectName) -> Result<Option<Object>, Refusal> {
        let record = sqlx::query_scalar("SELECT record FROM objects WHERE name = ?")
            .bind(name.to_string().into_bytes());
        let Some(record): Option<Vec<u8>> = record.fetch_optional(&self.pool).await? else { return Ok(None) };
        Ok(Some(decode(&self.keys.open(&record)?)?))
    }

    pub(crate) async fn slice(&self, root: B256) -> Result<Slice, Refusal> {
        if let Some(slice) = self.slices.lock().get(&root) {
            return Ok(slice.clone());
        }
        let record = sqlx::query_scalar("SELECT record FROM slices WHERE root = ?").bind(&root[..]);
        let record: Option<Vec<u8>> = record.fetch_optional(&self.pool).await?;
        let slice: Slice =
            decode(&record.ok_or_else(|| Code::Invalid.because("the journal lacks a slice of the object"))?)?;
        self.slices.lock().put(root, slice.clone());
        Ok(slice)
    }

    /// The number of objects in buckets, and their bytes.
    pub(crate) async fn totals(&self) -> Result<(u64, u64), Refusal> {
        let totals =
            sqlx::query_as("SELECT COUNT(*), COALESCE(SUM(size), 0) FROM objects WHERE +name >= x'30'");
        Ok(totals.fetch_one(&self.pool).await?)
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
}

pub(crate) async fn head(database: impl SqliteExecutor<'_>) -> Result<Head, Refusal> {
    let last = sqlx::query_as("SELECT number, hash FROM commits ORDER BY number DESC LIMIT 1");
    let last: Option<(u64, Vec<u8>)> = last.fetch_optional(database).await?;
    last.map_or(Ok(Head::default()), |(number, hash)| Ok(Head { number, hash: database::hash(&hash)? }))
}

async fn has(database: impl SqliteExecutor<'_>, head: Head) -> Result<bool, Refusal> {
    let row = sqlx::query("SELECT 1 FROM commits WHERE number = ? AND hash = ?")
        .bind(database::integer(head.number));
    Ok(head == Head::default() || row.bind(&head.hash[..]).fetch_optional(database).await?.is_some())
}
