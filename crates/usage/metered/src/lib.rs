//! What the services that bill by use have in common. These are storage, with its holders and indexers, and the
//! VPN, with its exits. Their daemons and their clients both link this crate.
//!
//! A customer puts money into a *fund* on the chain, and reserves a part of it for each provider in a *channel*.
//! The provider's daemon counts what it delivers, and is paid from that channel. For this both sides have to:
//!
//! | job | part |
//! |---|---|
//! | find a provider's daemon, and read funds and channels | [`Market`], [`FundView`] |
//! | have the provider name that daemon | [`ProviderLine`], [`Listing`] |
//! | learn whether a holder is leaving | [`DrainState`] |
//! | call a daemon that is not trusted | [`Dialer`], [`peer`] |
//! | answer callers that are not trusted | [`server`] |
//! | say why a request failed | [`ServiceError`], [`Code`] |
//! | keep totals across a crash | [`database`] |
//!
//! They talk HTTP over TLS, in which both ends prove an Ed25519 key. No certificate authority takes part: a client
//! learns a daemon's key from the provider, and a daemon knows its customers by their keys.
//!
//! The keys, prices and amounts are in `iono-records`, and vouchers and the contract in `iono-usage`.

pub mod database;
mod drain;
mod fund;
mod listing;
mod market;
mod pace;
pub mod peer;
mod provider_line;
pub mod server;
mod service_error;

pub use self::drain::DrainState;
pub use self::fund::{FundView, cents, is_lasting};
pub use self::listing::Listing;
pub use self::market::Market;
pub use self::peer::Dialer;
pub use self::provider_line::ProviderLine;
pub use self::service_error::{Code, Refusal, ServiceError};
