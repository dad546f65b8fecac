//! The part of `provider check --challenge` about GPUs: measures the free cards, and compares them with what Slark
//! operators have published.

use anyhow::Result;
use iono_host::config::Config;
use iono_host::gpu_check::trial::{self, GpuTrial};
use iono_host::gpu_room::GpuRoom;
use iono_host::market::host_id::HostId;
use iono_host::node::free_beside_leases;
use iono_puzzle_gpu::Speed;
use iono_puzzle_gpu::client::MeasuredCard;
use iono_reader::chain::Chain;
use iono_reader::measurements::{GpuCheck, GpuSpeed, Measurements};
use iono_reader::providers::Provider;
use serde::Serialize;

use super::remove_ended::StoppedProvider;
use crate::control::{self, ControlError};
use crate::machine;

/// What is known of the cards' speeds.
#[derive(Default, Serialize)]
pub(super) struct ShownGpus {
    /// The speed of the slowest card, as measured now.
    speed: Option<GpuSpeed>,
    cards: Vec<MeasuredCard>,
    /// The latest check by operators.
    published: Option<GpuCheck>,
    /// Why the cards were not measured.
    error: Option<String>,
}

/// Measures the free cards; `None` when no card is free. A failure is part of the result, since checks of GPUs have no
/// consequences.
pub(super) async fn run(config: &Config) -> Option<ShownGpus> {
    let GpuTrial { provider, model, cards } = match measure(config).await {
        Ok(trial) => trial,
        Err(error) => return Some(ShownGpus { error: Some(format!("{error:#}")), ..ShownGpus::default() }),
    };
    let count = u8::try_from(cards.len()).ok().filter(|count| *count > 0)?;
    // The speeds are of use without the chain too.
    let (measurements, published) = read_published(config, provider.0).await.unwrap_or_default();
    let speed = measurements.compare(model, count, Speed::slowest(cards.iter().map(|card| card.speed)));
    Some(ShownGpus { speed: Some(speed), cards, published, error: None })
}

/// Measures the free cards. If a daemon runs, it does the work, since leases go first.
async fn measure(config: &Config) -> Result<GpuTrial> {
    match control::ask_gpu_trial(&config.data_dir).await {
        Err(ControlError::NotRunning(_)) => {}
        answer => return Ok(answer?),
    }
    let stopped = StoppedProvider::open(config).await?;
    let stopped = stopped.ok_or_else(|| anyhow::anyhow!("the daemon is starting; try again"))?;
    let offer = machine::inspect_capacity(config).await?.offer;
    let free = || free_beside_leases(&offer, &stopped.book, HostId::provider(stopped.me));
    trial::run(stopped.me, config, &*stopped.challenges, &GpuRoom::default(), free).await
}

async fn read_published(config: &Config, provider: u32) -> Result<(Measurements, Option<GpuCheck>)> {
    let chain = Chain::connect(&config.chain.rpc, config.chain.address_book()?).await?;
    let measurements = Measurements::recent(&chain).await?;
    let check =
        Provider::load(&chain, provider).await.ok().and_then(|provider| measurements.gpu_check(&provider));
    Ok((measurements, check))
}

impl ShownGpus {
    /// Lines for people, each after a line break.
    pub(super) fn as_text(&self) -> String {
        let speed = self.speed.iter().map(|speed| format!("\nGPUs: {}", speed.describe()));
        let cards = self.cards.iter().map(|card| format!("\n  {}: {}", card.info.name, card.speed));
        let published = self.published.iter().map(|check| format!("\npublished: {}", check.describe()));
        let error = self.error.iter().map(|error| format!("\nthe GPUs were not measured: {error}"));
        speed.chain(cards).chain(published).chain(error).collect()
    }
}
