//! A connection to a port of a replica.

use tokio::io::{AsyncRead, AsyncWrite};

/// A connection to a port of a replica.
pub type PortConnection = Box<dyn PortStream>;

/// Both directions of a connection to a port.
pub trait PortStream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<S: AsyncRead + AsyncWrite + Send + Unpin> PortStream for S {}
