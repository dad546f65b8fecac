//! How clients, holders and indexers of storage talk: HTTP over TLS, in which both ends prove their Ed25519 key.
//! Bodies are records of `iono-vault`. `docs/storage-nodes.md` lists the requests.

pub mod database;
mod holder;
mod indexer;
mod market;
mod meter;
mod peer;
mod reading;
mod refusal;
pub mod server;
mod types;

pub use self::holder::{GRANT_HEADER, Holder, read_grant};
pub use self::indexer::Indexer;
pub use self::market::{FundView, Market, is_lasting};
pub use self::peer::Dialer;
pub use self::reading::{Sources, read_piece, read_slice};
pub use self::refusal::{Code, Refusal};
pub use self::types::*;
