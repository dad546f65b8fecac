//! Errors of the tunnel, with messages for the owner of the machine.

use std::io::ErrorKind;

use crate::wire::{GoodbyeReason, WireError};

/// Why a connection or a stream of the tunnel failed.
#[derive(Debug, thiserror::Error)]
pub enum TunnelError {
    /// The network failed.
    #[error("the connection to the other end of the tunnel failed: {0}")]
    Io(#[from] std::io::Error),
    /// The peer broke the protocol.
    #[error("the other end of the tunnel does not keep to the protocol: {0}; the connection is closed")]
    Wire(#[from] WireError),
    /// The key could not be used.
    #[error(transparent)]
    Identity(#[from] iono_identity::IdentityError),
    /// The peer sent no certificate.
    #[error("the other end of the tunnel showed no key")]
    NoKey,
    /// The TLS handshake failed: no common version or cipher, or another key than expected.
    #[error(
        "no tunnel with {peer}: {why}; is it a gateway of this release or the one before, with the key that you expect?"
    )]
    Handshake {
        /// Address of the peer.
        peer: String,
        /// Error of the TLS library.
        why: std::io::Error,
    },
    /// The peer ended the connection.
    #[error("the other end of the tunnel closed the connection")]
    Closed,
    /// A connection attempt, a handshake, or reading or writing one frame took too long.
    #[error("the other end of the tunnel took too long")]
    Timeout,
    /// The peer sent nothing for several ping intervals, or did not finish an aborted stream.
    #[error("the other end of the tunnel fell silent")]
    Unresponsive,
    /// This machine would now reach the gateway from another local address.
    #[error("this machine has another address now; the tunnel reconnects")]
    AddressChanged,
    /// A message for the other daemon is longer than 16 KiB.
    #[error("a message for the other end of the tunnel is longer than 16 KiB")]
    MessageTooLong,
    /// A service's name is empty or longer than 255 bytes.
    #[error("a service's name must have 1 to 255 bytes")]
    InvalidServiceName,
    /// The gateway sent a goodbye.
    #[error("the gateway ended the tunnel: {}", describe(*reason))]
    ClosedByGateway {
        /// Why the connection is closed.
        reason: GoodbyeReason,
        /// Seconds to wait before the next attempt.
        retry_after: u16,
    },
    /// The light node is not connected.
    #[error("the light node is away")]
    NotConnected,
    /// The light node has its maximum of streams, or a queue is full.
    #[error("the light node has as many streams as it may have")]
    Busy,
    /// The light node opened no data connection in time.
    #[error("the light node opened no connection for the stream in time")]
    NoDataConnection,
}

impl TunnelError {
    /// Whether the peer had been unreachable for some time when this error was detected.
    pub(crate) fn was_unreachable(&self) -> bool {
        match self {
            Self::Io(error) => matches!(
                error.kind(),
                ErrorKind::TimedOut | ErrorKind::HostUnreachable | ErrorKind::NetworkUnreachable
            ),
            error => matches!(error, Self::Unresponsive | Self::Timeout),
        }
    }
}

fn describe(reason: GoodbyeReason) -> &'static str {
    match reason {
        GoodbyeReason::Draining => "it is stopping; the client comes back by itself",
        GoodbyeReason::NotAdmitted => "this key is not registered with it; register the light node first",
        GoodbyeReason::Replaced => "another client with the same key has connected",
        GoodbyeReason::Full => "it serves as many light nodes as it can",
        GoodbyeReason::Stale => "the control connection that this belonged to has ended",
        GoodbyeReason::Starting => "it has just started and does not know its light nodes yet",
    }
}
