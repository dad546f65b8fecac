//! The reads of a database, as its nodes get them.

use alloy::primitives::B256;
use serde_json::{Value, json};

/// What a read asks.
#[derive(Debug, Clone)]
pub enum Query {
    /// The rows of a statement with its parameters.
    Sql(String, Vec<Value>),
    /// A hash over rows that this seed chooses.
    Audit(B256),
    /// A hash of all content.
    Digest,
}

impl Query {
    /// The input of a read after this many writes.
    #[must_use]
    pub fn input(&self, at: u64) -> Vec<u8> {
        let input = match self {
            Self::Sql(sql, params) => json!({"at": at, "sql": sql, "params": params}),
            Self::Audit(seed) => json!({"at": at, "audit": seed}),
            Self::Digest => json!({"at": at, "digest": true}),
        };
        input.to_string().into_bytes()
    }
}
