//! The snapshots of one name: the objects `snapshots/NAME/NUMBER.json` and `snapshots/NAME/NUMBER.ATTEMPT.tar`.

use std::collections::BTreeSet;
use std::num::NonZeroU32;
use std::sync::Arc;

use futures::TryStreamExt as _;
use iono_client::lease::check_name;
use iono_client::{Error, ErrorContext as _, ErrorKind, Result};
use iono_storage::{Condition, ObjectName, Vault, Write, WriteError, Writer};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::name::SnapshotName;
use crate::snapshot::{FORMAT, Snapshot};

const BUCKET: &str = "snapshots";
const MAX_DOCUMENT_BYTES: u64 = 4 << 20;

/// The snapshots of one name in a vault.
#[derive(Clone)]
pub struct Series {
    vault: Arc<Vault>,
    name: String,
}

impl Series {
    /// A series, which need not have a snapshot yet.
    pub fn new(vault: Arc<Vault>, name: &str) -> Result<Self> {
        check_name(name)?;
        Ok(Self { vault, name: name.to_owned() })
    }

    /// All series of a vault, sorted by name.
    pub async fn all(vault: &Arc<Vault>) -> Result<Vec<Self>> {
        let entries = vault.list_all(&format!("{BUCKET}/")).await?;
        let names: BTreeSet<&str> =
            entries.iter().filter_map(|entry| entry.name.key().split('/').next()).collect();
        Ok(names.into_iter().filter_map(|name| Self::new(Arc::clone(vault), name).ok()).collect())
    }

    /// The name of the series.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// The vault that has the series.
    pub fn vault(&self) -> &Arc<Vault> {
        &self.vault
    }

    /// The prefix of the names of all objects of the series.
    pub fn prefix(&self) -> String {
        format!("{BUCKET}/{}/", self.name)
    }

    /// The numbers of the snapshots in the series, oldest first.
    pub async fn numbers(&self) -> Result<Vec<u32>> {
        let number_of = |key: &str| key.strip_suffix(".json")?.parse::<SnapshotName>().ok()?.number;
        let entries = self.vault.list_all(&self.prefix()).await?;
        let mut numbers: Vec<u32> = entries.iter().filter_map(|entry| number_of(entry.name.key())).collect();
        numbers.sort_unstable();
        Ok(numbers)
    }

    /// The snapshots of the series, oldest first.
    pub async fn snapshots(&self) -> Result<Vec<Snapshot>> {
        let mut snapshots = Vec::new();
        for number in self.numbers().await? {
            snapshots.push(self.find(Some(number)).await?);
        }
        Ok(snapshots)
    }

    /// The newest snapshot of the series. It is an error if the vault cannot tell which one that is.
    pub async fn latest(&self) -> Result<Option<Snapshot>> {
        self.vault.catch_up().await?;
        let Some(number) = self.numbers().await?.pop() else { return Ok(None) };
        self.read(number).await
    }

    /// The snapshot with this number, or else the latest.
    pub async fn find(&self, number: Option<u32>) -> Result<Snapshot> {
        let found = match number {
            Some(number) => self.read(number).await?,
            None => self.latest().await?,
        };
        found.ok_or_else(|| self.missing(number))
    }

    /// Removes one snapshot.
    pub async fn remove(&self, number: u32) -> Result<()> {
        if !self.numbers().await?.contains(&number) {
            return Err(self.missing(Some(number)));
        }
        self.remove_all(&[number]).await
    }

    /// Removes all snapshots but the newest `keep`, and returns the numbers of the removed ones.
    pub async fn prune(&self, keep: NonZeroU32) -> Result<Vec<u32>> {
        let mut surplus = self.numbers().await?;
        if surplus.is_empty() {
            return Err(self.missing(None));
        }
        surplus.truncate(surplus.len().saturating_sub(keep.get() as usize));
        self.remove_all(&surplus).await?;
        Ok(surplus)
    }

    /// Reads a JSON document that lies beside the snapshots.
    pub async fn read_document<T: DeserializeOwned>(&self, file: &str) -> Result<Option<T>> {
        let name = self.object(file)?;
        let Some(object) = self.vault.object(&name).await? else { return Ok(None) };
        let pieces: Vec<_> = self.vault.read_object(object, 0..MAX_DOCUMENT_BYTES).try_collect().await?;
        let hint = "a newer iono may have written it; otherwise remove it with `iono storage rm`";
        serde_json::from_slice(&pieces.concat()).map(Some).or_hint(
            ErrorKind::Failed,
            format!("cannot read {name}"),
            hint,
        )
    }

    /// Adds or replaces a JSON document that lies beside the snapshots.
    pub async fn write_document(&self, file: &str, document: &(impl Serialize + Sync)) -> Result<()> {
        let write = self.stage_document(file, document).await?;
        Ok(self.vault.write(write).await?)
    }

    /// Writes the record of a snapshot whose archive is stored. Only then does the snapshot count.
    pub(crate) async fn add(&self, snapshot: &Snapshot) -> Result<()> {
        let file = record_file(snapshot.number);
        let archive = self.archive(snapshot.number, snapshot.attempt)?;
        let mut write = self.stage_document(&file, snapshot).await?;
        // Two programs may have chosen the same number. The conditions keep the slower one from replacing the snapshot
        // of the other, and keep a record from naming an archive that was removed meanwhile.
        write.require(Condition::Absent(self.object(&file)?));
        write.require(Condition::Exists(archive));
        match self.vault.write(write).await {
            Err(WriteError::Unmet(_)) => {
                let why = format!("another program has taken the snapshot {} meanwhile", snapshot.name());
                Err(Error::new(ErrorKind::Failed, why).hint("repeat the command, if you need one more"))
            }
            written => Ok(written?),
        }
    }

    pub(crate) fn archive(&self, number: u32, attempt: u32) -> Result<ObjectName> {
        self.object(&format!("{number}.{attempt:08x}.tar"))
    }

    async fn read(&self, number: u32) -> Result<Option<Snapshot>> {
        let Some(stored) = self.read_document::<Snapshot>(&record_file(number)).await? else {
            return Ok(None);
        };
        // Its objects may have been copied from another series.
        let snapshot = Snapshot { series: self.name.clone(), number, ..stored };
        if snapshot.format > FORMAT {
            let why = format!(
                "the snapshot {} has the format {}, and this iono reads {FORMAT}",
                snapshot.name(),
                snapshot.format
            );
            return Err(Error::new(ErrorKind::Setup, why).hint("use the newer iono that took it"));
        }
        Ok(Some(snapshot))
    }

    /// Removes snapshots, with the archives of failed attempts at their numbers. A record goes before its archive, so
    /// an interruption leaves no listed snapshot without data.
    async fn remove_all(&self, numbers: &[u32]) -> Result<()> {
        let mut writer = Writer::new(Arc::clone(&self.vault)).await?;
        for &number in numbers {
            writer.delete(self.object(&record_file(number))?).await?;
            let mut archives = self.vault.list_all(&format!("{}{number}.", self.prefix())).await?;
            archives.retain(|entry| entry.name.key().ends_with(".tar"));
            for archive in archives {
                writer.delete(archive.name).await?;
            }
        }
        writer.flush().await
    }

    async fn stage_document(&self, file: &str, document: &(impl Serialize + Sync)) -> Result<Write> {
        let json =
            serde_json::to_vec(document).or_fail(ErrorKind::Failed, format!("cannot encode {file}"))?;
        let staged = self.vault.stage(json.as_slice(), Some(json.len() as u64), &|_| {}).await?;
        let mut write = Write::default();
        write.put(self.object(file)?, staged).await?;
        Ok(write)
    }

    fn object(&self, file: &str) -> Result<ObjectName> {
        ObjectName::new(BUCKET, &format!("{}/{file}", self.name))
            .or_fail(ErrorKind::Usage, "cannot name an object")
    }

    fn missing(&self, number: Option<u32>) -> Error {
        let name = SnapshotName { series: self.name.clone(), number };
        Error::new(ErrorKind::NotFound, format!("the vault has no snapshot {name}"))
            .hint("`iono snapshot ls` lists them, and --vault names another vault")
    }
}

fn record_file(number: u32) -> String {
    format!("{number}.json")
}
