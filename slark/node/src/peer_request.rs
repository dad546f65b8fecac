//! A request about a slot to other operators, signed for each of them.

use std::time::Duration;

use alloy::primitives::{B256, keccak256};
use anyhow::{Context as _, Result};
use axum::body::Bytes;
use axum::http::Method;
use axum::http::header::CONTENT_TYPE;
use iono_challenge::{RequestSignature, Route};
use iono_daemon::peers::{MAX_ANSWER_BYTES, PeerResponse};
use serde::Serialize;

use crate::node::{Node, PEER_TIMEOUT};
use crate::slot::ActiveSlot;

/// What is sent, and what may come back.
pub(crate) struct PeerRequest {
    method: Method,
    path: String,
    media_type: &'static str,
    body: Bytes,
    hash: B256,
    answer_bytes: usize,
    timeout: Duration,
}

impl PeerRequest {
    pub(crate) fn get(path: String, answer_bytes: usize) -> Self {
        Self { method: Method::GET, answer_bytes, ..Self::post(path, Vec::new()) }
    }

    pub(crate) fn post(path: impl Into<String>, body: Vec<u8>) -> Self {
        Self {
            method: Method::POST,
            path: path.into(),
            media_type: "application/octet-stream",
            hash: keccak256(&body),
            body: body.into(),
            answer_bytes: MAX_ANSWER_BYTES,
            timeout: PEER_TIMEOUT,
        }
    }

    pub(crate) fn post_json(path: &str, body: &impl Serialize) -> Self {
        let json = serde_json::to_vec(body).expect("plain data always becomes JSON");
        Self { media_type: "application/json", ..Self::post(path, json) }
    }

    pub(crate) fn within(self, timeout: Duration) -> Self {
        Self { timeout, ..self }
    }

    /// Sends the request once; an error when the operator cannot be reached.
    pub(crate) async fn send(&self, node: &Node, slot: &ActiveSlot, receiver: u32) -> Result<PeerResponse> {
        let endpoint = node.endpoint_of(receiver).context("it has no endpoint")?;
        let sender = node.number().context("this node is no operator")?;
        let route = Route { domain: &node.deployment.domain, receiver, path: &self.path };
        let signature =
            RequestSignature::new(&node.key, sender, (slot.plan.slot, slot.plan.seed), self.hash, route);
        let answer = node.peers.send(&endpoint, &self.path, self.answer_bytes, |client, url| {
            let request = client.request(self.method.clone(), url).timeout(self.timeout);
            let request = request.header(RequestSignature::HEADER, signature.to_string());
            request.header(CONTENT_TYPE, self.media_type).body(self.body.clone())
        });
        let answer = answer.await?;
        metrics::counter!("iono_slark_peer_bytes_sent_total").increment(self.body.len() as u64);
        Ok(answer)
    }
}
