//! Connections of Shadowsocks. Their failures are not logged, since that would name their targets.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use iono_metered::server::client_of;
use iono_vpn::Mode;
use iono_vpn::wire::Cipher;
use shadowsocks::crypto::{v1, v2};
use shadowsocks::relay::socks5::Address;
use shadowsocks::relay::tcprelay::ProxyServerStream;
use socket2::{SockRef, TcpKeepalive};
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use super::{Client, Proxy, clients_of, count};
use crate::pass::Pass;

/// The salt, and the longer of the ciphers' first headers. Every first message has more.
const SALT_BYTES: usize = 32;
const HEADER_BYTES: usize = 27;
/// Of one client, and of all.
const MAX_STRANGERS: (usize, usize) = (256, 32_768);
const HANDSHAKE: Duration = Duration::from_secs(15);
const CONNECT: Duration = Duration::from_secs(8);
/// For a top-up or a voucher.
const PAUSE: Duration = Duration::from_secs(600);
const KEEPALIVE: Duration = Duration::from_secs(120);
/// Four chunks of the older cipher.
const BUFFER_BYTES: usize = 4 * 0x3fff;
/// What waits in the socket is billed, and is lost if the device hangs up.
const UNSENT_BYTES: u32 = 128 << 10;

impl Proxy {
    pub(super) async fn accept(self: Arc<Self>, pass: Arc<Pass>, listener: TcpListener) {
        loop {
            let (stream, peer) = iono_net::accept(&listener).await;
            let own = self.strangers.acquire(Some(client_of(peer)), MAX_STRANGERS.0);
            let Some(permit) = own.zip(self.strangers.acquire(None, MAX_STRANGERS.1)) else { continue };
            let (proxy, pass) = (Arc::clone(&self), Arc::clone(&pass));
            tokio::spawn(async move {
                let (client, mut device, target) =
                    timeout(HANDSHAKE, proxy.handshake(&pass, stream)).await.ok()?.ok()?;
                drop(permit);
                let _permit = proxy.admit(&pass)?;
                let served = async {
                    // A voucher is about to come, unlike a top-up.
                    if pass.remaining() == 0 && pass.terms.mode == Mode::Metered {
                        return None;
                    }
                    relay(&pass, &mut device, proxy.connect(&pass, &target).await?).await.ok()
                };
                client.removed.run_until_cancelled(served).await?
            });
        }
    }

    async fn handshake(
        &self,
        pass: &Pass,
        mut stream: TcpStream,
    ) -> io::Result<(Client, ProxyServerStream<TcpStream>, Address)> {
        let mut first = [0; SALT_BYTES + HEADER_BYTES];
        loop {
            match stream.peek(&mut first).await? {
                0 => return Err(io::ErrorKind::UnexpectedEof.into()),
                length if length == first.len() => break,
                _ => tokio::time::sleep(Duration::from_millis(50)).await,
            }
        }
        let Some(client) = clients_of(pass).into_iter().find(|client| decrypts(client, &first)) else {
            // Hanging up after so many bytes would show a scanner what this port is.
            tokio::io::copy(&mut stream, &mut tokio::io::sink()).await?;
            return Err(io::ErrorKind::PermissionDenied.into());
        };
        SockRef::from(&stream).set_tcp_notsent_lowat(UNSENT_BYTES)?;
        tune(&stream)?;
        let mut device = ProxyServerStream::from_stream(
            Arc::clone(&self.streams),
            stream,
            client.cipher.kind(),
            &client.key,
        );
        let target = device.handshake().await?;
        Ok((client, device, target))
    }

    async fn connect(&self, pass: &Pass, target: &Address) -> Option<TcpStream> {
        for (outgoing, address) in timeout(HANDSHAKE, self.resolve(pass, target)).await.ok()? {
            let socket = if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }.ok()?;
            socket.bind(SocketAddr::new(outgoing, 0)).ok()?;
            if let Ok(Ok(stream)) = timeout(CONNECT, socket.connect(address)).await {
                return Some(stream);
            }
        }
        None
    }
}

fn decrypts(client: &Client, first: &[u8]) -> bool {
    let ((salt, header), kind) = (first.split_at(SALT_BYTES), client.cipher.kind());
    match client.cipher {
        // A length, and its tag.
        Cipher::Chacha20 => v1::Cipher::new(kind, &client.key, salt)
            .decrypt_packet(&mut header[..2 + kind.tag_len()].to_vec()),
        Cipher::Aes2022 => {
            v2::tcp::TcpCipher::new(kind, &client.key, salt).decrypt_packet(&mut header.to_vec())
        }
    }
}

fn tune(stream: &TcpStream) -> io::Result<()> {
    stream.set_nodelay(true)?;
    SockRef::from(stream).set_tcp_keepalive(&TcpKeepalive::new().with_time(KEEPALIVE))
}

/// On a verified pass the device's end of sending ends both directions. So it can stop a download, and still receive all
/// that was counted.
async fn relay(
    pass: &Pass,
    device: &mut ProxyServerStream<TcpStream>,
    mut target: TcpStream,
) -> io::Result<()> {
    tune(&target)?;
    let ((mut from_device, mut to_device), (mut from_target, mut to_target)) =
        (tokio::io::split(device), target.split());
    let (is_over, never) = (CancellationToken::new(), CancellationToken::new());
    let up = async {
        let has_failed = copy(pass, &mut from_device, &mut to_target, &never).await.is_err();
        let _ = to_target.shutdown().await;
        if has_failed {
            // A target may answer and close before it has read all. Unread bytes would reset the device's connection.
            let _ = timeout(CONNECT, tokio::io::copy(&mut from_device, &mut tokio::io::sink())).await;
        }
        if has_failed || pass.terms.mode == Mode::Verified {
            is_over.cancel();
        }
    };
    let down = async {
        let _ = copy(pass, &mut from_target, &mut to_device, &is_over).await;
        to_device.shutdown().await
    };
    tokio::join!(up, down).1
}

/// Waits while the pass has nothing left. `stop` ends it between two writes.
async fn copy(
    pass: &Pass,
    from: &mut (impl AsyncRead + Unpin),
    to: &mut (impl AsyncWrite + Unpin),
    stop: &CancellationToken,
) -> io::Result<()> {
    let mut buffer = vec![0; BUFFER_BYTES];
    loop {
        let next = async {
            let read = from.read(&mut buffer).await?;
            if read != 0 && pass.remaining() == 0 {
                timeout(PAUSE, pass.until_allowed()).await?;
            }
            io::Result::Ok(read)
        };
        let read = stop.run_until_cancelled(next).await.unwrap_or(Ok(0))?;
        if read == 0 {
            return Ok(());
        }
        to.write_all(&buffer[..read]).await?;
        count(pass, read);
    }
}
