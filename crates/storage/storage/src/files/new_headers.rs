//! Writes objects whose content the vault has already, without sending it again. Either only the file's attributes have
//! changed, which are in the object's headers. Or the object is a further name (a hard link) of a file that is stored
//! under another name, its original.

use std::sync::Arc;

use iono_client::Result;
use iono_vault::{Change, Object, ObjectName};

use super::archived::{Headers, update_headers};
use crate::vault::Vault;
use crate::write::{Condition, Write, WriteError};
use crate::writer::{BATCH_HEADER_BYTES, header_bytes};

/// A commit restates whole records. It is made when they have so many objects and extents together.
const BATCH_RECORDS: usize = 1_000;
/// A commit fails if another machine has moved or replaced one of its objects a moment before.
const MAX_ATTEMPTS: u32 = 5;

/// The objects that wait for their commit.
#[derive(Default)]
pub(super) struct NewHeaders {
    batch: Batch,
    /// The further names that were not written, because another machine had changed their original.
    pub(super) unwritten: Vec<ObjectName>,
}

#[derive(Default)]
struct Batch {
    waiting: Vec<Waiting>,
    records: usize,
    header_bytes: usize,
}

struct Waiting {
    name: ObjectName,
    /// The object that has the content. Unless it is the original for a further name, it has the same name.
    source: ObjectName,
    /// The ETag that `source` must still have, since the headers describe the file with this content.
    etag: String,
    headers: Headers,
}

impl NewHeaders {
    /// Gives `name` the content of the object `source`, and the headers of its file.
    pub(super) async fn add(
        &mut self,
        vault: &Arc<Vault>,
        name: &ObjectName,
        (source, object): (&ObjectName, &Object),
        headers: Headers,
    ) -> Result<()> {
        let records = 1 + object.extents().count();
        if self.batch.records + records > BATCH_RECORDS || self.batch.header_bytes >= BATCH_HEADER_BYTES {
            self.flush(vault).await?;
        }
        self.batch.records += records;
        self.batch.header_bytes += header_bytes(&object.headers) + header_bytes(&headers);
        let etag = object.etag.clone();
        self.batch.waiting.push(Waiting { name: name.clone(), source: source.clone(), etag, headers });
        Ok(())
    }

    pub(super) async fn flush(&mut self, vault: &Arc<Vault>) -> Result<()> {
        let Batch { waiting, .. } = std::mem::take(&mut self.batch);
        if waiting.is_empty() {
            return Ok(());
        }
        let mut attempts = 1;
        loop {
            let (write, unwritten) = write_of(vault, &waiting).await?;
            match vault.write(write).await {
                Err(WriteError::Unmet(_) | WriteError::Freed) if attempts < MAX_ATTEMPTS => attempts += 1,
                outcome => {
                    self.unwritten.extend(unwritten);
                    return Ok(outcome?);
                }
            }
        }
    }
}

/// Builds the write for the waiting objects. It leaves out those whose source has got other content meanwhile, since
/// the later write wins. The further names among those are returned too, because they remain unwritten.
async fn write_of(vault: &Vault, waiting: &[Waiting]) -> Result<(Write, Vec<ObjectName>)> {
    let mut write = Write::default();
    write.allow_division();
    let mut unwritten = Vec::new();
    for Waiting { name, source, etag, headers } in waiting {
        let is_further_name = name != source;
        let Some(mut object) = vault.object(source).await?.filter(|object| object.etag == *etag) else {
            unwritten.extend(is_further_name.then(|| name.clone()));
            continue;
        };
        if is_further_name {
            object.headers.clear();
        }
        update_headers(&mut object.headers, headers);
        // In a bucket with versioning, this write turns the old record into an earlier version. Lifecycle rules count
        // that version's days from this time.
        object.modified = iono_time::unix_now();
        write.require(Condition::Matches(source.clone(), etag.clone()));
        write.change(Change::Put(name.clone(), object));
    }
    Ok((write, unwritten))
}
