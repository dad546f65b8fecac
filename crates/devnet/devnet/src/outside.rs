//! An address at which the containers of leases reach ports of the devnet.
//!
//! A provider's firewall keeps containers away from this machine's own addresses and from private networks, but not
//! from the ranges that RFC 5737 reserves for documentation. So the supervisor makes a network namespace with one such
//! address, and links it to this machine by a veth pair. It listens there, and passes each connection on to the same
//! port of the loopback address. The namespace has no name: it ends with the supervisor, and takes its link with it.

use std::fs::File;
use std::io;
use std::net::Ipv4Addr;
use std::process::Command;

use iono_error::{ErrorContext as _, ErrorKind, Result};
use tokio::net::{TcpListener, TcpStream};

use crate::slot::OutsideLink;

mod namespace;

pub(crate) struct Outside {
    namespace: File,
    address: Ipv4Addr,
    forwarded_ports: Vec<u16>,
}

impl Outside {
    /// Makes the namespace, and links it to this machine.
    pub(crate) fn create(link: &OutsideLink) -> Result<Self> {
        let OutsideLink { name, machine_address, address } = link;
        let created = on_own_thread(|| enter_new_namespace(link)).and_then(|namespace| {
            ip(&format!("address add {machine_address}/30 dev {name}"))?;
            ip(&format!("link set {name} up"))?;
            Ok(Self { namespace, address: *address, forwarded_ports: Vec::new() })
        });
        created.or_fail(ErrorKind::Setup, format_args!("cannot make the address {address}"))
    }

    /// Passes the connections of a port on, for as long as this process runs.
    pub(crate) fn forward(&mut self, port: u16) -> Result<()> {
        if self.forwarded_ports.contains(&port) {
            return Ok(());
        }
        let address = self.address;
        // A socket stays in the namespace in which it was opened.
        let bound = on_own_thread(|| {
            namespace::enter(&self.namespace)?;
            let listener = std::net::TcpListener::bind((address, port))?;
            listener.set_nonblocking(true)?;
            Ok(listener)
        });
        let listener = bound.and_then(TcpListener::from_std);
        let listener =
            listener.or_fail(ErrorKind::Setup, format_args!("cannot listen on {address}:{port}"))?;
        tokio::spawn(async move {
            loop {
                let (client, _) = iono_net::accept(&listener).await;
                tokio::spawn(pass_on(client, port));
            }
        });
        self.forwarded_ports.push(port);
        Ok(())
    }
}

/// Moves this thread into a new namespace, whose link has its other end in the namespace of the process.
fn enter_new_namespace(link: &OutsideLink) -> io::Result<File> {
    let OutsideLink { name, machine_address, address } = link;
    let namespace = namespace::enter_new()?;
    ip(&format!("link add inside type veth peer name {name} netns {}", std::process::id()))?;
    ip(&format!("address add {address}/30 dev inside"))?;
    ip("link set inside up")?;
    ip(&format!("route add default via {machine_address}"))?;
    Ok(namespace)
}

/// Runs `work` on a new thread. A thread that has changed its namespace must not do other work afterwards.
fn on_own_thread<T: Send>(work: impl FnOnce() -> io::Result<T> + Send) -> io::Result<T> {
    let outcome = std::thread::scope(|scope| scope.spawn(work).join());
    outcome.unwrap_or_else(|panic| std::panic::resume_unwind(panic))
}

/// Runs `ip` in the namespace of the calling thread.
fn ip(arguments: &str) -> io::Result<()> {
    let output = Command::new("ip").args(arguments.split(' ')).output()?;
    if output.status.success() {
        return Ok(());
    }
    let reason = String::from_utf8_lossy(&output.stderr);
    Err(io::Error::other(format!("`ip {arguments}` failed: {}", reason.trim())))
}

async fn pass_on(mut client: TcpStream, port: u16) -> io::Result<()> {
    let mut server = TcpStream::connect((Ipv4Addr::LOCALHOST, port)).await?;
    client.set_nodelay(true)?;
    server.set_nodelay(true)?;
    tokio::io::copy_bidirectional(&mut client, &mut server).await.map(drop)
}
