//! A reader's statement of the bytes that a holder has sent it. Only these are paid.

use std::time::Duration;

use alloy_primitives::B256;
use iono_records::PublicKey;
use iono_time::Timestamp;
use serde::{Deserialize, Serialize};

use crate::message::Message;

/// Bytes that a holder sends without a receipt.
pub const UNRECEIPTED_BYTES: u64 = 64 << 20;
/// The time after which a reader begins a new session.
pub const SESSION_LENGTH: Duration = Duration::from_mins(10);
/// Holders refuse grants and receipts whose time is further than this from their own.
pub const MAX_CLOCK_SKEW: Duration = Duration::from_hours(1);
/// The number of low bits of a session that are random.
const RANDOM_BITS: u32 = 24;

/// A count of bytes that the vault or its indexer signs. A *session* is about ten minutes of one reader's downloads.
/// Each receipt states the session's total so far, and so replaces the earlier ones.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Receipt {
    /// The vault whose pieces were read.
    pub vault: B256,
    /// The holder that sent the bytes.
    pub holder: PublicKey,
    /// The reader's session, which tells readers apart.
    pub session: Session,
    /// All bytes that were sent since the session began.
    pub bytes: u64,
}

impl Message for Receipt {
    const CONTEXT: &str = "ionosphere vault receipt 1";
}

/// Names a session by its beginning in Unix seconds, followed by 24 random bits. So sessions sort by time.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Session(pub u64);

impl Session {
    /// A new session that begins at this time.
    #[must_use]
    pub fn begin(now: Timestamp) -> Self {
        Self(Self::first_at(now).0 | rand::random_range(0..1 << RANDOM_BITS))
    }

    /// The lowest session that begins at this time.
    #[must_use]
    pub fn first_at(time: Timestamp) -> Self {
        Self(time.as_secs() << RANDOM_BITS)
    }

    /// When the session began.
    #[must_use]
    pub fn began_at(self) -> Timestamp {
        Timestamp::from_secs(self.0 >> RANDOM_BITS)
    }
}
