//! What a provider does when Slark operators challenge it (SP-30, SP-40). The routes are public: operators prove
//! by their secrets who they are, so an implementation checks these.
//!
//! A *slot* is the 24th part of an era. For each slot, operators are drawn to vote on a provider: they have a *seat*
//! there. They send secrets that determine a puzzle, which the provider's machines solve in *parts*. In a *round*, each
//! operator then sends a random nonce. All parts do a short walk through their memory and answer at once, and then work
//! for ten seconds. The provider signs what each part claims to have done.

use alloy_primitives::B256;
use async_trait::async_trait;

use crate::{
    ApiError, ChallengeStatus, Heartbeat, HeartbeatRequest, OpenRound, PartProof, SecretReceipt, SignedAnswer,
};

/// Answers challenges. All methods fail with 404 for another slot than the present one, and with 403 for an
/// operator without a seat at this provider.
#[async_trait]
pub trait ChallengeService: Send + Sync + 'static {
    /// Signs a receipt, which proves that the provider is there.
    ///
    /// # Errors
    /// See the trait.
    async fn heartbeat(&self, request: HeartbeatRequest) -> Result<Heartbeat, ApiError>;

    /// Takes an operator's secret, on which the puzzle will depend. Idempotent.
    ///
    /// # Errors
    /// 403 when the operator has not committed to this secret, 409 when the puzzle is determined already.
    async fn put_secret(&self, slot: u64, operator: u32, secret: B256) -> Result<SecretReceipt, ApiError>;

    /// Progress of the slot's challenge.
    ///
    /// # Errors
    /// 404 also when this provider is not challenged in the slot.
    async fn challenge(&self, slot: u64) -> Result<ChallengeStatus, ApiError>;

    /// Answers a question about the solution.
    ///
    /// # Errors
    /// 409 while there is no solution, or with the reason why there will be none.
    async fn answer(&self, slot: u64, operator: u32, nonce: B256) -> Result<SignedAnswer, ApiError>;

    /// Whether an operator may measure the network now.
    ///
    /// # Errors
    /// See the trait.
    async fn check_seat(&self, slot: u64, operator: u32) -> Result<(), ApiError>;

    /// Checks the operator's BLS signature of `iono_challenge::Domain::seat_digest`, before a request's body is read.
    /// Nodes of earlier releases send none.
    ///
    /// # Errors
    /// 403 for a wrong signature, and for a missing one where the era's rules ask for it.
    async fn authenticate(
        &self,
        _slot: u64,
        _operator: u32,
        _signature: Option<&[u8]>,
    ) -> Result<(), ApiError> {
        Ok(())
    }

    /// Waits until a round opens.
    ///
    /// # Errors
    /// 409 while there is no solution, and when the operator has had its rounds.
    async fn join_round(&self, _slot: u64, _operator: u32) -> Result<OpenRound, ApiError> {
        Err(no_rounds())
    }

    /// Adds a nonce to a round, and signs the claims about the short walks.
    ///
    /// # Errors
    /// 409 when the round has begun without it, or was broken off.
    async fn ask_round(
        &self,
        _slot: u64,
        _operator: u32,
        _round: u32,
        _nonce: B256,
    ) -> Result<SignedAnswer, ApiError> {
        Err(no_rounds())
    }

    /// Waits for the end of a round, and signs the claims about the whole work.
    ///
    /// # Errors
    /// As [`ask_round`](Self::ask_round).
    async fn round_work(&self, _slot: u64, _operator: u32, _round: u32) -> Result<SignedAnswer, ApiError> {
        Err(no_rounds())
    }

    /// The proofs of a part in one of the last rounds.
    ///
    /// # Errors
    /// As [`ask_round`](Self::ask_round).
    async fn part_proof(
        &self,
        _slot: u64,
        _operator: u32,
        _round: u32,
        _part: usize,
    ) -> Result<PartProof, ApiError> {
        Err(no_rounds())
    }
}

fn no_rounds() -> ApiError {
    ApiError::not_found("this server answers no rounds", "ask with the path of answers")
}
