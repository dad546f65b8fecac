//! What several crates do with sockets and addresses: accept connections, count them by client, tell public
//! addresses from private ones, and open UDP sockets.

mod accept;
mod client;
mod counts;
mod networks;
mod public;
mod udp;

pub use accept::accept;
pub use client::client_of;
pub use counts::{Counts, Permit};
pub use networks::{DOCUMENTATION_NETWORKS, Ipv4Network, PRIVATE_NETWORKS, is_in_private_network};
pub use public::{PrivateAddress, is_public, refuse_private, resolve_public};
pub use udp::connect_udp;
