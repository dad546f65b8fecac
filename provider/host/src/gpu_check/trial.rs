//! A check of the GPUs without operators, by which a provider's owner sees the speeds that they would publish.

use alloy::primitives::B256;
use anyhow::Result;
use iono_primitives::{GpuModel, ProviderId};
use iono_puzzle_gpu::PHASE_TIME;
use iono_puzzle_gpu::client::{MeasuredCard, measure};
use iono_runtime::Runtime;
use serde::{Deserialize, Serialize};
use tokio_util::sync::CancellationToken;

use super::container;
use crate::capacity::FreeCapacity;
use crate::config::Config;
use crate::gpu_room::GpuRoom;

/// What a trial has shown.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct GpuTrial {
    /// The provider; 0 before it is registered.
    pub provider: ProviderId,
    /// The model of all cards; empty when they differ.
    pub model: GpuModel,
    /// All cards that were free.
    pub cards: Vec<MeasuredCard>,
}

/// Measures the cards that `free` has; none when there are none. A lease that needs one ends the trial.
///
/// # Errors
/// What failed, and what to do.
pub async fn run(
    provider: ProviderId,
    config: &Config,
    runtime: &dyn Runtime,
    room: &GpuRoom,
    free: impl Fn() -> FreeCapacity,
) -> Result<GpuTrial> {
    if free().gpus.is_empty() {
        return Ok(GpuTrial::default());
    }
    let taken = room.take(free).map_err(anyhow::Error::msg)?;
    let trial = async {
        let runners = container::start(runtime, config, &taken.cards).await?;
        let cards = async { measure(&mut runners.fill(B256::random().0).await?, PHASE_TIME).await };
        // Its message has the cause already.
        let cards = cards.await.map_err(|error| anyhow::anyhow!("{error}"))?;
        Ok(GpuTrial { provider, model: runners.model, cards })
    };
    let shown = taken.needed.run_until_cancelled(trial).await;
    // With a cancelled token the removal is tried only once, since a lease may be waiting for the cards.
    let once = CancellationToken::new();
    once.cancel();
    container::remove(runtime, &once).await;
    shown.unwrap_or_else(|| Err(anyhow::anyhow!("a lease needs the cards; try again later")))
}
