//! What a provider does when Slark operators measure its GPUs (SP-41).
//!
//! A check has two *phases*, each started by nonces: the cards multiply matrices, and then walk through their memory.
//! After each phase a card commits to its results. A third nonce chooses the rows and walks that it has to *open*, so
//! that the operator can verify them. An operator has a *seat* if it was drawn to vote on this provider in the slot.

use async_trait::async_trait;
use iono_puzzle_gpu::Opening;

use crate::{ApiError, GpuCheckStatus, GpuOpeningRequest, GpuWork, GpuWorkRequest};

/// Answers checks of GPUs. The server has authenticated the operator's seat. All methods fail with 404 when the
/// provider is not challenged in the slot, and with 409 at another time than that of the check.
#[async_trait]
pub trait GpuCheckService: Send + Sync + 'static {
    /// Lets an operator take part, and returns the progress. The first call starts the check. Idempotent.
    ///
    /// # Errors
    /// See the trait.
    async fn join(&self, slot: u64, operator: u32) -> Result<GpuCheckStatus, ApiError>;

    /// Takes an operator's nonce, and returns when all cards have worked on the phase.
    ///
    /// # Errors
    /// 409 also when the phase is not the present one, or with the reason why the check has ended.
    async fn work(&self, slot: u64, operator: u32, request: GpuWorkRequest) -> Result<GpuWork, ApiError>;

    /// Opens the commitments of a card.
    ///
    /// # Errors
    /// 409 also before both phases are done, and for a second question about the same card.
    async fn open(&self, slot: u64, operator: u32, request: GpuOpeningRequest) -> Result<Opening, ApiError>;
}
