//! Changes that enter the journal together, if their conditions hold.

use std::io;
use std::time::SystemTime;

use iono_client::{Error, ErrorKind};
use iono_storage_api::Refusal;
use iono_vault::{Change, Commit, ObjectName, Slice, encode};
use tokio::sync::OwnedSemaphorePermit;

/// Of the changes and added slices of a commit. The rest is for the slices that it frees.
pub(crate) const MAX_WRITE_BYTES: usize = Commit::MAX_BYTES / 8 * 7;

/// What has to be true of the journal just before a write.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Condition {
    /// There is such an object.
    Exists(ObjectName),
    /// There is none.
    Absent(ObjectName),
    /// There is one with this ETag.
    Matches(ObjectName, String),
    /// There is none with this ETag.
    Differs(ObjectName, String),
    /// No name begins with this one.
    Empty(ObjectName),
}

/// Why a write failed. Only after `Failed` can it still appear.
#[derive(Debug, thiserror::Error)]
pub enum WriteError {
    /// The first condition that does not hold.
    #[error("a condition of the write does not hold")]
    Unmet(Condition),
    /// It names a slice that has been freed.
    #[error("an object was replaced or removed meanwhile")]
    Freed,
    /// An object, or the record of the changes.
    #[error("{0}")]
    TooLarge(&'static str),
    /// The data that was to be stored.
    #[error("cannot read the data: {0}")]
    Input(io::Error),
    /// Holders, the indexer or the index.
    #[error(transparent)]
    Failed(#[from] Error),
}

impl From<Refusal> for WriteError {
    fn from(refusal: Refusal) -> Self {
        Self::Failed(refusal.into())
    }
}

impl From<WriteError> for Error {
    fn from(failure: WriteError) -> Self {
        match failure {
            WriteError::Failed(failure) => failure,
            WriteError::TooLarge(_) => Self::new(ErrorKind::Usage, failure).hint("split it"),
            WriteError::Input(_) => Self::new(ErrorKind::Failed, failure),
            WriteError::Unmet(_) | WriteError::Freed => {
                Self::new(ErrorKind::Failed, failure).hint("repeat the command")
            }
        }
    }
}

/// All or none of its changes are made. Committing consumes it, so that its slices are never added twice.
#[derive(Default)]
pub struct Write {
    pub(crate) conditions: Vec<Condition>,
    pub(crate) changes: Vec<Change>,
    pub(crate) added: Vec<Slice>,
    /// Sealed blocks that still need a slice, each with the number of the change whose object they end.
    pub(crate) tails: Vec<(usize, Vec<u8>)>,
    /// For the tails.
    pub(crate) memory: Vec<OwnedSemaphorePermit>,
    /// Of its oldest upload.
    pub(crate) began_at: Option<SystemTime>,
}

impl Write {
    /// Conditions are checked in their order, also when another client has come first.
    pub fn require(&mut self, condition: Condition) {
        self.conditions.push(condition);
    }

    /// Adds a change that needs no new slice.
    pub fn change(&mut self, change: Change) {
        self.changes.push(change);
    }

    /// At least what it adds to a commit.
    pub(crate) fn record_bytes(&self) -> usize {
        encode(&(&self.changes, &self.added)).len() + 64 * self.tails.len()
    }

    pub(crate) fn tail_bytes(&self) -> usize {
        self.tails.iter().map(|(_, tail)| tail.len()).sum()
    }
}
