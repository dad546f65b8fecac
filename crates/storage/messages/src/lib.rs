//! The messages between a vault's client, its holders and its indexer. No I/O: `iono-storage-api` sends them, and
//! `iono-storage-rules` decides by them.

mod billing;
mod bodies;

pub use self::billing::{Bill, SignedStatement, Statement};
pub use self::bodies::*;
