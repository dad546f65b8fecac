//! The test as another operator, of this release or of `6f3f8b0`.

use alloy::primitives::{B256, Bytes, keccak256};
use iono_bls::SecretKey;
use iono_challenge::{Ballot, Domain, RequestSignature, Route, SlotPlan};
use iono_testkit::http;
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

use super::Node;

/// An operator whose key is derived from its number, as those of the nodes are.
pub(crate) struct Peer<'a> {
    pub(crate) number: u32,
    pub(crate) domain: Domain,
    pub(crate) plan: &'a SlotPlan,
}

impl Peer<'_> {
    fn key(&self) -> SecretKey {
        SecretKey::derive(&[self.number as u8; 32])
    }

    /// Its ballot without votes.
    pub(crate) fn ballot(&self) -> Ballot {
        let (slot, seed, operator) = (self.plan.slot, self.plan.seed, self.number);
        let mut ballot =
            Ballot { slot, seed, operator, secret: None, entries: vec![], signature: Bytes::new() };
        ballot.sign(&self.domain, &self.key());
        ballot
    }

    /// The body of `POST /v1/reports`, as `6f3f8b0` makes it.
    pub(crate) fn proposal(&self, turn: u64, ballots: &[Ballot]) -> Value {
        let signatures =
            keccak256(ballots.iter().flat_map(|ballot| ballot.signature.to_vec()).collect::<Vec<_>>());
        let (slot, seed) = (self.plan.slot, self.plan.seed);
        let numbers = [self.domain.chain_id, slot, turn].map(u64::to_be_bytes).concat();
        let parts: [&[u8]; 5] =
            [b"Ionosphere Slark proposal", &self.domain.manager[..], &numbers, &seed[..], &signatures[..]];
        let signature = Bytes::from(self.key().sign(keccak256(parts.concat()).as_slice()).to_bytes());
        json!({ "slot": slot, "seed": seed, "turn": turn, "ballots": ballots, "signature": signature })
    }

    /// Posts a signed body to operator 1; returns the answer.
    pub(crate) async fn post(&self, node: &Node, path: &str, body: Vec<u8>) -> Value {
        let header = self.header(1, path, &body);
        let (name, value) = header.trim().split_once(": ").unwrap();
        let request = http::client().post(format!("{}{path}", node.endpoint)).header(name, value).body(body);
        request.send().await.unwrap().json().await.unwrap()
    }

    /// The header of a request to an operator.
    pub(crate) fn header(&self, receiver: u32, path: &str, body: &[u8]) -> String {
        let (slot, hash): (_, B256) = ((self.plan.slot, self.plan.seed), keccak256(body));
        let route = Route { domain: &self.domain, receiver, path };
        let signature = RequestSignature::new(&self.key(), self.number, slot, hash, route);
        format!("{}: {signature}\r\n", RequestSignature::HEADER)
    }
}

/// Posts JSON without a signature in the head; returns the answer.
pub(crate) async fn post(node: &Node, path: &str, body: &Value) -> Value {
    let request = http::client().post(format!("{}{path}", node.endpoint)).json(body);
    request.send().await.unwrap().json().await.unwrap()
}

/// Sends only the head of a request, such as `GET /path`, that announces so many bytes; returns the answer's status.
pub(crate) async fn send_head(node: &Node, request: &str, header: &str, length: usize) -> u16 {
    let mut stream =
        tokio::net::TcpStream::connect(node.endpoint.trim_start_matches("http://")).await.unwrap();
    let head = format!("{request} HTTP/1.1\r\nhost: node\r\ncontent-length: {length}\r\n{header}\r\n");
    stream.write_all(head.as_bytes()).await.unwrap();
    let mut start = [0; "HTTP/1.1 200".len()];
    stream.read_exact(&mut start).await.unwrap();
    String::from_utf8_lossy(&start[9..]).parse().unwrap()
}
