//! What the services that bill by use share. Their programs talk HTTP over TLS, in which both ends prove an Ed25519
//! key, keep totals in SQLite, and read funds from the chain.

pub mod database;
mod market;
pub mod peer;
mod refusal;
pub mod server;

pub use self::market::{FundView, Market, cents, is_lasting};
pub use self::peer::Dialer;
pub use self::refusal::{Code, Refusal};
