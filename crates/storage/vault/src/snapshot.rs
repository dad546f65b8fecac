//! A snapshot is a stretch of the journal whose commits state every slice and every object again. They are ordinary
//! commits, so they change nothing for a reader of the whole journal, and other writes may come between them.

use serde::{Deserialize, Serialize};

use crate::commit::Head;
use crate::message::Message;

/// The vault's statement that a reader can begin the journal after `base`. The vault signs it once the commit `end` is
/// acknowledged.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Snapshot {
    /// The last commit that a reader can do without.
    pub base: Head,
    /// A reader that begins after `base` knows the whole vault once it has this commit.
    pub end: Head,
    /// Whether the commits up to `base` may be deleted.
    pub may_trim: bool,
    /// The chain's time at which it was signed.
    pub signed_at: u64,
}

impl Message for Snapshot {
    const CONTEXT: &str = "ionosphere vault snapshot 1";
}

/// The vault's statement that it has given up all commits after `last_kept`. A snapshot among those commits keeps its
/// valid signature, so only this statement tells it from a snapshot of the journal that goes on.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rollback {
    /// The number of the last commit that stays.
    pub last_kept: u64,
    /// The chain's time at which the owner accepted the loss.
    pub accepted_at: u64,
}

impl Message for Rollback {
    const CONTEXT: &str = "ionosphere vault rollback 1";
}
