//! The client's side of checks of GPUs, for Slark operators. No request is repeated, since an operator times them.
//!
//! A check has two *phases*: the cards multiply matrices, and then walk through their memory. They commit to the
//! results. An *opening* reveals some rows of the products and some walks, which the operator verifies.

use axum::body::Body;
use http::Method;
use iono_puzzle_gpu::Opening;

use super::{Client, ClientError};
use crate::types::*;

impl Client {
    /// Joins the check of a slot, and gets its progress. Idempotent.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn join_gpu_check(&self, slot: u64, operator: u32) -> Result<GpuCheckStatus, ClientError> {
        let path = format!("gpu-checks/{slot}/seats/{operator}");
        self.answer(self.request(Method::PUT, &path).body(Body::empty())).await
    }

    /// Sends the nonce of a phase, and waits until the cards have worked on it.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn gpu_work(
        &self,
        slot: u64,
        operator: u32,
        request: &GpuWorkRequest,
    ) -> Result<GpuWork, ClientError> {
        self.answer(self.post(&format!("gpu-checks/{slot}/work/{operator}"), request)).await
    }

    /// Gets the rows and walks of a card that a nonce chooses. The caller must verify them.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn gpu_opening(
        &self,
        slot: u64,
        operator: u32,
        request: &GpuOpeningRequest,
    ) -> Result<Opening, ClientError> {
        self.answer(self.post(&format!("gpu-checks/{slot}/openings/{operator}"), request)).await
    }
}
