//! The user's side of the VPN, and what it has in common with an exit. A pass is a channel of `UsageBook` that pays one
//! exit by the byte. `docs/vpn.md` is the manual.

mod closing;
mod devices;
mod exits;
mod folder;
mod pass;
mod profile;
mod purchase;
pub mod socks;
mod status;
mod terms;
pub mod wire;

pub use self::closing::Closed;
pub use self::devices::DeviceRow;
pub use self::exits::{Exit, ExitRow};
pub use self::pass::Pass;
pub use self::profile::{Profile, Protocol};
pub use self::purchase::{Bought, Purchase, Vpn};
pub use self::status::PassStatus;
pub use self::terms::{DollarPrice, Mode, Terms};

/// The key of an exit in the `services` of a provider.
pub const SERVICE: &str = "vpn";
