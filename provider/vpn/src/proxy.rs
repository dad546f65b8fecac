//! The Shadowsocks server. A pass has a port, and each of its devices a key. It counts payload.

mod tcp;
mod udp;

use std::collections::HashSet;
use std::io;
use std::net::{IpAddr, Ipv6Addr, SocketAddr, ToSocketAddrs as _};
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

use alloy::primitives::B256;
use anyhow::{Context as _, Result};
use iono_metered::{Code, Refusal};
use iono_net::{Counts, Permit};
use iono_vpn::wire::{Cipher, Credential};
use rand::seq::SliceRandom as _;
use shadowsocks::config::{ReplayAttackPolicy, ServerType};
use shadowsocks::context::{Context, SharedContext};
use shadowsocks::relay::socks5::Address;
use socket2::{Domain, Socket, Type};
use tokio::net::{TcpListener, UdpSocket};
use tokio_util::sync::CancellationToken;

use crate::exit::Exit;
use crate::pass::{MAX_CONNECTIONS, Pass};

/// Of all passes at once.
const MAX_LOOKUPS: usize = 2_048;
/// Of a name.
const MAX_ADDRESSES: usize = 4;

pub(crate) struct Proxy {
    exit: Arc<Exit>,
    /// They remember recent salts, so that nobody spends a pass by repeating its traffic.
    streams: SharedContext,
    datagrams: SharedContext,
    connections: Counts<B256>,
    /// Connections that have not shown a key yet: of each client, and of all.
    strangers: Counts<Option<IpAddr>>,
    lookups: Counts<()>,
}

/// A device of Shadowsocks.
#[derive(Clone)]
struct Client {
    cipher: Cipher,
    key: [u8; 32],
    removed: CancellationToken,
}

impl Proxy {
    pub(crate) fn new(exit: &Arc<Exit>) -> Arc<Self> {
        let [streams, datagrams] = [(); 2].map(|()| {
            let mut context = Context::new(ServerType::Server);
            context.set_replay_attack_policy(ReplayAttackPolicy::Reject);
            Arc::new(context)
        });
        let (connections, strangers) = (Counts::default(), Counts::default());
        Arc::new(Self {
            exit: Arc::clone(exit),
            streams,
            datagrams,
            connections,
            strangers,
            lookups: Counts::default(),
        })
    }

    /// Gives the pass a port if it has none.
    pub(crate) fn port_for(self: &Arc<Self>, pass: &Arc<Pass>) -> Result<u16, Refusal> {
        if let Some(port) = pass.record().port {
            return Ok(port);
        }
        let taken: HashSet<u16> = self.exit.all().iter().filter_map(|pass| pass.record().port).collect();
        let (first, last) = self.exit.settings.shadowsocks_ports;
        let mut free: Vec<u16> = (first..=last).filter(|port| !taken.contains(port)).collect();
        free.shuffle(&mut rand::rng());
        let port = free.into_iter().find(|port| self.listen(pass, *port).is_ok());
        pass.change(|record| record.port = port);
        port.ok_or_else(|| Code::Full.because("it has no free port for Shadowsocks"))
    }

    /// Listens for passes that have had their port before this process.
    pub(crate) fn open_ports(self: &Arc<Self>) -> Result<()> {
        let mut outcome = Ok(());
        for pass in self.exit.all() {
            let port = pass.record().port.filter(|_| !pass.is_listening.load(Relaxed));
            if let Some(port) = port {
                outcome = outcome
                    .and(self.listen(&pass, port).with_context(|| format!("cannot listen at port {port}")));
            }
        }
        outcome
    }

    fn listen(self: &Arc<Self>, pass: &Arc<Pass>, port: u16) -> io::Result<()> {
        let ip = Some(self.exit.settings.listen.ip()).filter(|ip| !ip.is_unspecified());
        let address = SocketAddr::new(ip.unwrap_or(Ipv6Addr::UNSPECIFIED.into()), port);
        let (stream, datagram) = (bind(address, Type::STREAM)?, bind(address, Type::DGRAM)?);
        stream.listen(1_024)?;
        let (listener, socket) =
            (TcpListener::from_std(stream.into())?, UdpSocket::from_std(datagram.into())?);
        pass.is_listening.store(true, Relaxed);
        let ended = || pass.ended.clone();
        tokio::spawn(ended().run_until_cancelled_owned(Arc::clone(self).accept(Arc::clone(pass), listener)));
        tokio::spawn(ended().run_until_cancelled_owned(Arc::clone(self).receive(Arc::clone(pass), socket)));
        Ok(())
    }

    /// Whether the pass may begin a connection.
    fn admit(&self, pass: &Pass) -> Option<Permit<B256>> {
        let may = self.exit.is_serving.load(Relaxed) && pass.new_connections.check().is_ok();
        self.connections.acquire(pass.id, MAX_CONNECTIONS).filter(|_| may)
    }

    /// On a thread of its own: a resolver may take long, and Tokio's threads are also needed for the chain.
    async fn look_up(&self, pass: &Pass, name: (String, u16)) -> Option<Vec<SocketAddr>> {
        let permits =
            (Arc::clone(&pass.lookups).acquire_owned().await.ok()?, self.lookups.acquire((), MAX_LOOKUPS)?);
        let (found, addresses) = tokio::sync::oneshot::channel();
        let look_up = move || (found.send(name.to_socket_addrs()).is_ok(), permits);
        std::thread::Builder::new().name("lookup".to_owned()).spawn(look_up).ok()?;
        Some(addresses.await.ok()?.ok()?.collect())
    }

    /// The addresses of a target that devices may reach, each after the one from which it is reached.
    async fn resolve(&self, pass: &Pass, target: &Address) -> Vec<(IpAddr, SocketAddr)> {
        let found: Vec<SocketAddr> = match target {
            Address::SocketAddress(address) => vec![*address],
            Address::DomainNameAddress(name, port) => {
                self.look_up(pass, (name.clone(), *port)).await.unwrap_or_default()
            }
        };
        let (policy, settings) = (self.exit.policy.read(), &self.exit.settings);
        let found =
            found.into_iter().map(|address| SocketAddr::new(address.ip().to_canonical(), address.port()));
        let is_resolver =
            |address: &SocketAddr| address.port() == 53 && settings.resolvers.contains(&address.ip());
        let allowed = found.filter(|address| policy.allows(*address) || is_resolver(address));
        allowed
            .filter_map(|address| Some((settings.outgoing_for(address.ip())?, address)))
            .take(MAX_ADDRESSES)
            .collect()
    }
}

fn clients_of(pass: &Pass) -> Vec<Client> {
    let record = pass.record();
    let clients = record.devices.iter().filter_map(|device| match device.credential {
        Credential::Shadowsocks { cipher, secret } => {
            Some(Client { cipher, key: cipher.key(&secret), removed: device.removed.clone() })
        }
        _ => None,
    });
    clients.collect()
}

fn count(pass: &Pass, bytes: usize) {
    pass.add(bytes as u64);
    metrics::counter!("iono_vpn_bytes_total", "way" => "shadowsocks").increment(bytes as u64);
}

fn bind(address: SocketAddr, kind: Type) -> io::Result<Socket> {
    let socket = Socket::new(Domain::for_address(address), kind, None)?;
    if address.is_ipv6() {
        socket.set_only_v6(false)?;
    }
    socket.set_reuse_address(kind == Type::STREAM)?;
    socket.set_nonblocking(true)?;
    socket.bind(&address.into())?;
    Ok(socket)
}
