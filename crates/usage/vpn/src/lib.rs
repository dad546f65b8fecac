//! The user's side of the VPN. `docs/guides/vpn.md` is the manual.
//!
//! An [`Exit`] sells its machine's traffic. A user pays one exit by the byte with a [`Pass`], which is a channel of
//! `UsageBook`. [`Vpn`] buys passes, and keeps their keys in a folder. A pass is used in one of two ways:
//!
//! - [`Pass::add_device`] returns a [`Profile`] for a stock client of WireGuard, OpenVPN or Shadowsocks. The exit then
//!   bills by its own count ([`Mode::Metered`]).
//! - [`socks::Socks`] serves SOCKS5 on this machine. It counts too, so a pass can pay only for what both ends have
//!   counted ([`Mode::Verified`]).
//!
//! [`Pass::top_up`] raises the limit, and [`Pass::close`] returns the unused money.
//!
//! ```no_run
#![doc = include_str!("../examples/vpn_pass.rs")]
//! ```

mod closing;
mod device_options;
mod devices;
mod exits;
mod folder;
mod free_rpc;
mod pass;
mod profile;
mod purchase;
pub mod socks;
mod status;

pub use iono_vpn_protocol::{Country, DollarPrice, Mode, SERVICE, Terms, wire};

pub use self::closing::Closed;
pub use self::device_options::DeviceOptions;
pub use self::devices::DeviceRow;
pub use self::exits::{Exit, ExitRow, LocatedExit};
pub use self::free_rpc::request_free_rpc;
pub use self::pass::Pass;
pub use self::profile::{Profile, Protocol};
pub use self::purchase::{Bought, Purchase, Vpn};
pub use self::status::{PassReport, PassStatus};
