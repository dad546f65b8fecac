//! Governs a market: what its administrator, its guardian and the votes of the network can read and change.
//! `iono admin` and `iono gov propose` are built on it.
//!
//! Each module has one subject. A function that only reads takes a [`Chain`](iono_client::chain::Chain). One that sends
//! takes a [`Client`](iono_client::Client), whose account needs the right role. If that client makes a dry run, the
//! function ends with an error that has the plan, which [`proposals`] turns into the calls of a proposal.

pub mod admission;
pub mod challenge_rules;
pub mod committees;
pub mod council;
mod described;
pub mod emission;
pub mod fees;
pub mod foundation;
pub mod guardian;
pub mod judges;
pub mod licenses;
mod limit;
pub mod minting;
pub mod payment_tokens;
pub mod penalties;
pub mod policies;
pub mod price_feeds;
pub mod proposals;
pub mod reward_rules;
pub mod roles;
pub mod successor;
pub mod terms;
pub mod trust;

pub use self::described::Changes;
pub use self::limit::Limit;

/// SPON's number among the payment tokens.
const SPON_ID: u16 = 0;
/// Decimals of SPON.
const SPON_DECIMALS: u8 = 18;
