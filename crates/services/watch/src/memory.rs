//! What a watcher keeps across restarts, and its file. Findings and their undelivered messages are written together,
//! so after a crash a finding is either still new or has its message.

use std::collections::BTreeSet;
use std::fs::{File, TryLockError};
use std::io;
use std::path::{Path, PathBuf};

use iono_client::{Error, ErrorContext as _, ErrorKind, Result};
use iono_health::Tracker;
use serde::{Deserialize, Serialize};

use crate::history::History;
use crate::outbox::Outbox;
use crate::subject::Subject;

#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Memory {
    /// The newest block that the last look has seen.
    pub(crate) last_block: Option<u64>,
    pub(crate) history: History,
    /// The account's services as of the last look that could list them.
    #[serde(default)]
    pub(crate) services: BTreeSet<String>,
    pub(crate) tracker: Tracker<Subject>,
    pub(crate) outbox: Outbox,
}

/// The file of a memory, which only one process has open.
#[derive(Debug)]
pub(crate) struct MemoryFile {
    path: PathBuf,
    _lock: File,
}

impl MemoryFile {
    pub(crate) fn open(path: &Path) -> Result<Self> {
        if let Some(folder) = path.parent().filter(|folder| !folder.as_os_str().is_empty()) {
            iono_private_files::private_dir(folder)?;
        }
        // Each write replaces the file itself, and a lock would stay with the old one.
        let lock_path = path.with_added_extension("lock");
        let cannot_lock = format!("cannot lock {}", lock_path.display());
        let lock = File::create(&lock_path).or_fail(ErrorKind::Setup, &cannot_lock)?;
        match lock.try_lock() {
            Ok(()) => Ok(Self { path: path.to_owned(), _lock: lock }),
            Err(TryLockError::WouldBlock) => {
                let message = format!("another `iono watch` is running with {}", path.display());
                Err(Error::new(ErrorKind::Setup, message).hint("give each its own file with --state"))
            }
            Err(TryLockError::Error(error)) => Err(error).or_fail(ErrorKind::Setup, cannot_lock),
        }
    }

    pub(crate) fn read(&self) -> Result<Memory> {
        let cannot_read = format!("cannot read {}", self.path.display());
        let file = match File::open(&self.path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Memory::default()),
            opened => opened.or_fail(ErrorKind::Setup, &cannot_read)?,
        };
        serde_json::from_reader(io::BufReader::new(file)).or_hint(
            ErrorKind::Setup,
            cannot_read,
            "if `iono watch` wrote this file, delete it; the findings that still hold are then reported anew",
        )
    }

    pub(crate) fn write(&self, memory: &Memory) -> Result<()> {
        let bytes = serde_json::to_vec(memory).or_fail(ErrorKind::Failed, "cannot write JSON")?;
        iono_private_files::write_private(&self.path, &bytes)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_released_memory_keeps_its_findings_and_messages() {
        let finding = r#"{"name": "lease:12:ending", "kind": "ending", "subject": {"lease": 12}, "severity": "warning",
            "level": 3, "may_pass": false, "text": "lease 12 ends in 9h", "remedy": "Extend it"}"#;
        let message = r#"{"at": 5, "account": "0x0000000000000000000000000000000000000000", "finding": "lease:12:ending",
            "kind": "ending", "change": "new", "severity": "warning", "text": "lease 12 ends in 9h", "remedy": null}"#;
        let file = format!(
            r#"{{"last_block": 7, "history": {{"begins_at": 1, "live_leases": [12], "known_ends": [], "crashes": {{}}}},
            "tracker": {{"entries": {{"lease:12:ending": {{"finding": {finding}, "first_seen_at": 5, "absent_since": null,
            "reported": {{"at": 5, "severity": "warning", "level": 3}}}}}}}},
            "outbox": {{"queues": {{"webhook": [{message}]}}}}}}"#
        );
        let memory: Memory = serde_json::from_str(&file).unwrap();
        let open: Vec<String> = memory.tracker.open().map(ToString::to_string).collect();
        assert_eq!(open, ["lease 12 ends in 9h. Extend it."]);
        assert_eq!(memory.outbox.count(crate::outbox::Queue::Webhook), 1);
    }

    #[test]
    fn one_process_has_the_file_and_a_foreign_one_is_kept() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("watch/state.json");
        let file = MemoryFile::open(&path).unwrap();
        file.write(&Memory { last_block: Some(7), ..file.read().unwrap() }).unwrap();
        assert!(MemoryFile::open(&path).unwrap_err().message.starts_with("another `iono watch` is running"));
        assert_eq!(file.read().unwrap().last_block, Some(7));

        std::fs::write(&path, r#"{"name": "another program's file"}"#).unwrap();
        assert_eq!(file.read().unwrap_err().kind, ErrorKind::Setup);
    }
}
