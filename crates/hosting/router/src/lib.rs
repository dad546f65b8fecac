//! Routes requests to the replicas of services: HTTP and HTTPS by host name, TCP and UDP by port. Used by the
//! provider and the gateway. Routes and replicas can be replaced while traffic flows, without losing a request.
//!
//! - [`Router`] owns the listeners and the routing table; [`Router::replace_replicas`] replaces a service's
//!   replicas and drains the old ones.
//! - [`AddressLeases`] assigns public addresses to leases that ask for some.
//! - [`PortLeases`] assigns a port of the node to each exposed port and keeps it across restarts.
//! - [`Certificates`] holds the certificate of each host.
//! - [`SocketStore`] keeps the listening sockets open while the daemon restarts.

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod addresses;
mod attempt;
mod backend;
pub mod config;
mod connection_pool;
mod error;
mod limit_hit;
pub mod ports;
mod protocol;
mod proxy;
mod replica_request;
mod response_body;
mod router;
mod routing_error;
mod saved_file;
mod service_manager;
mod socket_store;
mod stopping;
mod table;
mod takeover;
mod tcp;
mod udp;

pub use addresses::{AddressLeases, AddressesError};
pub use config::{HttpOptions, Limits, RetryCase, RouterConfig};
pub use error::RouterError;
pub use iono_proxy::tls::{Certificate, CertificateError, Certificates};
pub use limit_hit::{HttpLimit, LimitHit};
pub use ports::{PortKey, PortLease, PortLeases, PortsError};
pub use protocol::Protocol;
pub use router::Router;
pub use saved_file::SavedFileError;
pub use socket_store::{SocketClaim, SocketStore};
pub use table::Route;
