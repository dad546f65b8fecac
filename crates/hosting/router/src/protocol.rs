//! The transports of exposed ports.

use serde::{Deserialize, Serialize};

/// Transport of an exposed port.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Protocol {
    /// TCP, which carries a stream of bytes.
    Tcp,
    /// UDP, which carries datagrams.
    Udp,
}
