//! Opens sockets for exposed ports, and accepts connections. `[::]` means all addresses of the machine: IPv6 and
//! IPv4, whatever the system's default is, or only IPv4 on machines without IPv6.

use std::io;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};

use socket2::{Domain, Protocol, Socket, Type};
use tokio::net::{TcpListener, TcpStream, UdpSocket};

/// Size of the accept queue.
const BACKLOG: i32 = 1_024;

/// Listens for TCP connections at `address`.
///
/// # Errors
/// When the port is in use, or the address is not one of this machine.
pub fn listen_tcp(address: SocketAddr) -> io::Result<TcpListener> {
    let socket = open_dual_stack(address, |address| open(address, Type::STREAM, Protocol::TCP))?;
    socket.listen(BACKLOG)?;
    TcpListener::from_std(socket.into())
}

/// Binds a UDP socket to `address`.
///
/// # Errors
/// As [`listen_tcp`].
pub fn listen_udp(address: SocketAddr) -> io::Result<UdpSocket> {
    UdpSocket::from_std(open_dual_stack(address, |address| open(address, Type::DGRAM, Protocol::UDP))?.into())
}

fn open_dual_stack(
    address: SocketAddr,
    open: impl Fn(SocketAddr) -> io::Result<Socket>,
) -> io::Result<Socket> {
    match open(address) {
        Err(error) if address.ip() == Ipv6Addr::UNSPECIFIED && error.kind() != io::ErrorKind::AddrInUse => {
            open((Ipv4Addr::UNSPECIFIED, address.port()).into())
        }
        opened => opened,
    }
}

fn open(address: SocketAddr, kind: Type, protocol: Protocol) -> io::Result<Socket> {
    let socket = Socket::new(Domain::for_address(address), kind, Some(protocol))?;
    if address.is_ipv6() {
        socket.set_only_v6(false)?;
    }
    if kind == Type::STREAM {
        // Old connections in TIME_WAIT do not block the port.
        socket.set_reuse_address(true)?;
    }
    socket.set_nonblocking(true)?;
    socket.bind(&address.into())?;
    Ok(socket)
}

/// Accepts the next connection.
pub(crate) async fn accept(listener: &TcpListener) -> (TcpStream, SocketAddr) {
    let (stream, address) = iono_net::accept(listener).await;
    set_nodelay(&stream);
    (stream, address)
}

/// Sends small packets at once.
pub(crate) fn set_nodelay(stream: &TcpStream) {
    if let Err(error) = stream.set_nodelay(true) {
        tracing::debug!(%error, "TCP_NODELAY was refused");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_port_is_reached_over_both_versions() {
        let any_address = |port| SocketAddr::from((Ipv6Addr::UNSPECIFIED, port));
        let listener = listen_tcp(any_address(0)).unwrap();
        let port = listener.local_addr().unwrap().port();
        TcpStream::connect((Ipv4Addr::LOCALHOST, port)).await.unwrap();
        // Skipped on machines without IPv6.
        if std::net::TcpListener::bind((Ipv6Addr::LOCALHOST, 0)).is_ok() {
            TcpStream::connect((Ipv6Addr::LOCALHOST, port)).await.unwrap();
        }
        assert_eq!(listen_tcp(any_address(port)).unwrap_err().kind(), io::ErrorKind::AddrInUse);

        let socket = listen_udp(any_address(0)).unwrap();
        let port = socket.local_addr().unwrap().port();
        let visitor = UdpSocket::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
        visitor.send_to(b"x", (Ipv4Addr::LOCALHOST, port)).await.unwrap();
        let (length, from) = socket.recv_from(&mut [0; 8]).await.unwrap();
        assert_eq!((length, from.ip().to_canonical()), (1, Ipv4Addr::LOCALHOST.into()));
        socket.send_to(b"y", from).await.unwrap();
        let (_, from) = visitor.recv_from(&mut [0; 8]).await.unwrap();
        assert_eq!(from, (Ipv4Addr::LOCALHOST, port).into());
    }
}
