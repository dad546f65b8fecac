//! The client's side of the rounds of a challenge, for Slark operators. The requests need [`Client::with_seat`].
//!
//! A provider's machines solve a challenge's puzzle in *parts*. In a *round*, each operator sends a random nonce. All
//! parts do a short walk through their memory and answer at once, and then work for ten seconds.

use alloy_primitives::B256;
use axum::body::Body;
use http::Method;

use super::{Client, ClientError};
use crate::types::*;

impl Client {
    /// Waits until a round opens.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn join_round(&self, slot: u64, operator: u32) -> Result<OpenRound, ClientError> {
        self.answer(self.request(Method::POST, &rounds(slot, operator)).body(Body::empty())).await
    }

    /// Sends the nonce, and gets the claims of all parts about their short walks.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn ask_round(
        &self,
        slot: u64,
        operator: u32,
        round: u32,
        nonce: B256,
    ) -> Result<SignedAnswer, ClientError> {
        self.answer(self.post(&format!("{}/{round}", rounds(slot, operator)), &AnswerRequest { nonce })).await
    }

    /// Waits for the claims of all parts about their whole work. The caller must check the signature.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn round_work(
        &self,
        slot: u64,
        operator: u32,
        round: u32,
    ) -> Result<SignedAnswer, ClientError> {
        let path = format!("{}/{round}", rounds(slot, operator));
        self.answer(self.request(Method::GET, &path).body(Body::empty())).await
    }

    /// Gets the proofs of one part.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn part_proof(
        &self,
        slot: u64,
        operator: u32,
        round: u32,
        part: usize,
    ) -> Result<PartProof, ClientError> {
        let path = format!("{}/{round}/{part}", rounds(slot, operator));
        self.answer(self.request(Method::GET, &path).body(Body::empty())).await
    }
}

fn rounds(slot: u64, operator: u32) -> String {
    format!("challenges/{slot}/rounds/{operator}")
}
