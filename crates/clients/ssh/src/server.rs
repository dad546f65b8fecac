//! Accepts one connection, and starts a task for each of its channels.

use std::sync::Arc;

use iono_client::lease::{Replica, relay};
use iono_client::{ErrorContext as _, ErrorKind, Result};
use russh::keys::PrivateKey;
use russh::server::{Auth, ChannelOpenHandle, Config, Handler, Msg, Session};
use russh::{Channel, ChannelId, ChannelOpenFailure, Pty};
use tokio::io::{AsyncRead, AsyncWrite};

use crate::config::IMAGE_USER;
use crate::session;

/// Serves SSH on a stream until the client leaves. Nobody has to log in: only the process that holds the stream's other end
/// can connect, and the provider checks the wallet's certificate.
///
/// # Errors
/// If the client does not speak SSH.
pub async fn serve(
    replica: Replica,
    host_key: PrivateKey,
    stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
) -> Result<()> {
    let mut config = Config::default();
    (config.keys, config.inactivity_timeout) = (vec![host_key], None);
    let running =
        russh::server::run_stream(Arc::new(config), stream, Connection { replica, user: None }).await;
    // OpenSSH often just closes its end.
    drop(running.or_fail(ErrorKind::Usage, "standard input is no SSH client")?.await);
    Ok(())
}

struct Connection {
    replica: Replica,
    /// `None` for the image's user.
    user: Option<String>,
}

type Handled<T = ()> = std::result::Result<T, russh::Error>;

/// The handlers of requests on a channel, such as for a terminal or a shell, only reply with success or failure. The
/// channel's task in [`session::run`] receives the same requests, and carries them out.
impl Handler for Connection {
    type Error = russh::Error;

    async fn auth_none(&mut self, user: &str) -> Handled<Auth> {
        self.user = (user != IMAGE_USER).then(|| user.to_owned());
        Ok(Auth::Accept)
    }

    async fn channel_open_session(
        &mut self,
        channel: Channel<Msg>,
        reply: ChannelOpenHandle,
        _: &mut Session,
    ) -> Handled {
        let replica = self.replica.clone();
        let user = self.user.clone();
        tokio::spawn(async move {
            reply.accept().await;
            session::run(&replica, user.as_deref(), channel).await;
        });
        Ok(())
    }

    async fn channel_open_direct_tcpip(
        &mut self,
        channel: Channel<Msg>,
        host: &str,
        port: u32,
        _: &str,
        _: u32,
        reply: ChannelOpenHandle,
        _: &mut Session,
    ) -> Handled {
        let is_local = ["localhost", "127.0.0.1", "::1"].contains(&host.to_ascii_lowercase().as_str());
        let replica = self.replica.clone();
        let port = u16::try_from(port).ok().filter(|_| is_local);
        tokio::spawn(async move {
            let Some(port) = port else {
                return reply.reject(ChannelOpenFailure::AdministrativelyProhibited).await;
            };
            let Ok(connection) = replica.connect(port).await else {
                return reply.reject(ChannelOpenFailure::ConnectFailed).await;
            };
            reply.accept().await;
            drop(relay(connection, channel.into_stream()).await);
        });
        Ok(())
    }

    async fn pty_request(
        &mut self,
        channel: ChannelId,
        _: &str,
        _: u32,
        _: u32,
        _: u32,
        _: u32,
        _: &[(Pty, u32)],
        session: &mut Session,
    ) -> Handled {
        session.channel_success(channel)
    }

    async fn env_request(&mut self, channel: ChannelId, _: &str, _: &str, session: &mut Session) -> Handled {
        session.channel_failure(channel)
    }

    async fn shell_request(&mut self, channel: ChannelId, session: &mut Session) -> Handled {
        session.channel_success(channel)
    }

    async fn exec_request(&mut self, channel: ChannelId, _: &[u8], session: &mut Session) -> Handled {
        session.channel_success(channel)
    }

    async fn subsystem_request(&mut self, channel: ChannelId, name: &str, session: &mut Session) -> Handled {
        if name == session::SFTP {
            session.channel_success(channel)
        } else {
            session.channel_failure(channel)
        }
    }
}
