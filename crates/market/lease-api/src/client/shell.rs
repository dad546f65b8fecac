//! The client's side of a shell or a forwarded port: a WebSocket over the same pinned TLS.

use std::time::Duration;

use bytes::Bytes;
use futures::{SinkExt as _, StreamExt as _};
use http::StatusCode;
use http::uri::InvalidUri;
use hyper_rustls::MaybeHttpsStream;
use hyper_util::rt::TokioIo;
use iono_primitives::LeaseId;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::sync::mpsc;
use tokio::time::MissedTickBehavior;
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::protocol::WebSocketConfig;
use tokio_tungstenite::tungstenite::{Error as SocketError, Message};
use tower::ServiceExt as _;

use super::{Client, ClientError};
use crate::shell::{ClientControl, MAX_MESSAGE, STDERR, STDIN, STDOUT, ServerControl, frame};
use crate::{ReplicaPort, ShellInput, ShellOutput, ShellRequest, ShellSession, TtySize, query};

/// The provider sends a ping every 20 seconds. After three missing ones the connection counts as dead.
const PING_TIMEOUT: Duration = Duration::from_secs(65);
/// How often the client sends a pong unasked, since the provider disconnects silent clients after a minute.
const PONG_INTERVAL: Duration = Duration::from_secs(20);
/// Timeout for starting a shell, including the connection.
const START_TIMEOUT: Duration = Duration::from_secs(20);
/// Maximum number of queued messages in each direction.
const QUEUE_SIZE: usize = 32;
/// Maximum input in one frame, in bytes.
const MAX_INPUT: usize = 64 * 1024;

type Socket = WebSocketStream<TokioIo<MaybeHttpsStream<TokioIo<TcpStream>>>>;

impl Client {
    /// Runs a command in a replica. Dropping the session ends it.
    ///
    /// # Errors
    /// [`ClientError`], here or as the last item of the output when the shell breaks off.
    pub async fn shell(
        &self,
        lease: LeaseId,
        request: &ShellRequest,
    ) -> Result<ShellSession<ClientError>, ClientError> {
        self.shell_as(lease, request, None).await
    }

    /// [`Client::shell`] as `USER` or `USER:GROUP`, by name or id.
    ///
    /// # Errors
    /// As there.
    pub async fn shell_as(
        &self,
        lease: LeaseId,
        request: &ShellRequest,
        user: Option<&str>,
    ) -> Result<ShellSession<ClientError>, ClientError> {
        self.session(&format!("leases/{lease}/shell?{}", query::write_shell(request, user))).await
    }

    /// Connects to a port of a replica. Empty output marks the end of what the port sends, and the exit that of both
    /// directions.
    ///
    /// # Errors
    /// As [`Client::shell`].
    pub async fn forward(
        &self,
        lease: LeaseId,
        port: &ReplicaPort,
    ) -> Result<ShellSession<ClientError>, ClientError> {
        self.session(&format!("leases/{lease}/forward?{}", query::write_port(port))).await
    }

    async fn session(&self, path: &str) -> Result<ShellSession<ClientError>, ClientError> {
        let socket = tokio::time::timeout(START_TIMEOUT, self.connect(path))
            .await
            .map_err(|_| self.unreachable("no answer in time"))??;
        let (input, to_send) = mpsc::channel(QUEUE_SIZE);
        let (received, output) = mpsc::channel(QUEUE_SIZE);
        let client = self.clone();
        tokio::spawn(async move {
            if let Err(error) = pump(client, socket, to_send, &received, PONG_INTERVAL).await {
                // Sending fails when the session was dropped.
                let _ = received.send(Err(error)).await;
            }
        });
        let output = futures::stream::unfold(output, |mut output| async {
            output.recv().await.map(|item| (item, output))
        });
        Ok(ShellSession { input, output: output.boxed() })
    }

    async fn connect(&self, path: &str) -> Result<Socket, ClientError> {
        let mut url = self.base.join(path).expect("paths of this interface are relative and valid");
        let server = self.base.as_str().parse().map_err(|error: InvalidUri| self.transport(&error))?;
        let tls = self.connector.clone().oneshot(server).await;
        let tls = TokioIo::new(tls.map_err(|error| self.transport(&*error))?);
        url.set_scheme("wss").expect("https and wss are alike");
        let config =
            WebSocketConfig::default().max_message_size(Some(MAX_MESSAGE)).max_frame_size(Some(MAX_MESSAGE));
        match tokio_tungstenite::client_async_with_config(url.as_str(), tls, Some(config)).await {
            Ok((socket, _)) => Ok(socket),
            Err(SocketError::Http(response)) => {
                let body = response.body().clone().unwrap_or_default();
                Err(ClientError::refused(response.status(), &body))
            }
            Err(error) => Err(self.transport(&error)),
        }
    }
}

/// Transfers frames until the command ends or the session is dropped.
///
/// A client that does not read its output, such as behind a pager, does not see pings either. So it sends a pong
/// unasked after every `pong_interval`.
async fn pump<S: AsyncRead + AsyncWrite + Unpin>(
    client: Client,
    socket: WebSocketStream<S>,
    mut to_send: mpsc::Receiver<ShellInput>,
    received: &mpsc::Sender<Result<ShellOutput, ClientError>>,
    pong_interval: Duration,
) -> Result<(), ClientError> {
    let (mut sink, mut source) = socket.split();
    let sending = async {
        let mut pongs = tokio::time::interval(pong_interval);
        pongs.set_missed_tick_behavior(MissedTickBehavior::Delay);
        // After the sender was dropped there is no more input, but output continues.
        let mut input_open = true;
        loop {
            let outgoing = tokio::select! {
                input = to_send.recv(), if input_open => {
                    input_open = input.is_some();
                    input.map(encode).unwrap_or_default()
                }
                _ = pongs.tick() => vec![Message::Pong(Bytes::new())],
            };
            for message in outgoing {
                if sink.send(message).await.is_err() {
                    // The reader still delivers what arrived before the connection broke, and then the error.
                    return std::future::pending().await;
                }
            }
        }
    };
    let receiving = async {
        loop {
            let message = match tokio::time::timeout(PING_TIMEOUT, source.next()).await {
                Ok(Some(message)) => message.map_err(|error| client.transport(&error))?,
                Ok(None) => return Err(client.unreachable("the shell broke off")),
                Err(_) => return Err(client.unreachable("the shell fell silent")),
            };
            let Some(output) = decode(message)? else { continue };
            let last = matches!(output, ShellOutput::Exit(_));
            if received.send(Ok(output)).await.is_err() || last {
                return Ok(());
            }
        }
    };
    let end = tokio::select! {
        () = sending => Ok(()),
        end = receiving => end,
        () = received.closed() => Ok(()),
    };
    // Closing the socket ends the command. An error means that it is closed already.
    let _ = sink.close().await;
    end
}

fn encode(input: ShellInput) -> Vec<Message> {
    let control = |control: ClientControl| {
        let text = serde_json::to_string(&control).expect("plain data always becomes JSON");
        vec![Message::Text(text.into())]
    };
    match input {
        ShellInput::Stdin(bytes) => {
            bytes.chunks(MAX_INPUT).map(|piece| Message::Binary(frame(STDIN, piece))).collect()
        }
        ShellInput::Eof => control(ClientControl::Eof),
        ShellInput::Resize(TtySize { rows, columns }) => control(ClientControl::Resize { rows, columns }),
    }
}

fn decode(message: Message) -> Result<Option<ShellOutput>, ClientError> {
    match message {
        Message::Binary(bytes) => match bytes.first() {
            Some(&STDOUT) => Ok(Some(ShellOutput::Stdout(payload(&bytes)))),
            Some(&STDERR) => Ok(Some(ShellOutput::Stderr(payload(&bytes)))),
            _ => Err(ClientError::Malformed("a frame of an unknown channel".to_owned())),
        },
        Message::Text(text) => match serde_json::from_str(&text) {
            Ok(ServerControl::Exit { code }) => Ok(Some(ShellOutput::Exit(code))),
            Ok(ServerControl::Error(body)) => {
                Err(ClientError::Refused { status: StatusCode::SWITCHING_PROTOCOLS, body })
            }
            Err(error) => Err(ClientError::Malformed(error.to_string())),
        },
        Message::Close(_) => Err(ClientError::Malformed("the shell closed without an exit code".to_owned())),
        Message::Ping(_) | Message::Pong(_) | Message::Frame(_) => Ok(None),
    }
}

fn payload(bytes: &Bytes) -> Bytes {
    bytes.slice(1..)
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use std::assert_matches;

    use tokio_tungstenite::tungstenite::protocol::Role;

    use super::*;

    #[tokio::test]
    async fn a_client_that_does_not_read_still_sends_pongs() {
        let (near, far) = tokio::io::duplex(16 << 10);
        let near = WebSocketStream::from_raw_socket(near, Role::Client, None).await;
        let (mut sink, mut source) = WebSocketStream::from_raw_socket(far, Role::Server, None).await.split();
        let client = Client::new("127.0.0.1:1", vec![], None).unwrap();
        let (_input, to_send) = mpsc::channel(1);
        let (received, mut output) = mpsc::channel(1);
        tokio::spawn(async move { pump(client, near, to_send, &received, Duration::from_millis(10)).await });
        // More than the connection buffers.
        let dump = tokio::spawn(async move {
            for _ in 0..100 {
                sink.send(Message::Binary(frame(STDOUT, &[7; 1 << 10]))).await.unwrap();
            }
            let exit = serde_json::to_string(&ServerControl::Exit { code: 0 }).unwrap();
            sink.send(Message::Text(exit.into())).await.unwrap();
        });
        for _ in 0..10 {
            assert_matches!(source.next().await, Some(Ok(Message::Pong(_))));
        }
        assert!(!dump.is_finished(), "the output waits for its reader");
        let mut size = 0;
        while let Some(Ok(ShellOutput::Stdout(bytes))) = output.recv().await {
            size += bytes.len();
        }
        assert_eq!(size, 100 << 10);
    }
}
