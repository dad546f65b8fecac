//! The requests of clients, holders and indexers of storage, over the connections of `iono-metered`. Bodies are records
//! of `iono-vault`. `docs/storage-nodes.md` lists them.

mod holder;
mod indexer;
mod meter;
mod reading;
mod types;

pub use iono_metered::peer::MAX_BODY_BYTES;
pub use iono_metered::{Code, Dialer, FundView, Market, Refusal, database, is_lasting, server};

pub use self::holder::{GRANT_HEADER, Holder, read_grant};
pub use self::indexer::Indexer;
pub use self::reading::{Sources, read_piece, read_slice};
pub use self::types::*;

/// The key of a holder in the `services` of a provider.
pub const STORAGE: &str = "storage";
