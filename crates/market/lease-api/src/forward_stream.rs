//! Carries a connection to a replica's port as it is, after an HTTP upgrade to `tcp`. A service's gateway sends all its
//! requests this way, since it needs no frames or queues on either side.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use axum::extract::Request;
use axum::response::{IntoResponse as _, Response};
use http::StatusCode;
use http::header::{CONNECTION, UPGRADE};
use hyper_util::rt::TokioIo;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio_util::task::AbortOnDropHandle;

use crate::guard::{OpenStream, Shared};
use crate::port_connection::PortConnection;

/// The value of the header `Upgrade`.
pub(crate) const PROTOCOL: &str = "tcp";
const BUFFER_BYTES: usize = 32 << 10;

pub(crate) fn is_requested(request: &Request) -> bool {
    request.headers().get(UPGRADE).is_some_and(|protocol| protocol == PROTOCOL)
}

/// Answers the upgrade, and passes bytes on until the client or the port closes, the caller loses access to the lease,
/// or the provider stops.
pub(crate) fn respond(
    request: Request,
    port: PortConnection,
    mut open: OpenStream,
    shared: &Arc<Shared>,
) -> Response {
    let silence = shared.limits.silence;
    shared.shells.spawn(async move {
        let Ok(client) = hyper::upgrade::on(request).await else { return };
        // The bytes pass in a task of their own. In this one, every piece would also poll the check of the caller's
        // access, whose lock all connections share.
        let passing = AbortOnDropHandle::new(tokio::spawn(pass_on(TokioIo::new(client), port, silence)));
        tokio::select! {
            _ = passing => {}
            _ = open.ended() => {}
        }
    });
    (StatusCode::SWITCHING_PROTOCOLS, [(CONNECTION, "upgrade"), (UPGRADE, PROTOCOL)]).into_response()
}

/// The client's end of input ends both directions, so that a replica that hangs holds no connection of a client that has
/// left.
async fn pass_on(client: impl AsyncRead + AsyncWrite, port: impl AsyncRead + AsyncWrite, silence: Duration) {
    let (mut from_client, mut to_client) = tokio::io::split(client);
    let (mut from_port, mut to_port) = tokio::io::split(port);
    let up = async {
        // A server may answer and close before it has read everything: its answer still counts.
        if copy(&mut from_client, &mut to_port).await.is_err() {
            let _ = copy(&mut from_client, &mut tokio::io::sink()).await;
        }
    };
    let down = async {
        let _ = copy(&mut from_port, &mut to_client).await;
        let _ = to_client.shutdown().await;
        // Closing with unread input would reset the connection, and lose output that the client has not read yet.
        tokio::time::sleep(silence).await;
    };
    tokio::select! {
        () = up => {}
        () = down => {}
    }
}

async fn copy(from: &mut (impl AsyncRead + Unpin), to: &mut (impl AsyncWrite + Unpin)) -> io::Result<()> {
    let mut buffer = Vec::with_capacity(BUFFER_BYTES);
    while from.read_buf(&mut buffer).await? > 0 {
        to.write_all(&buffer).await?;
        to.flush().await?;
        buffer.clear();
    }
    Ok(())
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use tokio::io::duplex;

    use super::*;

    const NEVER: Duration = Duration::from_secs(3_600);

    #[tokio::test]
    async fn an_early_answer_reaches_a_client_that_is_still_sending() {
        let (mut client, client_side) = duplex(64);
        let (mut server, port_side) = duplex(64);
        tokio::spawn(pass_on(client_side, port_side, NEVER));
        server.write_all(b"too large").await.unwrap();
        drop(server);

        client.write_all(&[0; 1_000]).await.unwrap();
        let mut answer = String::new();
        client.read_to_string(&mut answer).await.unwrap();
        assert_eq!(answer, "too large");
    }

    #[tokio::test]
    async fn a_client_that_leaves_ends_the_connection_to_a_silent_port() {
        let (mut client, client_side) = duplex(64);
        let (mut server, port_side) = duplex(64);
        client.write_all(b"request").await.unwrap();
        drop(client);

        pass_on(client_side, port_side, NEVER).await;
        let mut request = String::new();
        server.read_to_string(&mut request).await.unwrap();
        assert_eq!(request, "request");
    }
}
