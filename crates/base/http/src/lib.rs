//! What the HTTP servers and clients of all programs share.
//!
//! - A [`Server`] accepts connections within its [`ConnectionLimits`], and serves an axum router on each
//!   [`Connection`], with or without TLS. [`serve_unlimited`] runs one for trusted clients.
//! - An [`ErrorResponse`] tells a client why its request failed.
//! - [`openapi`] has the parts from which servers describe their requests.
//! - A client starts from [`client_builder`], and the [`PublicResolver`] keeps it away from private addresses.

mod admission;
mod client;
mod connection;
mod error_response;
pub mod openapi;
mod protocol;
mod resolver;
mod server;

pub use self::admission::{ConnectionLimits, WhenFull};
pub use self::client::client_builder;
pub use self::connection::{Connection, TlsConnection};
pub use self::error_response::ErrorResponse;
pub use self::protocol::{Http1, Http2, Http2Limits, Protocol};
pub use self::resolver::PublicResolver;
pub use self::server::{Server, serve_unlimited};
