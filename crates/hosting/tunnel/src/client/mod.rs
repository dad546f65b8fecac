//! The light node's end. It keeps one control connection to the gateway, reconnects by itself, and opens the data
//! connections that the gateway requests.

mod connect;
mod control;
mod data;
mod route;
mod udp;

use std::net::SocketAddr;
use std::sync::Arc;

use bytes::Bytes;
use iono_identity::{Pin, ServerIdentity, peer_client_config};
use tokio::sync::{mpsc, watch};
use tokio_rustls::TlsConnector;

use crate::tasks::Tasks;
use crate::traffic::Traffic;
use crate::wire::{MAX_MESSAGE, Open, VERSIONS};
use crate::{Limits, TunnelError};

/// Maps a stream to the local address of its service, or to `None` when there is no such service. Called for every
/// stream, so it must not block.
pub type Services = Arc<dyn Fn(&Open) -> Option<SocketAddr> + Send + Sync>;

/// Configuration of a client.
pub struct ClientConfig {
    /// The gateway, as host:port; resolved again for each connection.
    pub gateway: String,
    /// Pins of the gateway's current and next key.
    pub pins: Vec<Pin>,
    /// The light node's key.
    pub identity: ServerIdentity,
    /// Finds the service of each stream.
    pub services: Services,
    /// Limits and timeouts of the tunnel.
    pub limits: Limits,
}

/// State of the control connection.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum State {
    /// Connecting, or waiting for the next attempt.
    Disconnected {
        /// Why the last attempt failed, as a message for the owner.
        why: Option<String>,
    },
    /// Connected.
    Connected {
        /// Id of the traffic counters; it changes when they restart from zero.
        traffic_id: u64,
    },
}

/// A running client. Dropping it closes all connections at once; [`Client::drain`] lets streams finish first.
pub struct Client {
    state: watch::Receiver<State>,
    outbox: mpsc::Sender<Bytes>,
    traffic: watch::Receiver<Arc<Traffic>>,
    tasks: Tasks,
}

struct Shared {
    gateway: String,
    connector: TlsConnector,
    services: Services,
    limits: Limits,
    /// Random id of this client process.
    process: u64,
    state: watch::Sender<State>,
    traffic: watch::Sender<Arc<Traffic>>,
    inbox: mpsc::Sender<Bytes>,
    tasks: Tasks,
}

impl Client {
    /// Starts to connect. The receiver yields the gateway's messages; drop it when they are not needed.
    ///
    /// # Errors
    /// [`TunnelError::Identity`] when TLS does not accept the key.
    pub fn start(config: ClientConfig) -> Result<(Self, mpsc::Receiver<Bytes>), TunnelError> {
        let protocols = VERSIONS.map(<[u8]>::to_vec).to_vec();
        let tls = peer_client_config(config.pins, &config.identity, protocols)?;
        let (inbox, messages) = mpsc::channel(config.limits.queued_messages);
        let (outbox, outgoing) = mpsc::channel(config.limits.queued_messages);
        let (state_sender, state) = watch::channel(State::Disconnected { why: None });
        let (traffic_sender, traffic) = watch::channel(Arc::default());
        let tasks = Tasks::default();
        let shared = Arc::new(Shared {
            gateway: config.gateway,
            connector: TlsConnector::from(Arc::new(tls)),
            services: config.services,
            limits: config.limits,
            process: rand::random(),
            state: state_sender,
            traffic: traffic_sender,
            inbox,
            tasks: tasks.clone(),
        });
        tasks.spawn(control::run(Arc::clone(&shared), outgoing));
        Ok((Self { state, outbox, traffic, tasks }, messages))
    }

    /// The connection's state; the receiver follows its changes.
    #[must_use]
    pub fn state(&self) -> watch::Receiver<State> {
        self.state.clone()
    }

    /// Traffic counters. They restart from zero when the client or the gateway restarts.
    #[must_use]
    pub fn traffic(&self) -> Arc<Traffic> {
        Arc::clone(&self.traffic.borrow())
    }

    /// Sends a message to the gateway's daemon. It is queued while the client is disconnected, and may be lost
    /// when the connection breaks.
    ///
    /// # Errors
    /// [`TunnelError::MessageTooLong`]; [`TunnelError::Busy`] when the queue is full.
    pub fn send(&self, message: Bytes) -> Result<(), TunnelError> {
        if message.len() > MAX_MESSAGE {
            return Err(TunnelError::MessageTooLong);
        }
        self.outbox.try_send(message).map_err(|_| TunnelError::Busy)
    }

    /// Sends a goodbye, so that the gateway opens no more streams, and waits at most `limit` for open streams to
    /// end.
    pub async fn drain(self, limit: std::time::Duration) {
        self.tasks.drain(limit).await;
    }
}

impl Drop for Client {
    fn drop(&mut self) {
        self.tasks.abort();
    }
}
