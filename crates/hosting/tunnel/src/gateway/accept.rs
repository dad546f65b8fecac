//! Accepts light nodes' connections. Handshakes are limited in number, per address and in time, and nothing is
//! stored about clients that fail them.

use std::sync::Arc;

use iono_identity::Pin;
use iono_net::{Counts, client_of};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Semaphore;
use tokio::time::timeout;

use super::{Shared, control, session::Session};
use crate::link::Link;
use crate::read_ahead::ReadAhead;
use crate::wire::{GoodbyeReason, Kind, Message, Role, WireError};
use crate::{TunnelError, socket};

/// Maximum size of the first frame's payload, in bytes.
const MAX_HELLO: usize = 9;
/// Seconds that a client should wait when it is not admitted, or when the gateway is full.
const REFUSED_RETRY_AFTER: u16 = 30;

/// Accepts until the gateway stops.
pub(super) async fn run(shared: Arc<Shared>, listener: TcpListener) {
    let permits = Arc::new(Semaphore::new(shared.limits.handshakes));
    let handshakes = Counts::default();
    loop {
        let (stream, _) = tokio::select! {
            accepted = iono_net::accept(&listener) => accepted,
            () = shared.tasks.stop.cancelled() => return,
        };
        // It has none when the client has closed the connection already.
        let Ok(address) = stream.peer_addr() else { continue };
        let max_per_address = shared.limits.handshakes_per_address;
        let Some(address_permit) = handshakes.acquire(client_of(address.ip()), max_per_address) else {
            continue;
        };
        // Further connections wait in the kernel's accept queue, which is bounded too.
        let Ok(permit) = Arc::clone(&permits).acquire_owned().await else { return };
        let task_shared = Arc::clone(&shared);
        shared.tasks.spawn(async move {
            let limit = task_shared.limits.handshake_timeout;
            let accepted =
                timeout(limit, handshake(&task_shared, stream)).await.unwrap_or(Err(TunnelError::Timeout));
            drop((address_permit, permit));
            match accepted {
                Ok((link, role)) => admit(task_shared, link, role).await,
                Err(error) => tracing::debug!(%address, %error, "a light node's handshake failed"),
            }
        });
    }
}

/// Does the TLS handshake and reads the first frame.
async fn handshake(shared: &Shared, stream: TcpStream) -> Result<(Link, Role), TunnelError> {
    socket::configure(&stream, shared.limits.data_keep_alive);
    let peer = stream.peer_addr()?.to_string();
    let acceptor = shared.acceptor.read().clone();
    let tls = acceptor.accept(ReadAhead::new(stream)).await;
    let tls = tls.map_err(|why| TunnelError::Handshake { peer, why })?;
    let mut link = Link::new(tls.into())?;
    match link.receive(MAX_HELLO).await? {
        Message::Hello(role) => Ok((link, role)),
        _ => Err(WireError::Unexpected(Kind::Hello).into()),
    }
}

/// Serves the connection in its role, or refuses it with a reason.
async fn admit(shared: Arc<Shared>, mut link: Link, role: Role) {
    let pin = link.pin();
    let refusal = match ((shared.admission)(pin), role) {
        (None, _) => (GoodbyeReason::Starting, 0),
        (Some(false), _) => (GoodbyeReason::NotAdmitted, REFUSED_RETRY_AFTER),
        (Some(true), Role::Control { process }) => match get_or_create_session(&shared, pin) {
            Some(session) => {
                socket::configure(link.tls.get_ref().0.tcp(), shared.limits.control_keep_alive);
                return control::serve(shared, session, link, process).await;
            }
            None => (GoodbyeReason::Full, REFUSED_RETRY_AFTER),
        },
        (Some(true), Role::Data { epoch }) => {
            let pool = shared.sessions.lock().get(&pin).and_then(|session| session.pool_for_epoch(epoch));
            match pool.map(|pool| pool.add(link)) {
                Some(Some(returned)) => {
                    link = returned;
                    (GoodbyeReason::Full, 1)
                }
                // It was added to the pool; or its control connection has ended, which the client finds out by
                // itself.
                Some(None) | None => return,
            }
        }
    };
    // An error means that the client has disconnected already.
    let _ = control::send_goodbye(&mut link, refusal.0, refusal.1).await;
    link.close().await;
}

/// The session of a light node, created if necessary; `None` when the gateway has its maximum of clients.
fn get_or_create_session(shared: &Shared, pin: Pin) -> Option<Arc<Session>> {
    let mut sessions = shared.sessions.lock();
    if let Some(known) = sessions.get(&pin) {
        return Some(Arc::clone(known));
    }
    if sessions.len() >= shared.limits.clients {
        return None;
    }
    let new = Session::new(pin, Arc::clone(&shared.limits));
    sessions.insert(pin, Arc::clone(&new));
    Some(new)
}
