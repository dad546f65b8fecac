//! A timestamp that a running daemon keeps writing into a file beside the volumes. By it the daemon recognises volumes
//! that were restored from a backup, even if that backup was made without the command `detach`.
//!
//! With each lease, the store has the time of the last note. If the note beside the volumes is older than that, the
//! volumes are an old copy. If the store was restored together with them, as in the image of a whole machine, the two
//! times agree. The restore is then recognised by bids on the chain that the store lacks.

use std::fs;
use std::io::{self, ErrorKind};
use std::path::PathBuf;
use std::time::Duration;

use iono_primitives::{LeaseState, ProviderId};
use iono_time::Timestamp;
use serde::{Deserialize, Serialize};

use crate::config::Config;
use crate::market::lease::Lease;
use crate::market::lease_times::LeaseTimes as _;

/// A moment at which a daemon has run on these volumes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ServiceNote {
    /// When the note was written.
    pub time: Timestamp,
}

impl ServiceNote {
    /// The note that follows `last` at the time `now`. It is later even if the clock was set back.
    pub(crate) fn after(last: Option<Self>, now: Timestamp) -> Self {
        Self { time: last.map_or(now, |last| now.max(last.time + Duration::from_secs(1))) }
    }

    /// Whether a lease was served on other volumes after this note was written.
    pub(crate) fn has_run_since(self, lease: &Lease) -> bool {
        let Some(facts) = &lease.facts else { return false };
        let could_write = match lease.state() {
            LeaseState::Active | LeaseState::Paused => true,
            LeaseState::Closed => {
                facts.words.stopped_at().is_some_and(|closed_at| closed_at > self.time.max(facts.start()))
            }
            LeaseState::None | LeaseState::Pending => false,
        };
        could_write && lease.served_at > self.time
    }
}

/// The file of a provider's note.
#[derive(Debug, Clone)]
pub struct ServiceNoteFile(PathBuf);

impl ServiceNoteFile {
    /// The file of this provider's note. Providers can share the folder of volumes, so the file's name has the
    /// provider's number.
    #[must_use]
    pub fn of(config: &Config, provider: ProviderId) -> Self {
        Self(config.engine_dir().join(format!(".ionosphere-served-{provider}")))
    }

    pub(crate) fn has_folder(&self) -> bool {
        self.0.parent().is_some_and(|folder| folder.is_dir())
    }

    pub(crate) async fn write(self, note: ServiceNote) -> io::Result<()> {
        let content = serde_json::to_vec(&note)?;
        tokio::task::spawn_blocking(move || iono_files::replace(&self.0, iono_files::OWNER_ONLY, &content))
            .await?
    }

    /// The note, if there is one that can be read.
    pub(crate) fn read(&self) -> Option<ServiceNote> {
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
    use alloy::primitives::B256;
    use iono_bindings::LeaseWords;
    use iono_primitives::{LeaseId, Resources};

    use super::*;
    use crate::market::lease::LeaseFacts;
    use crate::order::LeaseSpec;
    use crate::test_times::at;

    const NOTE: ServiceNote = ServiceNote { time: at(2_000) };

    #[test]
    fn volumes_went_back_if_their_lease_was_served_after_their_note() {
        for (case, state, stopped_at, served_at, expected) in [
            ("a restart", LeaseState::Active, 0, 2_000, false),
            ("only the store was restored", LeaseState::Active, 0, 1_000, false),
            ("the store was lost", LeaseState::Active, 0, 0, false),
            ("the volumes were restored", LeaseState::Active, 0, 2_001, true),
            ("it is paused", LeaseState::Paused, 1_500, 2_001, true),
            ("it has ended since", LeaseState::Closed, 2_500, 3_000, true),
            ("it had ended before", LeaseState::Closed, 1_500, 3_000, false),
            ("it has no volume yet", LeaseState::Pending, 0, 3_000, false),
        ] {
            let words = LeaseWords { state: state.code(), stopped_at, ..LeaseWords::default() };
            let facts = LeaseFacts {
                words,
                spec: LeaseSpec {
                    resources: Resources::default(),
                    groups: Vec::new(),
                    manifest_hash: B256::ZERO,
                    providers: Vec::new(),
                },
                manifest_hash: B256::ZERO,
            };
            let lease = Lease { facts: Some(facts), served_at: at(served_at), ..Lease::new(LeaseId(1), 1) };
            assert_eq!(NOTE.has_run_since(&lease), expected, "{case}");
        }
    }

    #[test]
    fn the_time_of_notes_never_goes_back() {
        let times = [(None, 500), (Some(NOTE), 500), (Some(NOTE), 3_000)]
            .map(|(last, now)| ServiceNote::after(last, at(now)).time);
        assert_eq!(times, [500, 2_001, 3_000].map(at));
    }
}
