//! Connections to the other nodes of a version, over the lease API with its pinned TLS.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use alloy::primitives::{Address, B256};
use anyhow::{Context as _, Result};
use bytes::Bytes;
use futures::future::join_all;
use iono_functions::wire::{self, Item, Private, Request};
use iono_identity::Pin;
use iono_lease_api::Client;
use iono_primitives::{LeaseId, ProviderId};
use iono_rounds::{Body, NodeSet, Packet, Signature};
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::sync::mpsc;
use tokio::task::JoinSet;

use crate::context::Context;

const TIMEOUT: Duration = Duration::from_secs(15);
/// For questions to all. It is shorter, since a peer may wait for what follows from their answers.
const ASK_ALL_TIMEOUT: Duration = Duration::from_secs(5);
/// Items that wait for one peer. More are dropped, since rounds repeat theirs.
const QUEUE: usize = 1_024;
/// Requests to one peer at a time, so that a distant one does not wait for each answer.
const IN_FLIGHT: usize = 4;
/// A request takes no more items when it has this many bytes.
const BATCH_BYTES: usize = 256 << 10;

/// Another node.
pub(crate) struct Peer {
    pub(crate) hot_key: Address,
    /// What the registry had; the connection is replaced when that changes.
    address: (String, Vec<B256>),
    link: Arc<Link>,
    queue: mpsc::Sender<Item>,
    _sending: JoinSet<()>,
}

struct Link {
    version: B256,
    /// `None` for an endpoint that cannot be used.
    api: Option<Client>,
    token: Signature,
    is_failing: AtomicBool,
}

/// By node; `None` for this one, and for a lease without a provider.
#[derive(Clone, Default)]
pub(crate) struct Peers(Vec<Option<Arc<Peer>>>);

impl Peers {
    /// Reads where the nodes are. Connections that are still right are kept.
    pub(crate) async fn load(
        &self,
        context: &Context,
        version: B256,
        leases: &[u64],
        me: usize,
    ) -> Result<Self> {
        let (reader, endpoint) = (&context.host.reader, context.host.config().public.endpoint.clone());
        // A provider on a private network has its peers there too.
        let own_host = endpoint.rsplit_once(':').map_or("", |(host, _)| host.trim_matches(['[', ']']));
        let is_public = iono_net::resolve_public(own_host).await.is_ok();
        let mut peers = Vec::new();
        for (node, lease) in leases.iter().enumerate() {
            let provider = if node == me { 0 } else { reader.lease_words(LeaseId(*lease)).await?.provider };
            if provider == 0 {
                peers.push(None);
                continue;
            }
            let (record, (pin, next)) =
                tokio::try_join!(reader.record(ProviderId(provider)), reader.pins(ProviderId(provider)))?;
            let address =
                (record.endpoint, [pin, next].into_iter().filter(|pin| !pin.is_zero()).collect::<Vec<_>>());
            if let Some(known) =
                self.get(node).filter(|known| known.address == address && known.hot_key == record.hotKey)
            {
                peers.push(Some(Arc::clone(known)));
                continue;
            }
            let api = Client::new(&address.0, address.1.iter().copied().map(Pin).collect(), None).ok();
            let link = Arc::new(Link {
                version,
                api: api.map(|api| if is_public { api.public_only() } else { api }),
                token: iono_rounds::sign(
                    &context.key,
                    wire::access_digest(&context.domain, version, provider),
                ),
                is_failing: AtomicBool::new(false),
            });
            let ((queue, items), mut sending) = (mpsc::channel(QUEUE), JoinSet::new());
            sending.spawn(Arc::clone(&link).send_items(items));
            peers.push(Some(Arc::new(Peer {
                hot_key: record.hotKey,
                address,
                link,
                queue,
                _sending: sending,
            })));
        }
        Ok(Self(peers))
    }

    pub(crate) fn get(&self, node: usize) -> Option<&Arc<Peer>> {
        self.0.get(node)?.as_ref()
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (usize, &Peer)> {
        self.0.iter().enumerate().filter_map(|(node, peer)| Some((node, peer.as_deref()?)))
    }

    /// Those that did not take the last items, and have sent none since.
    pub(crate) fn unreachable(&self) -> NodeSet {
        self.iter()
            .filter(|(_, peer)| peer.link.is_failing.load(Ordering::Relaxed))
            .map(|(node, _)| node)
            .collect()
    }

    /// The answers of those that give one to an operation in JSON.
    pub(crate) async fn ask_all<T: DeserializeOwned>(
        &self,
        operation: &str,
        request: &(impl Serialize + Sync),
    ) -> Vec<(usize, T)> {
        let body = Bytes::from(serde_json::to_vec(request).expect("plain data always becomes JSON"));
        let asked: Vec<_> =
            self.iter().map(|(_, peer)| peer.link.send(operation, body.clone(), ASK_ALL_TIMEOUT)).collect();
        let answers =
            self.iter().map(|(node, _)| node).collect::<Vec<_>>().into_iter().zip(join_all(asked).await);
        answers
            .filter_map(|(node, answer)| Some((node, serde_json::from_slice(&answer.ok()?).ok()?)))
            .collect()
    }
}

impl Peer {
    pub(crate) fn send(&self, item: Item) {
        drop(self.queue.try_send(item));
    }

    pub(crate) fn note_heard(&self) {
        self.link.is_failing.store(false, Ordering::Relaxed);
    }

    pub(crate) async fn ask<T: DeserializeOwned>(&self, request: Request) -> Result<T> {
        self.link.ask(request).await
    }
}

impl Link {
    async fn send(&self, operation: &str, body: Bytes, limit: Duration) -> Result<Bytes> {
        let api = self.api.as_ref().context("its endpoint cannot be used")?;
        Ok(tokio::time::timeout(limit, api.function(self.version, operation, body)).await??)
    }

    async fn ask<T: DeserializeOwned>(&self, request: Request) -> Result<T> {
        let body = postcard::to_allocvec(&Private { token: self.token, request })?;
        Ok(postcard::from_bytes(&self.send(wire::PRIVATE, body.into(), TIMEOUT).await?)?)
    }

    async fn send_items(self: Arc<Self>, mut queue: mpsc::Receiver<Item>) {
        let mut requests = JoinSet::new();
        while let Some(first) = queue.recv().await {
            while requests.try_join_next().is_some() {}
            if requests.len() >= IN_FLIGHT {
                requests.join_next().await;
            }
            let (mut bytes, mut items) = (size_of_item(&first), vec![first]);
            while bytes < BATCH_BYTES
                && let Ok(item) = queue.try_recv()
            {
                bytes += size_of_item(&item);
                items.push(item);
            }
            let link = Arc::clone(&self);
            requests.spawn(async move {
                let sent = link.ask::<()>(Request::Items(items)).await;
                link.is_failing.store(sent.is_err(), Ordering::Relaxed);
            });
        }
    }
}

/// About its bytes.
pub(crate) fn size_of_item(item: &Item) -> usize {
    match item {
        Item::Call(signed) => signed.input.len() + 512,
        Item::Packet(_, packet) => size_of_packet(packet),
    }
}

/// About its bytes.
pub(crate) fn size_of_packet(packet: &Packet) -> usize {
    let payload = match packet {
        Packet::Outcome(outcome) => outcome.output.len() + outcome.quorum.signatures.len(),
        Packet::Message(message) => match &message.body {
            Body::Reveal(reveal) => reveal.answer.output.len() + 32 * reveal.list.len(),
            Body::Salt(salt) | Body::Complaint { salt, .. } => 32 * salt.hashes.len(),
            _ => 0,
        },
    };
    payload + 512
}
