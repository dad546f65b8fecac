//! `iono portal`: answers the page. The page shows what the client reads, and runs actions as jobs. Either the browser's
//! wallet signs them, or the key of `iono` does within a limit, and then only those that rent.

mod action;
mod browser_account;
mod business;
mod commands;
mod costs;
mod economy;
#[cfg(feature = "functions")]
mod functions;
mod history;
mod job;
mod key_action;
mod leases;
mod logs;
mod machine;
mod market;
mod network;
mod overview;
mod portal;
mod provider_gas;
mod rest_reads;
mod routes;
mod runs;
#[cfg(all(test, feature = "functions", feature = "storage", feature = "vpn"))]
mod schemas;
mod shell;
mod spending_keys;
#[cfg(feature = "storage")]
mod storage;
#[cfg(feature = "storage")]
mod storage_keys;
mod templates;
#[cfg(feature = "vpn")]
mod vpn;

use std::net::SocketAddr;
use std::sync::Arc;

use iono_client::Result;
use iono_operations::Operations;
use iono_portal::Sessions;

pub use self::machine::Machine;
use self::portal::Portal;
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

    /// Answers requests until the future is dropped. With `operations`, the page rents with their key, and
    /// [`Operations::end`] has to follow.
    ///
    /// # Errors
    /// When the key's account cannot be read.
    pub async fn serve(self, machine: Box<dyn Machine>, operations: Option<Arc<Operations>>) -> Result<()> {
        let portal = Portal::new(machine, operations).await?;
        self.listener.serve(self.sessions, routes::api(portal)).await;
        Ok(())
    }
}

/// The link with which a browser starts a session. The key is in the fragment, which a browser sends to no server and
/// puts into no referrer.
fn link_with(address: SocketAddr, key: &str) -> String {
    format!("http://{address}/#key={key}")
}
