//! Gives a job the vault of its inputs and outputs.

use iono_buckets::{CopyObserver, VaultBuckets};
use iono_client::Result;
use iono_jobs::{Buckets, Job};

use crate::commands::storage::advice::name_vault;
use crate::commands::storage::progress::show_progress;
use crate::context::Context;
use crate::output::Output;

/// The buckets of a job; `None` if it names no vault.
pub(super) async fn of(context: &Context, job: &Job) -> Result<Option<Box<dyn Buckets>>> {
    let spec = job.spec();
    let Some(path) = spec.inputs.iter().chain(&spec.output).find_map(|path| path.bucket.as_ref()) else {
        return Ok(None);
    };
    let access = context.vault_access(path.vault.clone()).await?;
    Ok(Some(Box::new(VaultBuckets { access, observer: Terminal(context.output.clone()) })))
}

struct Terminal(Output);

impl CopyObserver for Terminal {
    fn warn(&self, vault: &str, text: &str) {
        self.0.warn(&name_vault(text, vault));
    }

    fn progress(&self, done_bytes: u64, total_bytes: u64) {
        show_progress(&self.0, done_bytes, total_bytes);
    }
}
