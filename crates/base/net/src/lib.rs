//! What several crates do with connections: accept them, count them by client, keep them to public addresses, and
//! open UDP sockets.

mod accept;
mod counts;
mod public;
mod udp;

pub use accept::accept;
pub use counts::{Counts, Permit};
pub use public::{RESERVED_V4, is_public, refuse_private, resolve_public};
pub use udp::connect_udp;
