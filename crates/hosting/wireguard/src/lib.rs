//! Joins containers on different machines by WireGuard. Each container gets a TUN device, and this process encrypts, so
//! neither the containers nor the kernel need anything for it.

mod interface;
mod sessions;
mod tunnel;

pub use self::interface::Interface;
pub use self::sessions::{Peer, public_key};
pub use self::tunnel::Tunnel;
