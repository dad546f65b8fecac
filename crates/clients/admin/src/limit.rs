//! Limits whose change can have a delay.

use serde::Serialize;

/// A limit, and the one that was set last.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct Limit<T> {
    /// The limit that counts now.
    pub present: T,
    /// The limit that was set last.
    pub next: T,
    /// When the next limit begins to count: in unix seconds, or for versions the era.
    pub from: u64,
}
