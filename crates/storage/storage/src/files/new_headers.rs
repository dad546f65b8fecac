//! Gives objects new headers without sending their content again.

use std::collections::BTreeMap;
use std::sync::Arc;

use iono_client::Result;
use iono_vault::{Change, Object, ObjectName};

use crate::vault::Vault;
use crate::write::{Condition, Write, WriteError};

/// A commit restates whole records. It is made when they have so many objects and extents together.
const BATCH_RECORDS: usize = 1_000;
/// A commit fails if another machine has moved or replaced one of its objects a moment before.
const MAX_ATTEMPTS: u32 = 5;

/// The changes of headers that wait for their commit.
#[derive(Default)]
pub(super) struct NewHeaders {
    waiting: Vec<Waiting>,
    records: usize,
}

struct Waiting {
    name: ObjectName,
    /// The headers belong to this content.
    etag: String,
    headers: BTreeMap<String, String>,
}

impl NewHeaders {
    /// Adds headers to those that an object has, or replaces them.
    pub(super) async fn add(
        &mut self,
        vault: &Arc<Vault>,
        name: &ObjectName,
        object: &Object,
        headers: BTreeMap<String, String>,
    ) -> Result<()> {
        let records = 1 + object.extents().count();
        if self.records + records > BATCH_RECORDS {
            self.flush(vault).await?;
        }
        self.records += records;
        self.waiting.push(Waiting { name: name.clone(), etag: object.etag.clone(), headers });
        Ok(())
    }

    pub(super) async fn flush(&mut self, vault: &Arc<Vault>) -> Result<()> {
        let Self { waiting, .. } = std::mem::take(self);
        if waiting.is_empty() {
            return Ok(());
        }
        let mut attempts = 1;
        loop {
            match vault.write(write_of(vault, &waiting).await?).await {
                Err(WriteError::Unmet(_) | WriteError::Freed) if attempts < MAX_ATTEMPTS => attempts += 1,
                outcome => return Ok(outcome?),
            }
        }
    }
}

/// It leaves out the objects that have got other content meanwhile, since the later write wins.
async fn write_of(vault: &Vault, waiting: &[Waiting]) -> Result<Write> {
    let mut write = Write::default();
    write.allow_division();
    for Waiting { name, etag, headers } in waiting {
        let Some(mut object) = vault.object(name).await?.filter(|object| object.etag == *etag) else {
            continue;
        };
        object.headers.extend(headers.clone());
        // In a bucket with versions, the days of the earlier record count from this time.
        object.modified = iono_time::unix_now();
        write.require(Condition::Matches(name.clone(), etag.clone()));
        write.change(Change::Put(name.clone(), object));
    }
    Ok(write)
}
