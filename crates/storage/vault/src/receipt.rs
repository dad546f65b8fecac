//! A reader's statement of the bytes that a holder has sent it. Only these are paid.

use alloy::primitives::B256;
use iono_records::PublicKey;
use serde::{Deserialize, Serialize};

use crate::message::Message;

/// Bytes that a holder sends without a receipt.
pub const UNRECEIPTED_BYTES: u64 = 64 << 20;
/// Seconds after which a reader begins a new session.
pub const SESSION_SECONDS: u64 = 600;
/// Holders refuse grants and receipts whose time is further from their own, in seconds.
pub const MAX_CLOCK_SKEW: u64 = 3_600;
/// The number of low bits of a session that are random.
const RANDOM_BITS: u32 = 24;

/// A count of bytes that the vault or its indexer signs. A later one of the same session replaces it.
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
    pub fn begin(now: u64) -> Self {
        Self(Self::first_at(now).0 | rand::random_range(0..1 << RANDOM_BITS))
    }

    /// The lowest session that begins at this time.
    #[must_use]
    pub fn first_at(time: u64) -> Self {
        Self(time << RANDOM_BITS)
    }

    /// When the session began, in Unix seconds.
    #[must_use]
    pub fn began_at(self) -> u64 {
        self.0 >> RANDOM_BITS
    }
}
