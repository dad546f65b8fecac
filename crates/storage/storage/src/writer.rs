//! Writes many objects, one after another, with few commits.

use std::sync::Arc;

use iono_client::{Error, ErrorKind, Result};
use iono_vault::{Change, ObjectName};
use tokio::io::AsyncRead;

use crate::stage::Staged;
use crate::vault::Vault;
use crate::write::Write;

/// It commits after an object that brings it to this many changes, slices, or bytes that share a slice.
const BATCH: (usize, usize, usize) = (1_000, 64, 15 << 20);

/// Writes objects. They are durable when [`Writer::flush`] has returned. After an error it is dropped.
pub struct Writer {
    vault: Arc<Vault>,
    /// Without an object, the name is removed.
    batch: Vec<(ObjectName, Option<Staged>)>,
    slices: usize,
    tail_bytes: usize,
}

impl Writer {
    /// Needs the vault's indexer.
    pub async fn new(vault: Arc<Vault>) -> Result<Self> {
        vault.writable().await?;
        Ok(Self { vault, batch: Vec::new(), slices: 0, tail_bytes: 0 })
    }

    /// Adds or replaces an object, and returns its size. `progress` gets the bytes of each block.
    pub async fn put(
        &mut self,
        name: ObjectName,
        data: impl AsyncRead + Unpin,
        progress: &(dyn Fn(u64) + Sync),
    ) -> Result<u64> {
        if name.key().is_empty() {
            return Err(Error::new(ErrorKind::Usage, format!("`{name}` has no key")));
        }
        let mut staged = self.vault.stage(data, None, progress).await.map_err(|failure| {
            let failure = Error::from(failure);
            Error { message: format!("{name}: {failure}"), ..failure }
        })?;
        if let Some((tail, memory)) = &mut staged.tail {
            // Writers that keep memory while they wait for more could block each other. The batch has its own limit.
            drop(memory.split(tail.len()));
            self.tail_bytes += tail.len();
        }
        self.slices += staged.slice_count();
        let size = staged.object.size();
        self.add(name, Some(staged)).await.map(|()| size)
    }

    /// Removes an object, if it is there.
    pub async fn delete(&mut self, name: ObjectName) -> Result<()> {
        self.add(name, None).await
    }

    /// Returns when all changes so far are durable.
    pub async fn flush(&mut self) -> Result<()> {
        if self.batch.is_empty() {
            return Ok(());
        }
        let mut write = Write::default();
        (self.slices, self.tail_bytes) = (0, 0);
        for (name, staged) in std::mem::take(&mut self.batch) {
            match staged {
                Some(staged) => write.put(name, staged).await?,
                None => write.change(Change::Delete(name)),
            }
        }
        Ok(self.vault.write(write).await?)
    }

    async fn add(&mut self, name: ObjectName, staged: Option<Staged>) -> Result<()> {
        self.batch.push((name, staged));
        let is_full = self.batch.len() >= BATCH.0 || self.slices >= BATCH.1 || self.tail_bytes >= BATCH.2;
        if is_full { self.flush().await } else { Ok(()) }
    }
}
