//! Connections to a port of a container. Servers that are not meant to be public listen on loopback, so the socket is
//! opened in the container's network namespace. Where this process cannot enter that, or a sandbox has a network stack
//! of its own, the container's address is used.

use std::fs::File;
use std::io;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::path::PathBuf;
use std::time::Duration;

use iono_runtime::{Connection, RuntimeError};
use nix::sched::{CloneFlags, setns};
use tokio::net::TcpSocket;
use tokio::sync::oneshot;

use crate::engine::Engine;
use crate::engine::labels::Container;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// See [`iono_runtime::Runtime::connect`].
pub(crate) async fn connect(
    engine: &Engine,
    container: &Container,
    port: u16,
) -> Result<Connection, RuntimeError> {
    let inside = sockets_in(namespace(engine, container).await?, port).await;
    let is_loopback_reached = inside.is_ok() && !container.is_sandboxed;
    let outside = TcpSocket::new_v4().map(|socket| (socket, SocketAddr::from((container.address, port))));
    for (socket, address) in inside.into_iter().flatten().chain(outside) {
        if let Ok(Ok(stream)) = tokio::time::timeout(CONNECT_TIMEOUT, socket.connect(address)).await {
            // Without it the connection only waits longer.
            let _ = stream.set_nodelay(true);
            return Ok(Box::new(stream));
        }
    }
    let hint =
        if is_loopback_reached { "" } else { "; at this provider a server may have to listen on 0.0.0.0" };
    Err(RuntimeError::Refused(format!(
        "nothing listens on port {port} of service `{}`{hint}",
        container.service
    )))
}

/// The file of a container's network namespace.
pub(crate) async fn namespace(engine: &Engine, container: &Container) -> Result<PathBuf, RuntimeError> {
    let network = engine.inspect_container(&container.id).await?.network_settings;
    Ok(network.and_then(|network| network.sandbox_key).unwrap_or_default().into())
}

/// A socket for each loopback address of a network namespace. A socket stays in the namespace that it was opened in.
async fn sockets_in(namespace: PathBuf, port: u16) -> io::Result<Vec<(TcpSocket, SocketAddr)>> {
    let open = move || {
        setns(File::open(namespace)?, CloneFlags::CLONE_NEWNET)?;
        let v4 = TcpSocket::new_v4().map(|socket| (socket, SocketAddr::from((Ipv4Addr::LOCALHOST, port))));
        let v6 = TcpSocket::new_v6().map(|socket| (socket, SocketAddr::from((Ipv6Addr::LOCALHOST, port))));
        Ok(v4.into_iter().chain(v6).collect())
    };
    let (sender, receiver) = oneshot::channel();
    // A thread that ends afterwards, since it stays in the namespace.
    std::thread::Builder::new().spawn(move || drop(sender.send(open())))?;
    receiver.await.map_err(io::Error::other)?
}
