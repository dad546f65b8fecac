//! What an unfinished copy has done, so that the same command continues it. It only says where to look: each side checks
//! its files before anything is left out. So no failure of the journal fails a copy.

use std::collections::BTreeSet;
use std::io::Write as _;
use std::path::{Path, PathBuf};

use alloy::primitives::keccak256;

use crate::client::Client;

#[derive(Debug, Default)]
pub(super) struct Journal {
    /// One JSON string a line; `None` without a cache.
    file: Option<PathBuf>,
    entries: BTreeSet<String>,
}

impl Journal {
    /// The journal of a copy between a local and a remote path.
    pub(super) fn open(client: &Client, direction: &str, local: &Path, remote: &str) -> Self {
        let local = std::path::absolute(local).unwrap_or_default();
        let key = format!("{} {direction} {remote} {}", client.chain().book.lease_book, local.display());
        let file = client.cache().map(|cache| cache.join(format!("copies/{:x}.jsonl", keccak256(key))));
        let text = file.as_ref().and_then(|file| std::fs::read_to_string(file).ok()).unwrap_or_default();
        Self { file, entries: text.lines().filter_map(|line| serde_json::from_str(line).ok()).collect() }
    }

    pub(super) fn entries(&self) -> &BTreeSet<String> {
        &self.entries
    }

    pub(super) fn add(&mut self, entry: &str) {
        if self.entries.insert(entry.to_owned())
            && let Some(file) = &self.file
        {
            let append = || {
                file.parent().map(std::fs::create_dir_all).transpose()?;
                let line = format!("\n{}", serde_json::Value::from(entry));
                std::fs::File::options().append(true).create(true).open(file)?.write_all(line.as_bytes())
            };
            drop(append());
        }
    }

    /// Deletes it, when the copy is complete.
    pub(super) fn finish(&self) {
        drop(self.file.as_ref().map(std::fs::remove_file));
    }
}
