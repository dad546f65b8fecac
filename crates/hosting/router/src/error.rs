//! Errors of the router.

use std::net::SocketAddr;

use crate::protocol::Protocol;

/// Errors of the router.
#[derive(Debug, thiserror::Error)]
pub enum RouterError {
    /// A listener cannot be opened.
    #[error("cannot listen on {0}: {1}")]
    Listen(SocketAddr, std::io::Error),
    /// Another lease uses the host, or it is listed twice.
    #[error("the host {0} is taken")]
    HostTaken(String),
    /// A port of the node is in use.
    #[error("port {1} cannot be used: {2}")]
    PortTaken(Protocol, u16, String),
    /// A port of a leased address is in use, or the address is not one of this machine.
    #[error("{0} cannot be used: {1}")]
    AddressTaken(SocketAddr, String),
    /// The worker threads cannot be started.
    #[error("cannot start the router's threads: {0}")]
    Workers(std::io::Error),
    /// TLS cannot be set up.
    #[error("TLS cannot be set up: {0}")]
    Tls(#[from] rustls::Error),
}
