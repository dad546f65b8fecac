//! Gives a job the vault of its inputs and outputs.

use std::path::Path;
use std::sync::Arc;

use futures::FutureExt as _;
use futures::future::BoxFuture;
use iono_client::size::format_bytes;
use iono_client::{Error, ErrorKind, Result};
use iono_jobs::{BucketPath, Buckets, Job};
use iono_storage::{Access, ObjectName, Vault, Writer};

use super::storage_common::show_progress;
use crate::context::Context;
use crate::output::Output;

struct Vaults {
    access: Access,
    output: Output,
}

/// `None` if the job needs no vault.
pub(super) async fn of(context: &Context, job: &Job) -> Result<Option<Box<dyn Buckets>>> {
    let spec = job.spec();
    let Some(path) = spec.inputs.iter().chain(&spec.output).find_map(|path| path.bucket.as_ref()) else {
        return Ok(None);
    };
    let access = context.vault_access(path.vault.clone()).await?;
    Ok(Some(Box::new(Vaults { access, output: context.output.clone() })))
}

impl Vaults {
    /// Anew for each copy, since a job may run for days.
    async fn open(&self, path: &BucketPath) -> Result<(Arc<Vault>, ObjectName)> {
        let name = path.name.parse().map_err(|why| Error::new(ErrorKind::Usage, format!("{path}: {why}")))?;
        let vault = Vault::open(&Access { name: path.vault.clone(), ..self.access.clone() }).await?;
        vault.warning().inspect(|warning| self.output.warn(warning));
        Ok((Arc::new(vault), name))
    }
}

impl Buckets for Vaults {
    fn check<'a>(&'a self, to: &'a BucketPath) -> BoxFuture<'a, Result<()>> {
        async move { Writer::new(self.open(to).await?.0).await.map(drop) }.boxed()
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
            let copied =
                vault.get_path(&name, to, &|done, total| show_progress(&self.output, done, total)).await;
            vault.close().await;
            Ok(copied?.skipped)
        };
        get.boxed()
    }

    fn put<'a>(&'a self, from: &'a Path, to: &'a BucketPath) -> BoxFuture<'a, Result<Vec<String>>> {
        let put = async move {
            let (vault, name) = self.open(to).await?;
            Ok(vault
                .put_path(from, &name, &|done, total| show_progress(&self.output, done, total))
                .await?
                .skipped)
        };
        put.boxed()
    }
}
