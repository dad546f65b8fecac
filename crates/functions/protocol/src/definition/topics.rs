//! The filter of a log trigger (SS-4).

use alloy::primitives::B256;
use serde::{Deserialize, Serialize};

/// The values that each of a log's three topics after the event's own may have. An empty list allows any.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Topics(pub [Vec<B256>; 3]);

impl Topics {
    /// Whether every log passes.
    #[must_use]
    pub fn allows_all(&self) -> bool {
        self.0.iter().all(Vec::is_empty)
    }
}
