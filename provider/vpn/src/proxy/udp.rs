//! Datagrams of Shadowsocks. A device gets answers only from addresses to which it has sent.

use std::collections::{HashMap, HashSet};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use bytes::BytesMut;
use iono_vpn::Mode;
use iono_vpn::wire::Cipher;
use shadowsocks::relay::socks5::Address;
use shadowsocks::relay::udprelay::MAXIMUM_UDP_PAYLOAD_SIZE;
use shadowsocks::relay::udprelay::crypto_io::{decrypt_client_payload, encrypt_server_payload};
use shadowsocks::relay::udprelay::options::UdpSocketControlData;
use tokio::net::UdpSocket;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};
use tokio::time::Instant;

use super::{Client, Proxy, clients_of, count};
use crate::pass::Pass;

/// The first bytes of a datagram, which no other one has.
const UNIQUE_BYTES: usize = 32;
/// Datagrams that wait for their association.
const QUEUE: usize = 64;
/// In all queues of a pass.
const QUEUED_BYTES: usize = 1 << 20;
/// What is decrypted in a second to find the keys of unknown senders, and the least that a trial counts as.
const TRIAL_BYTES: usize = 4 << 20;
const MIN_TRIAL_BYTES: usize = 1_024;
/// Of an association.
const MAX_TARGETS: usize = 4_096;
/// After the device's last datagram.
const IDLE: Duration = Duration::from_secs(120);

/// The datagrams of one socket of a device.
struct Association {
    proxy: Arc<Proxy>,
    pass: Arc<Pass>,
    client: Client,
    socket: Arc<UdpSocket>,
    peer: SocketAddr,
    control: UdpSocketControlData,
}

/// A datagram of a device, with its room in the queues of the pass.
type Queued = (Address, Vec<u8>, OwnedSemaphorePermit);

impl Proxy {
    pub(super) async fn receive(self: Arc<Self>, pass: Arc<Pass>, socket: UdpSocket) {
        let (socket, room) = (Arc::new(socket), Arc::new(Semaphore::new(QUEUED_BYTES)));
        let (mut queues, mut trials) =
            (HashMap::<SocketAddr, (Client, u64, mpsc::Sender<Queued>)>::new(), (Instant::now(), 0));
        // An idle pass has no buffer.
        while socket.readable().await.is_ok() {
            let mut datagram = Vec::with_capacity(MAXIMUM_UDP_PAYLOAD_SIZE);
            let Ok((_, peer)) = socket.try_recv_buf_from(&mut datagram) else { continue };
            tokio::task::consume_budget().await;
            // A verified pass takes none, since its two counts would differ by each one that is lost.
            if pass.terms.mode == Mode::Verified || pass.remaining() == 0 {
                continue;
            }
            let known = queues.get(&peer).filter(|(_, _, queue)| !queue.is_closed());
            if trials.0.elapsed() > Duration::from_secs(1) {
                trials = (Instant::now(), 0);
            }
            let clients = match known {
                Some((client, ..)) => vec![client.clone()],
                None if trials.1 > TRIAL_BYTES => continue,
                None => clients_of(&pass),
            };
            trials.1 += if known.is_some() { 0 } else { clients.len() * datagram.len().max(MIN_TRIAL_BYTES) };
            let Some((client, target, payload, session)) = self.decrypt(clients, &datagram) else { continue };
            if known.is_none_or(|(_, known, _)| *known != session) {
                let Some(permit) = self.admit(&pass) else { continue };
                queues.retain(|_, (_, _, queue)| !queue.is_closed());
                let (mut control, (queue, queued)) = (UdpSocketControlData::default(), mpsc::channel(QUEUE));
                (control.client_session_id, control.server_session_id) = (session, rand::random());
                queues.insert(peer, (client.clone(), session, queue));
                let (proxy, pass, socket, removed) =
                    (Arc::clone(&self), Arc::clone(&pass), Arc::clone(&socket), client.removed.clone());
                let association = Association { proxy, pass, client, socket, peer, control };
                tokio::spawn(
                    async move { (removed.run_until_cancelled(association.run(queued)).await, permit) },
                );
            }
            // A full queue drops it, as a router would.
            if let Ok(room) = Arc::clone(&room).try_acquire_many_owned(datagram.len() as u32) {
                let _ = queues[&peer].2.try_send((target, payload, room));
            }
        }
    }

    fn decrypt(&self, clients: Vec<Client>, datagram: &[u8]) -> Option<(Client, Address, Vec<u8>, u64)> {
        let unique = datagram.get(..UNIQUE_BYTES)?;
        let found = clients.into_iter().find_map(|client| {
            let mut payload = datagram.to_vec();
            let (length, target, control) = decrypt_client_payload(
                &self.datagrams,
                client.cipher.kind(),
                &client.key,
                &mut payload,
                None,
            )
            .ok()?;
            payload.truncate(length);
            Some((client, target, payload, control.map_or(0, |control| control.client_session_id)))
        })?;
        self.datagrams.check_nonce_replay(Cipher::Chacha20.kind(), unique).ok().map(|()| found)
    }
}

impl Association {
    async fn run(mut self, mut queued: mpsc::Receiver<Queued>) -> Option<()> {
        let settings = &self.proxy.exit.settings;
        let v4 = UdpSocket::bind((settings.outgoing_ipv4, 0)).await.ok()?;
        let v6 = match settings.outgoing_ipv6 {
            Some(address) => Some(UdpSocket::bind((address, 0)).await.ok()?),
            None => None,
        };
        let (mut targets, mut last, mut until) =
            (HashSet::new(), None::<(Address, SocketAddr)>, Instant::now() + IDLE);
        loop {
            let from = tokio::select! {
                next = queued.recv() => {
                    let (target, payload, _room) = next?;
                    until = Instant::now() + IDLE;
                    if last.as_ref().is_none_or(|(known, _)| *known != target) {
                        last = self.allow(&target, &mut targets).await.map(|address| (target, address));
                    }
                    if let Some((_, address)) = last.as_ref().filter(|_| self.pass.remaining() != 0) {
                        let socket = if address.is_ipv4() { &v4 } else { v6.as_ref()? };
                        count(&self.pass, socket.send_to(&payload, address).await.unwrap_or(0));
                    }
                    continue;
                }
                _ = v4.readable() => &v4,
                Some(socket) = async { v6.as_ref()?.readable().await.ok().and(v6.as_ref()) } => socket,
                () = tokio::time::sleep_until(until) => return None,
            };
            let mut payload = Vec::with_capacity(MAXIMUM_UDP_PAYLOAD_SIZE);
            // The library pads an empty answer with memory that it has not cleared.
            if let Ok((1.., source)) = from.try_recv_buf_from(&mut payload)
                && targets.contains(&source)
                && self.pass.remaining() != 0
            {
                self.answer(source, &payload).await;
            }
        }
    }

    /// A new target counts as a new connection.
    async fn allow(&self, target: &Address, targets: &mut HashSet<SocketAddr>) -> Option<SocketAddr> {
        let (_, address) = self.proxy.resolve(&self.pass, target).await.into_iter().next()?;
        if !targets.contains(&address) {
            self.pass.new_connections.check().ok().filter(|()| targets.len() < MAX_TARGETS)?;
            targets.insert(address);
        }
        Some(address)
    }

    async fn answer(&mut self, source: SocketAddr, payload: &[u8]) {
        let (Client { cipher, key, .. }, mut datagram) = (&self.client, BytesMut::new());
        self.control.packet_id += 1;
        encrypt_server_payload(
            &self.proxy.datagrams,
            cipher.kind(),
            key,
            &source.into(),
            &self.control,
            payload,
            &mut datagram,
        );
        if self.socket.send_to(&datagram, self.peer).await.is_ok() {
            count(&self.pass, payload.len());
        }
    }
}
