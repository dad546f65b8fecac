//! The gateway's end. It accepts light nodes, identifies them by their keys, and opens streams to them.

mod accept;
mod control;
mod expose;
mod pool;
mod session;
mod udp;

use std::collections::HashMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use iono_identity::{Pin, ServerIdentity, peer_server_config};
use parking_lot::{Mutex, RwLock};
use tokio::net::TcpListener;
use tokio::sync::mpsc;
use tokio_rustls::TlsAcceptor;

pub use expose::ExposedPort;
pub use session::Session;

use crate::tasks::Tasks;
use crate::wire::VERSIONS;
use crate::{Limits, TunnelError};

/// Whether a key belongs to a light node of this gateway according to the registry; `None` until the registry was
/// read. Called for every connection, so it must not block.
pub type Admission = Arc<dyn Fn(Pin) -> Option<bool> + Send + Sync>;

/// Configuration of a gateway.
pub struct GatewayConfig {
    /// Where light nodes connect.
    pub listener: TcpListener,
    /// The gateway's key; light nodes verify its pin.
    pub identity: ServerIdentity,
    /// Decides which light nodes may connect.
    pub admission: Admission,
    /// Limits and timeouts of the tunnel.
    pub limits: Limits,
}

/// Events for the daemon that runs the gateway.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Event {
    /// A light node has connected.
    Connected {
        /// Pin of the light node's key.
        pin: Pin,
        /// The address from which the light node has connected.
        address: SocketAddr,
    },
    /// A light node has disconnected; its session is kept.
    Disconnected {
        /// Pin of the light node's key.
        pin: Pin,
        /// Upper bound of the time for which it had been unreachable when that was detected; zero when the
        /// connection was closed.
        unreachable_for: Duration,
    },
    /// A message from a light node's daemon.
    Message {
        /// Pin of the light node's key.
        pin: Pin,
        /// The message.
        bytes: Bytes,
    },
}

/// A running gateway. Dropping it closes all connections at once; [`Gateway::drain`] lets streams finish first.
pub struct Gateway {
    shared: Arc<Shared>,
    address: SocketAddr,
}

pub(crate) struct Shared {
    limits: Arc<Limits>,
    /// Has the gateway's key, which can be replaced.
    acceptor: RwLock<TlsAcceptor>,
    admission: Admission,
    sessions: Mutex<HashMap<Pin, Arc<Session>>>,
    events: mpsc::Sender<Event>,
    tasks: Tasks,
    /// The tasks of exposed ports and their streams.
    visitor_tasks: Tasks,
}

impl Shared {
    /// Sends an event to the daemon. While its queue is full this waits, which delays only the light node
    /// concerned.
    async fn emit(&self, event: Event) {
        // An error means that the daemon dropped the receiver, so events are not wanted.
        let _ = self.events.send(event).await;
    }
}

impl Gateway {
    /// Starts to accept light nodes. The receiver yields events; drop it when they are not needed.
    ///
    /// # Errors
    /// [`TunnelError`] when TLS does not accept the key or the listener has no address.
    pub fn start(config: GatewayConfig) -> Result<(Self, mpsc::Receiver<Event>), TunnelError> {
        let acceptor = acceptor(&config.identity)?;
        let (events, receiver) = mpsc::channel(config.limits.queued_messages);
        let address = config.listener.local_addr()?;
        let shared = Arc::new(Shared {
            limits: Arc::new(config.limits),
            acceptor: RwLock::new(acceptor),
            admission: config.admission,
            sessions: Mutex::default(),
            events,
            tasks: Tasks::default(),
            visitor_tasks: Tasks::default(),
        });
        shared.tasks.spawn(accept::run(Arc::clone(&shared), config.listener));
        Ok((Self { shared, address }, receiver))
    }

    /// Where light nodes connect.
    #[must_use]
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Uses another key for new connections; open ones are not affected.
    ///
    /// # Errors
    /// [`TunnelError::Identity`] when TLS does not accept the key.
    pub fn use_identity(&self, identity: &ServerIdentity) -> Result<(), TunnelError> {
        *self.shared.acceptor.write() = acceptor(identity)?;
        Ok(())
    }

    /// The session of a light node, if there is one.
    #[must_use]
    pub fn session(&self, pin: Pin) -> Option<Arc<Session>> {
        self.shared.sessions.lock().get(&pin).cloned()
    }

    /// The session of a light node, created if necessary, so that ports can be exposed before it first connects.
    #[must_use]
    pub fn ensure_session(&self, pin: Pin) -> Arc<Session> {
        let limits = &self.shared.limits;
        let mut sessions = self.shared.sessions.lock();
        Arc::clone(sessions.entry(pin).or_insert_with(|| Session::new(pin, Arc::clone(limits))))
    }

    /// Removes the session of a light node that is not registered any more, and closes its control connection.
    pub fn remove_session(&self, pin: Pin) {
        if let Some(session) = self.shared.sessions.lock().remove(&pin) {
            session.disconnect();
        }
    }

    /// Stops accepting visitors and waits for their streams to end. Then it tells the light nodes to reconnect.
    /// Each of the two steps takes at most `limit`.
    pub async fn drain(&self, limit: Duration) {
        // A visitor who was accepted a moment ago still needs a data connection from its light node.
        self.shared.visitor_tasks.drain(limit).await;
        self.shared.tasks.drain(limit).await;
    }
}

fn acceptor(identity: &ServerIdentity) -> Result<TlsAcceptor, TunnelError> {
    let protocols = VERSIONS.map(<[u8]>::to_vec).to_vec();
    Ok(TlsAcceptor::from(Arc::new(peer_server_config(identity, protocols)?)))
}

impl Drop for Gateway {
    fn drop(&mut self) {
        self.shared.visitor_tasks.abort();
        self.shared.tasks.abort();
    }
}
