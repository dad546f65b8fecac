//! Copies a job's inputs out of the tenant's vaults, and its outputs into them.

use std::path::Path;
use std::sync::Arc;

use futures::FutureExt as _;
use futures::future::BoxFuture;
use iono_client::size::format_bytes;
use iono_client::{Error, ErrorKind, Result};
use iono_jobs::{BucketPath, Buckets};
use iono_storage::{Access, ObjectName, Vault, Writer};

/// Gets the warnings and the progress of copies to and from buckets.
pub trait CopyObserver: Send + Sync {
    /// Reports something about this vault that the tenant should know, and that does not stop the copy.
    fn warn(&self, vault: &str, text: &str);
    /// Reports how far the present copy has come.
    fn progress(&self, done_bytes: u64, total_bytes: u64);
}

/// The buckets in the vaults of one key.
pub struct VaultBuckets<Observer> {
    /// The key and the way to its vaults. Each path names its vault, so the name in here is not used.
    pub access: Access,
    /// Gets warnings and progress.
    pub observer: Observer,
}

impl<Observer: CopyObserver> VaultBuckets<Observer> {
    /// Opens the vault of a path. The vault is opened anew for each copy, since a job may run for days.
    async fn open(&self, path: &BucketPath) -> Result<(Arc<Vault>, ObjectName)> {
        let name = path.name.parse().map_err(|why| Error::new(ErrorKind::Usage, format!("{path}: {why}")))?;
        let access = Access { name: path.vault.clone(), ..self.access.clone() };
        let vault = Vault::open(&access).await?;
        if let Some(warning) = vault.warning() {
            self.observer.warn(&path.vault, warning);
        }
        if let Some(alarm) = vault.alarm() {
            self.observer.warn(&path.vault, &alarm.to_string());
        }
        Ok((Arc::new(vault), name))
    }
}

impl<Observer: CopyObserver> Buckets for VaultBuckets<Observer> {
    fn check<'a>(&'a self, to: &'a BucketPath) -> BoxFuture<'a, Result<()>> {
        let check = async move {
            let (vault, _) = self.open(to).await?;
            // A writer can be made only if the vault takes new objects.
            Writer::new(vault).await?;
            Ok(())
        };
        check.boxed()
    }

    fn get<'a>(
        &'a self,
        from: &'a BucketPath,
        to: &'a Path,
        max_bytes: u64,
    ) -> BoxFuture<'a, Result<Vec<String>>> {
        let get = async move {
            let (vault, name) = self.open(from).await?;
            let bytes = vault.size_of(&name).await?;
            if bytes > max_bytes {
                let why =
                    format!("{from} has {}, and the disk {}", format_bytes(bytes), format_bytes(max_bytes));
                return Err(Error::new(ErrorKind::Usage, why).hint("raise --disk"));
            }
            let progress = |done, total| self.observer.progress(done, total);
            let copied = vault.get_path(&name, to, &progress).await;
            vault.close().await;
            Ok(copied?.skipped)
        };
        get.boxed()
    }

    fn put<'a>(&'a self, from: &'a Path, to: &'a BucketPath) -> BoxFuture<'a, Result<Vec<String>>> {
        let put = async move {
            let (vault, name) = self.open(to).await?;
            let progress = |done, total| self.observer.progress(done, total);
            let copied = vault.put_path(from, &name, &progress).await?;
            if let Err(failure) = vault.tidy().await {
                let text = format!("the outputs are stored, but the vault is not tidied yet: {failure}");
                self.observer.warn(&to.vault, &text);
            }
            vault.close().await;
            Ok(copied.skipped)
        };
        put.boxed()
    }
}
