//! `iono portal`: answers the page. The page shows what the client reads, runs actions as jobs, and asks the browser's
//! wallet to sign.

mod action;
mod browser_account;
mod economy;
#[cfg(feature = "functions")]
mod functions;
mod job;
mod logs;
mod machine;
mod network;
mod portal;
mod routes;
mod runs;
#[cfg(all(test, feature = "functions", feature = "storage", feature = "vpn"))]
mod schemas;
mod shell;
#[cfg(feature = "storage")]
mod storage;
mod templates;
#[cfg(feature = "vpn")]
mod vpn;

use std::net::SocketAddr;
use std::sync::Arc;

use iono_client::{ErrorContext as _, ErrorKind, Result};
use iono_portal::Sessions;

pub use self::machine::Machine;
use crate::listener::LocalListener;

/// The portal's server, which has its port and does not answer yet.
pub struct PageServer {
    listener: LocalListener,
    sessions: Arc<Sessions>,
}

impl PageServer {
    /// Takes a port. A link works once, so `show_link` gets a new one whenever a browser has used the last.
    ///
    /// # Errors
    /// When the port is taken.
    pub async fn bind(port: u16, show_link: impl Fn(&str) + Send + Sync + 'static) -> Result<Self> {
        let listener = LocalListener::bind(port).await?;
        let address = listener.address;
        let sessions = Sessions::new(move |key: &str| show_link(&link_with(address, key)));
        Ok(Self { listener, sessions: Arc::new(sessions) })
    }

    /// The address on which the server listens.
    pub fn address(&self) -> SocketAddr {
        self.listener.address
    }

    /// The link with which a browser gets a session.
    pub fn link(&self) -> String {
        link_with(self.address(), &self.sessions.key())
    }

    /// Answers requests until the future is dropped.
    ///
    /// # Errors
    /// When the port fails.
    pub async fn serve(self, machine: Box<dyn Machine>) -> Result<()> {
        let ended = self.listener.serve(self.sessions, routes::api(machine)).await;
        ended.or_fail(ErrorKind::Failed, "the portal has ended")
    }
}

/// The key is in the fragment, which a browser sends to no server and puts into no referrer.
fn link_with(address: SocketAddr, key: &str) -> String {
    format!("http://{address}/#key={key}")
}
