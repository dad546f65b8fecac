//! The note that `provider detach` leaves beside the volumes, by which a daemon recognises a restored backup.
//!
//! `detach` pauses the leases, and the next daemon removes the note before it resumes one. So a note whose lease has
//! been resumed is in a copy of the folder, and the lease has gone on writing to the original.

use std::collections::BTreeMap;
use std::fs;
use std::io::{self, ErrorKind};
use std::path::PathBuf;

use iono_bindings::LeaseWords;
use iono_primitives::{LeaseId, LeaseState, ProviderId};
use serde::{Deserialize, Serialize};

use crate::config::Config;
use crate::market::lease::ARBITER;

/// The moment at which a provider's leases stood still.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DetachNote {
    /// The first block in which all leases were paused.
    pub block: u64,
    /// The time of the note in unix seconds by the chain's clock. No pause of the leases began later.
    pub time: u64,
    /// The numbers of the leases that were open, each with its unbilled seconds. The end of a pause adds to those.
    pub leases: BTreeMap<u64, u32>,
}

impl DetachNote {
    /// Whether a lease, which now has these words, was billed after the note was written.
    #[must_use]
    pub fn has_run_since(&self, lease: LeaseId, words: &LeaseWords) -> bool {
        let Some(unbilled) = self.leases.get(&lease.0) else { return false };
        // A pause after the note may be dated back to before it, so `stopped_at` alone does not reveal that pause. But
        // the end of the note's pause has raised the unbilled seconds. Under an arbiter's pause that proves nothing,
        // since an arbiter refunds seconds without ending a pause.
        let has_pause_ended = words.unbilled > *unbilled && words.paused_by != ARBITER;
        match words.lease_state() {
            // A lease whose time was over was left as it was.
            Some(LeaseState::Active) => words.end > self.time,
            Some(LeaseState::Paused) => words.stopped_at > self.time || has_pause_ended,
            // A closed lease matters too, since its volumes may be kept. A lease that was never confirmed has stopped
            // at its start, and so has not run.
            Some(LeaseState::Closed) => {
                let start = words.end.saturating_sub(words.duration.into());
                words.stopped_at > self.time.max(start)
            }
            _ => false,
        }
    }
}

/// The file of a provider's note.
#[derive(Debug)]
pub struct DetachNoteFile(PathBuf);

impl DetachNoteFile {
    /// The file of this provider's note. Providers can share the folder of volumes, so the file's name has the
    /// provider's number.
    #[must_use]
    pub fn of(config: &Config, provider: ProviderId) -> Self {
        Self(config.engine_dir().join(format!(".ionosphere-detached-{provider}")))
    }

    /// Writes a note, unless there is one already. An existing note means that no daemon has run here since it was
    /// written, so it still tells the age of the volumes.
    ///
    /// # Errors
    /// When the disk refuses.
    pub fn write(&self, note: &DetachNote) -> io::Result<()> {
        let has_folder = self.0.parent().is_some_and(|folder| folder.is_dir());
        if !has_folder || note.leases.is_empty() || self.read().is_some() {
            return Ok(());
        }
        iono_files::replace(&self.0, iono_files::OWNER_ONLY, &serde_json::to_vec(note)?)
    }

    /// The note, if there is one that can be read.
    pub(crate) fn read(&self) -> Option<DetachNote> {
        serde_json::from_slice(&fs::read(&self.0).ok()?).ok()
    }

    /// Removes the note, if there is one.
    ///
    /// # Errors
    /// When the disk refuses.
    pub fn remove(&self) -> io::Result<()> {
        match fs::remove_file(&self.0) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
            removed => removed,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lease_has_run_since_the_note_if_its_pause_has_ended() {
        let note = DetachNote { block: 7, time: 2_000, leases: [(1, 10)].into() };
        for (case, state, stopped_at, unbilled, end, expected) in [
            ("still paused", LeaseState::Paused, 2_000, 10, 9_000, false),
            ("resumed", LeaseState::Active, 0, 10, 9_000, true),
            ("resumed and paused again", LeaseState::Paused, 2_001, 10, 9_000, true),
            ("the second pause was dated back", LeaseState::Paused, 1_900, 70, 9_000, true),
            ("over before the note", LeaseState::Active, 0, 10, 2_000, false),
            ("not confirmed", LeaseState::Pending, 0, 10, 9_000, false),
            ("closed during the pause", LeaseState::Closed, 2_000, 10, 9_000, false),
            ("resumed and closed", LeaseState::Closed, 3_000, 10, 9_000, true),
            ("closed without a confirmation", LeaseState::Closed, 3_000, 0, 11_000, false),
        ] {
            let words = LeaseWords {
                state: state.code(),
                stopped_at,
                unbilled,
                end,
                duration: 8_000,
                ..LeaseWords::default()
            };
            assert_eq!(note.has_run_since(LeaseId(1), &words), expected, "{case}");
            assert!(!note.has_run_since(LeaseId(2), &words), "{case}");
        }
    }
}
