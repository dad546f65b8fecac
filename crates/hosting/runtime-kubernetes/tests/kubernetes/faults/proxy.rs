//! A proxy for the API server whose link can be cut, silent or slow.

use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use kube::Config;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{mpsc, watch};
use tokio::time::{Instant, sleep_until};

/// Latency that a slow link adds in each direction.
const LATENCY: Duration = Duration::from_millis(200);
/// Bandwidth of a slow link in each direction, shared by all connections.
const BYTES_PER_SECOND: u32 = 64 * 1024;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Link {
    Open,
    /// Closes connections and refuses new ones.
    Cut,
    /// Accepts connections but forwards nothing. Existing connections stay dead afterwards.
    Silent,
    Slow,
}

pub(crate) struct Proxy {
    address: SocketAddr,
    link: watch::Sender<Link>,
}

impl Proxy {
    pub(crate) async fn new(to: &Config) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let (host, port) = (to.cluster_url.host().unwrap(), to.cluster_url.port_u16().unwrap_or(443));
        let target = tokio::net::lookup_host((host, port)).await.unwrap().next().unwrap();
        let link = watch::Sender::new(Link::Open);
        tokio::spawn(serve(listener, address, target, link.subscribe()));
        Self { address, link }
    }

    /// The configuration for connecting through this proxy.
    pub(crate) fn config(&self, to: &Config) -> Config {
        let mut config = to.clone();
        let name = to.cluster_url.host().unwrap().to_owned();
        config.cluster_url = format!("https://{}", self.address).parse().unwrap();
        config.tls_server_name = to.tls_server_name.clone().or(Some(name));
        config
    }

    pub(crate) fn set(&self, link: Link) {
        self.link.send_replace(link);
    }
}

async fn serve(mut listener: TcpListener, at: SocketAddr, to: SocketAddr, mut link: watch::Receiver<Link>) {
    let throttle = [Throttle::default(), Throttle::default()];
    loop {
        tokio::select! {
            accepted = listener.accept() => {
                let (stream, _) = accepted.unwrap();
                tokio::spawn(connection(stream, to, link.clone(), throttle.clone()));
            }
            now = wait_for_link(&mut link, |link| link == Link::Cut) => {
                drop(listener);
                if now.is_none() || wait_for_link(&mut link, |link| link != Link::Cut).await.is_none() {
                    return;
                }
                listener = TcpListener::bind(at).await.unwrap();
            }
        }
    }
}

async fn connection(
    mut one: TcpStream,
    to: SocketAddr,
    mut link: watch::Receiver<Link>,
    throttle: [Throttle; 2],
) {
    let forward = async {
        let Ok(mut other) = TcpStream::connect(to).await else { return };
        let ((read, write), (back, reply)) = (one.split(), other.split());
        let [there, here] = throttle;
        tokio::select! {
            () = pump(read, reply, link.clone(), there) => {}
            () = pump(back, write, link.clone(), here) => {}
        }
    };
    let mut link_changes = link.clone();
    let interruption = tokio::select! {
        biased;
        interruption = wait_for_link(&mut link_changes, |link| matches!(link, Link::Cut | Link::Silent)) => interruption,
        () = forward => None,
    };
    if interruption == Some(Link::Silent) {
        wait_for_link(&mut link, |link| link == Link::Cut).await;
    }
}

/// Waits until the link satisfies `condition`; `None` once the proxy is dropped.
async fn wait_for_link(link: &mut watch::Receiver<Link>, condition: impl Fn(Link) -> bool) -> Option<Link> {
    link.wait_for(|link| condition(*link)).await.ok().map(|link| *link)
}

/// Time at which a slow link can send again.
#[derive(Clone, Default)]
struct Throttle(Arc<Mutex<Option<Instant>>>);

impl Throttle {
    /// Arrival time of bytes that are sent now.
    fn arrival(&self, bytes: usize) -> Instant {
        let now = Instant::now();
        let mut free = self.0.lock().unwrap();
        let begin = free.map_or(now, |free| free.max(now));
        let end = begin + Duration::from_secs(1) * u32::try_from(bytes).unwrap() / BYTES_PER_SECOND;
        *free = Some(end);
        end + LATENCY
    }
}

async fn pump(
    mut from: impl AsyncRead + Unpin,
    mut to: impl AsyncWrite + Unpin,
    link: watch::Receiver<Link>,
    throttle: Throttle,
) {
    let (sender, mut pieces) = mpsc::unbounded_channel::<(Instant, Vec<u8>)>();
    let read = async move {
        let mut buffer = vec![0; 4_096];
        while let Ok(count @ 1..) = from.read(&mut buffer).await {
            let is_slow = *link.borrow() == Link::Slow;
            let due = if is_slow { throttle.arrival(count) } else { Instant::now() };
            drop(sender.send((due, buffer[..count].to_vec())));
        }
    };
    let write = async move {
        while let Some((due, piece)) = pieces.recv().await {
            sleep_until(due).await;
            if to.write_all(&piece).await.is_err() {
                return;
            }
        }
    };
    tokio::join!(read, write);
}
