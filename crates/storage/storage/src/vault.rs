//! An open vault: the parts that do its jobs, and its methods for single objects and slices.
//!
//! A write goes from the [`Stager`] through the [`WriteQueue`] to the [`Committer`]. A read goes from the [`Reader`]
//! to the [`SliceStore`]. The module `operations` has the methods that are made of these steps.

use std::ops::Range;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Instant;

use alloy_primitives::B256;
use bytes::Bytes;
use futures::stream::BoxStream;
use futures::{FutureExt as _, Stream, TryStreamExt as _};
use iono_client::{Amount, Error, ErrorKind, Result};
use iono_storage_api::Indexer;
use iono_vault::{Change, Object, ObjectName, SigningKey, Slice};
use parking_lot::Mutex;
use tokio::io::AsyncRead;

use crate::access::{Access, CredentialAccess, Found};
use crate::alarm::{Alarm, hint_without_holders};
use crate::commit::Committer;
use crate::continuations;
use crate::index::Index;
use crate::journal::{Journal, Pulling};
use crate::listing::{self, Entry, Listing, Page};
use crate::queue::WriteQueue;
use crate::reader::Reader;
use crate::refresh::Refresher;
use crate::slices::SliceStore;
use crate::stage::{Staged, Stager};
use crate::terms::{CurrentTerms, Terms};
use crate::write::{Write, WriteError};

/// An open vault. It shows the journal as of its opening, or of its last write.
pub struct Vault {
    pub(crate) id: B256,
    pub(crate) cache_folder: PathBuf,
    pub(crate) journal: Arc<Journal>,
    pub(crate) terms: Arc<CurrentTerms>,
    pub(crate) slices: Arc<SliceStore>,
    refresher: Arc<Refresher>,
    pub(crate) reader: Arc<Reader>,
    pub(crate) stager: Stager,
    pub(crate) queue: Arc<WriteQueue>,
    warning: Option<String>,
    alarm: Option<Alarm>,
    /// A daily limit that was set, and that the caller has not been told of yet.
    pub(crate) raised_limit: Mutex<Option<Amount>>,
    /// Whether it was opened with the wallet's key, which alone can raise the daily limit.
    pub(crate) has_wallet: bool,
    /// When this process has last compared the unused slices with the indexer's notices, which are its list of the
    /// slices that wait for the end of the undo time.
    pub(crate) notices_compared_at: Mutex<Option<Instant>>,
}

impl Vault {
    /// Finds the vault's fund and holders, and reads what is new in its journal.
    pub async fn open(access: &Access) -> Result<Self> {
        let vault = Self::open_with(&access.resolve().await?).await?;
        Ok(vault.with_wallet())
    }

    /// [`Vault::open`] by a credential. Such a vault does not raise its daily limit.
    pub async fn open_with(access: &CredentialAccess) -> Result<Self> {
        Self::connect(access, Pulling::NewCommits, &access.keys().signing).boxed().await
    }

    /// Opens the vault even if its journal has a commit that cannot be read, for [`Vault::pay`] and
    /// [`Vault::set_locked`]. Its objects are those that the cache happens to have, so do not read or write them.
    pub async fn open_without_journal(access: &CredentialAccess) -> Result<Self> {
        Self::connect(access, Pulling::Nothing, &access.keys().signing).boxed().await
    }

    pub(crate) fn with_wallet(self) -> Self {
        Self { has_wallet: true, ..self }
    }

    pub(crate) async fn connect(
        access: &CredentialAccess,
        pulling: Pulling,
        identity: &SigningKey,
    ) -> Result<Self> {
        let id = access.credential.vault();
        let Found { journal, fund, synced, signed } = access.find(pulling, identity).await?;
        let Some(signed) = signed else {
            let message = format!("no holder of the vault answers{}", synced.reasons());
            return Err(Error::new(ErrorKind::Provider, message).hint(hint_without_holders(&fund, &synced)));
        };
        let warning = synced.missing_quorum(&journal.holders, &signed.descriptor);
        let alarm = Alarm::of(id, &fund, &synced.answers).await;
        let first_terms = Terms::new(signed, fund, &journal.holders.dialer)?;

        let journal = Arc::new(journal);
        let terms = Arc::new(CurrentTerms::new(first_terms, Arc::clone(&journal)));
        let refresher = Arc::new(Refresher::new(Arc::clone(&journal), Arc::clone(&terms), warning.clone()));
        let slices = Arc::new(SliceStore::new(Arc::clone(&journal), Arc::clone(&terms)));
        let reader = Arc::new(Reader::new(Arc::clone(&journal), None, Arc::clone(&slices)));
        let stager = Stager::new(Arc::clone(&slices), access.slice_mib);
        let committer = Committer {
            journal: Arc::clone(&journal),
            terms: Arc::clone(&terms),
            refresher: Arc::clone(&refresher),
            slices: Arc::clone(&slices),
        };
        let queue = Arc::new(WriteQueue::new(committer));
        let cache_folder = access.cache_folder(&journal.index.keys);
        Ok(Self {
            id,
            cache_folder,
            journal,
            terms,
            slices,
            refresher,
            reader,
            stager,
            queue,
            warning,
            alarm,
            raised_limit: Mutex::default(),
            has_wallet: false,
            notices_compared_at: Mutex::default(),
        })
    }

    /// Signs the last receipts for downloaded bytes. Call it before the program ends, since holders are paid only for
    /// bytes that have a receipt.
    pub async fn close(&self) {
        self.journal.holders.send_receipts().await;
    }

    /// The indexer that works for the vault.
    #[must_use]
    pub fn indexer(&self) -> Indexer {
        self.terms.indexer()
    }

    /// Why what the vault shows may be out of date.
    #[must_use]
    pub fn warning(&self) -> Option<&str> {
        self.warning.as_deref()
    }

    /// Why and when holders will delete the vault, as of its opening. Show it to the owner.
    #[must_use]
    pub fn alarm(&self) -> Option<&Alarm> {
        self.alarm.as_ref()
    }

    /// Finds out the same as [`Vault::alarm`] anew, for a vault that stays open.
    pub async fn read_alarm(&self) -> Result<Option<Alarm>> {
        Alarm::read(&self.journal).await
    }

    /// A secret for local access, which follows from the vault's keys and does not reveal them.
    #[must_use]
    pub fn secret(&self, purpose: &'static str) -> [u8; 32] {
        blake3::derive_key(purpose, self.index().keys.signing.seed())
    }

    /// Whether the vault shows an earlier state, as [`PastVault::read_only`](crate::PastVault::read_only) does.
    #[must_use]
    pub fn is_read_only(&self) -> bool {
        self.reader.is_past()
    }

    pub(crate) fn require_writable(&self) -> Result<()> {
        if self.is_read_only() {
            return Err(Error::new(ErrorKind::Usage, "an earlier state of a vault can only be read"));
        }
        Ok(())
    }

    /// Reads what other clients have written. Call it before a read that has to see that. It fails if neither
    /// the indexer nor enough holders can say what that is.
    pub async fn refresh(&self) -> Result<()> {
        if self.is_read_only() {
            return Ok(());
        }
        self.refresher.refresh().await
    }

    /// Makes all that any client has written so far visible. Concurrent calls share one [`Vault::refresh`].
    pub async fn catch_up(&self) -> Result<()> {
        if self.is_read_only() {
            return Ok(());
        }
        self.refresher.catch_up().await
    }

    /// The record of an object.
    pub async fn object(&self, name: &ObjectName) -> Result<Option<Object>> {
        Ok(self.index().object(name).await?)
    }

    /// A slice that an object names.
    pub async fn slice(&self, root: B256) -> Result<Slice> {
        Ok(self.index().slice(root).await?)
    }

    /// Objects whose `BUCKET/KEY` begins with `prefix`, sorted by their bytes.
    pub async fn list(&self, prefix: &str, after: Option<&ObjectName>, limit: u32) -> Result<Vec<Entry>> {
        Ok(listing::list(self.index(), prefix, after, limit).await?)
    }

    /// All objects whose `BUCKET/KEY` begins with `prefix`.
    pub async fn list_all(&self, prefix: &str) -> Result<Vec<Entry>> {
        self.entries(prefix).try_collect().await
    }

    /// The same objects as [`Vault::list_all`] gives, with only a thousand in memory at a time. An object that is
    /// added or removed meanwhile may or may not be among them.
    pub fn entries(&self, prefix: &str) -> BoxStream<'_, Result<Entry>> {
        listing::entries(self.index(), prefix.to_owned())
    }

    /// One page of a listing. It seeks past the names of each common prefix.
    pub async fn page(&self, listing: Listing<'_>) -> Result<Page> {
        Ok(listing::page(self.index(), listing).await?)
    }

    /// The bytes of an object that are in the range.
    pub async fn read(
        &self,
        name: &ObjectName,
        range: Range<u64>,
    ) -> Result<impl Stream<Item = Result<Bytes>> + use<'_>> {
        let Some(object) = self.object(name).await? else {
            return Err(self.missing(name));
        };
        Ok(continuations::read(&self.reader, object, range))
    }

    /// The bytes of a record that are in the range, also if its name gets another record meanwhile. Dropping the
    /// stream ends its requests.
    pub fn read_object(
        self: &Arc<Self>,
        object: Object,
        range: Range<u64>,
    ) -> BoxStream<'static, Result<Bytes>> {
        continuations::read(&self.reader, object, range)
    }

    /// Encrypts an object and uploads its slices, for [`Write::put`].
    ///
    /// It reads `data` to its end, which has to come after `size` bytes if that is known. `progress` gets the bytes of
    /// each block. It waits while other uploads have all the memory.
    pub async fn stage(
        self: &Arc<Self>,
        data: impl AsyncRead + Unpin,
        size: Option<u64>,
        progress: &(dyn Fn(u64) + Sync),
    ) -> Result<Staged, WriteError> {
        self.stager.stage(data, size, progress).await
    }

    /// Returns when enough holders have synced the write's commit and each of its slices. Writes that arrive while a
    /// commit is made share the next one, and succeed or fail each for itself.
    pub async fn write(self: &Arc<Self>, write: Write) -> Result<(), WriteError> {
        self.write_with_effects(write).await.map(drop)
    }

    /// Stores up to 16 MiB of sealed blocks. The slice is billed and kept once a commit adds it.
    pub async fn store_slice(&self, data: Bytes) -> Result<Slice> {
        self.slices.store(data).await
    }

    /// Appends the changes to the journal, without conditions. Returns when enough holders have synced the commit and
    /// each of its slices. Slices that no object uses are left out, and an object that names a freed one is refused.
    pub async fn commit(&self, added: &[Slice], changes: &[Change]) -> Result<()> {
        self.require_writable()?;
        let write = Write { added: added.to_vec(), changes: changes.to_vec(), ..Write::default() };
        self.queue.commit_alone(write).await?;
        Ok(())
    }

    /// The error for a name that the index lacks. Only an index that is up to date shows that there is no such object.
    pub(crate) fn missing(&self, name: &ObjectName) -> Error {
        match self.refresher.staleness() {
            Some(staleness) => {
                Error::new(ErrorKind::Provider, format!("cannot tell whether {name} exists: {staleness}"))
                    .hint("try again later")
            }
            None => Error::new(ErrorKind::NotFound, format!("there is no object {name}"))
                .hint("`iono storage ls` shows all"),
        }
    }

    pub(crate) fn index(&self) -> &Index {
        self.reader.index()
    }

    /// Has all reads go by an index of an earlier time.
    pub(crate) fn showing(self, past: Index) -> Self {
        let reader = Reader::new(Arc::clone(&self.journal), Some(past), Arc::clone(&self.slices));
        Self { reader: Arc::new(reader), ..self }
    }
}
