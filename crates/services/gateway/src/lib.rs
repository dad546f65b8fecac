//! One address in front of a service's replicas. The gateway knows nothing of chains: it gets each replica as a
//! [`Connector`], probes it over that same path, and reports health and load to whoever orders replicas.
//!
//! - The least busy healthy replica gets a request. Streams and WebSockets pass as they come.
//! - A request goes to another replica only if its own has failed. It must then never have been sent, or be idempotent with
//!   a body of a known length up to 1 MiB. An answer that is streamed or larger than that cannot move once it has begun.
//! - A replica that answers no probe during a long request is [busy](Health::Busy), and has not failed.
//! - While no replica is ready, requests wait, and [`Gateway::changed`] wakes the controller.
//! - A request without a valid API key neither waits nor counts as load.
//! - Metrics go to the process's recorder, and are never served to visitors.
//!
//! ```
//! use std::net::SocketAddr;
//! use std::sync::Arc;
//!
//! use iono_gateway::{Access, Gateway, GatewayConfig, KeyHash, Replica, ReplicaId, generate_api_key};
//!
//! # #[tokio::main]
//! # async fn main() -> Result<(), Box<dyn std::error::Error>> {
//! # let server = tokio::net::TcpListener::bind("127.0.0.1:0").await?;
//! let key = generate_api_key();
//! let gateway = Gateway::start(GatewayConfig {
//!     http: Some("127.0.0.1:0".parse()?),
//!     access: Access::Keys(vec![KeyHash::of(&key)]),
//!     ..GatewayConfig::default()
//! })?;
//! let address: SocketAddr = server.local_addr()?;
//! gateway.set_replicas(vec![Replica::new(ReplicaId(1), Arc::new(address))]);
//! assert_eq!(gateway.take_load().waiting, 0);
//! # Ok(())
//! # }
//! ```

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod access;
mod attempt;
mod certificate;
mod certificate_files;
mod choice;
mod config;
mod delivery;
mod delivery_error;
mod error;
mod evidence;
mod front;
mod gateway;
mod gauges;
mod health;
mod load;
mod member;
mod member_status;
mod pool;
mod preflight;
mod probe;
mod redirect;
mod replica;
mod response;
mod response_times;
mod retry;
mod rotation;
mod upload;

pub use access::{Access, KeyHash, generate_api_key};
pub use certificate::CertificateStatus;
pub use config::{CertificateSource, GatewayConfig, Https};
pub use error::GatewayError;
pub use gateway::Gateway;
pub use health::Health;
pub use iono_acme::AuthoritySettings;
pub use load::Load;
pub use member_status::ReplicaStatus;
pub use replica::{ByteStream, Connector, ProbePath, Replica, ReplicaHeader, ReplicaId};
