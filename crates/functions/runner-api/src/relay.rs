//! Carries a function's outbound connections, since its lease has no network (SS-11).
//!
//! The runner in the lease cannot connect to the node either. So the node keeps a few idle connections open to the
//! runner. When the function wants to reach a host, the runner names that *target* on one of them. The node asks its
//! [`Gate`] to connect there, and then copies the bytes in both directions.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use crate::connection::Link;
use crate::wire::{self, ConnectResult, RELAY_GREETING, Target};
use crate::{Connection, Gate};

/// How many idle connections wait at the runner for a target.
const WAITING: usize = 4;
/// Most connections that are carried at once.
const MAX_OPEN: usize = 32;
/// Most bytes of a connection in each direction.
const MAX_CARRIED_BYTES: u64 = 64 << 20;
/// How long a connection may stay open, which is as long as the longest call.
const MAX_OPEN_TIME: Duration = Duration::from_secs(15 * 60);
/// A waiting connection is replaced after this time, in case it has broken silently.
const RENEW_TIME: Duration = Duration::from_secs(5 * 60);
const GATE_TIME: Duration = Duration::from_secs(10);
const RETRY_DELAY: Duration = Duration::from_millis(500);
const MAX_HOST_BYTES: usize = 255;

/// Relays the runner's outbound connections through the gate. Never returns, and dropping it closes all of them.
pub(crate) async fn run(link: &Arc<Link>, gate: Arc<dyn Gate>) {
    let mut waiting = JoinSet::new();
    let mut open = JoinSet::new();
    loop {
        while waiting.len() < WAITING && waiting.len() + open.len() < MAX_OPEN {
            waiting.spawn(next_target(link.clone()));
        }
        tokio::select! {
            Some(named) = waiting.join_next() => {
                if let Ok((connection, target)) = named {
                    open.spawn(timeout(MAX_OPEN_TIME, carry(connection, target, gate.clone())));
                }
            }
            Some(_) = open.join_next() => {}
        }
    }
}

/// Keeps one connection at the runner until the runner names a target on it.
async fn next_target(link: Arc<Link>) -> (Connection, Target) {
    loop {
        match timeout(RENEW_TIME, wait(&link)).await {
            Ok(Ok(named)) => return named,
            Ok(Err(error)) => {
                tracing::debug!(%error, "the relay cannot wait at the runner");
                sleep(RETRY_DELAY).await;
            }
            // The connection has waited long enough, and is replaced.
            Err(_) => {}
        }
    }
}

async fn wait(link: &Link) -> io::Result<(Connection, Target)> {
    let mut connection = link.connect().await?;
    connection.write_u8(RELAY_GREETING).await?;
    connection.flush().await?;
    let target = wire::receive(&mut connection).await?;
    Ok((connection, target))
}

async fn carry(mut connection: Connection, target: Target, gate: Arc<dyn Gate>) -> io::Result<()> {
    let Target { host, port } = target;
    let opened = if host.len() > MAX_HOST_BYTES {
        Err(format!("a host's name has at most {MAX_HOST_BYTES} bytes"))
    } else {
        let opened = timeout(GATE_TIME, gate.open(&host, port)).await;
        opened.unwrap_or_else(|_| Err(format!("{host}:{port} did not accept a connection in time")))
    };
    let result: ConnectResult = opened.as_ref().map(drop).map_err(String::clone);
    wire::send(&mut connection, &result).await?;
    let Ok(mut remote) = opened else { return connection.shutdown().await };
    remote.set_nodelay(true)?;
    let (from_runner, to_runner) = tokio::io::split(connection);
    let (from_remote, to_remote) = remote.split();
    tokio::try_join!(copy(from_runner, to_remote), copy(from_remote, to_runner)).map(drop)
}

async fn copy(from: impl AsyncRead + Unpin, mut to: impl AsyncWrite + Unpin) -> io::Result<()> {
    if tokio::io::copy(&mut from.take(MAX_CARRIED_BYTES), &mut to).await? == MAX_CARRIED_BYTES {
        return Err(io::ErrorKind::QuotaExceeded.into());
    }
    to.shutdown().await
}
