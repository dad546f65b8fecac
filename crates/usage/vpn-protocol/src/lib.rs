//! What a user of the VPN has in common with an exit: the terms of a pass, and the requests between them.
//!
//! `iono-vpn` is the user's side, and `provider/vpn` is the exit.
//!
//! An exit is a provider's server through which the user's traffic reaches the internet. A pass is the user's prepaid
//! access to one exit, which is billed by the byte.

mod advice;
mod country;
mod terms;
pub mod wire;

pub use self::advice::limit_warning;
pub use self::country::Country;
pub use self::terms::{DollarPrice, Mode, Terms};

/// The key of an exit in the `services` of a provider.
pub const SERVICE: &str = "vpn";
