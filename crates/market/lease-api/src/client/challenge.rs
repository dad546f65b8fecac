//! The client's side of challenges, for Slark operators. No request is repeated: an operator measures the time of
//! each, and decides itself when it asks again.
//!
//! A *slot* is the period of one challenge, and `operator` is the id of the Slark operator that asks.

use std::time::{Duration, Instant};

use alloy_primitives::{B256, keccak256};
use axum::body::Body;
use bytes::Bytes;
use futures::StreamExt as _;
use http::{Method, header};

use super::{Client, ClientError};
use crate::query;
use crate::transfer_data::TransferData;
use crate::types::*;

/// Timeout for one upload or download that measures a provider's network.
const TRANSFER_TIMEOUT: Duration = Duration::from_secs(60);

impl Client {
    /// Asks whether the provider is there. The caller must check the signature.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn heartbeat(&self, request: &HeartbeatRequest) -> Result<Heartbeat, ClientError> {
        self.answer(self.post("heartbeats", request)).await
    }

    /// Sends the operator's secret of a slot. Idempotent.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn put_secret(
        &self,
        slot: u64,
        operator: u32,
        secret: B256,
    ) -> Result<SecretReceipt, ClientError> {
        let path = format!("challenges/{slot}/secrets/{operator}");
        self.answer(self.json(Method::PUT, &path, &SecretRequest { secret })).await
    }

    /// Gets the progress of a slot's challenge.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn challenge(&self, slot: u64) -> Result<ChallengeStatus, ClientError> {
        self.answer(self.request(Method::GET, &format!("challenges/{slot}")).body(Body::empty())).await
    }

    /// Gets the answer to the question that `nonce` determines. The caller must check the signature.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn challenge_answer(
        &self,
        slot: u64,
        operator: u32,
        nonce: B256,
    ) -> Result<SignedAnswer, ClientError> {
        let path = format!("challenges/{slot}/answers/{operator}");
        self.answer(self.post(&path, &AnswerRequest { nonce })).await
    }

    /// Sends data to the provider. Returns the time until its answer came.
    ///
    /// # Errors
    /// [`ClientError`]; [`ClientError::Malformed`] when the provider did not receive this data.
    pub async fn upload(&self, slot: u64, operator: u32, data: Bytes) -> Result<Duration, ClientError> {
        let request = self
            .request(Method::PUT, &format!("challenges/{slot}/transfer/{operator}"))
            .header(header::CONTENT_TYPE, "application/octet-stream")
            .body(data.clone().into());
        let started = Instant::now();
        let receipt: TransferReceipt = self.answer(request).await?;
        let taken = started.elapsed();
        if receipt.hash != keccak256(&data) {
            return Err(ClientError::Malformed("its hash is not that of the data that was sent".to_owned()));
        }
        Ok(taken)
    }

    /// Gets data from the provider. Returns the time from the head of its answer to the last byte.
    ///
    /// # Errors
    /// [`ClientError`]; [`ClientError::Malformed`] when it is other data than asked for.
    pub async fn download(
        &self,
        slot: u64,
        operator: u32,
        wanted: &TransferQuery,
    ) -> Result<Duration, ClientError> {
        let path = format!("challenges/{slot}/transfer/{operator}?{}", query::write_transfer(wanted));
        let exchange = async {
            let response = self.send(self.request(Method::GET, &path).body(Body::empty())).await?;
            let started = Instant::now();
            self.compare(response.into_body(), wanted).await?;
            Ok(started.elapsed())
        };
        let late = |_| self.unreachable(&format!("no data within {} seconds", TRANSFER_TIMEOUT.as_secs()));
        tokio::time::timeout(TRANSFER_TIMEOUT, exchange).await.map_err(late)?
    }

    /// Checks that a body has exactly the requested data.
    async fn compare(&self, body: Body, wanted: &TransferQuery) -> Result<(), ClientError> {
        let other = || ClientError::Malformed("it is other data than asked for".to_owned());
        let mut expected = TransferData::new(wanted.nonce, wanted.bytes);
        let mut rest = Bytes::new();
        let mut pieces = body.into_data_stream();
        while let Some(piece) = pieces.next().await {
            let mut piece = piece.map_err(|error| self.transport(&error))?;
            while !piece.is_empty() {
                if rest.is_empty() {
                    rest = expected.next().ok_or_else(other)?;
                }
                let size = rest.len().min(piece.len());
                if rest.split_to(size) != piece.split_to(size) {
                    return Err(other());
                }
            }
        }
        if rest.is_empty() && expected.next().is_none() { Ok(()) } else { Err(other()) }
    }
}
