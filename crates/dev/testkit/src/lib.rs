//! Test environment with real services: Anvil with deployed contracts, Postgres, Docker, daemons as processes, and
//! networks with delay, loss and NAT that can be interrupted. It also checks the balances of all payment tokens.
//! Everything that it starts is stopped when its handle is dropped. It writes to temporary folders and to the
//! cache outside the clone only.
//!
//! Every suite builds on the same three parts. A [`Devnet`] is the chain with the market and a folder, and acts for its
//! parties. An [`Instance`] is a daemon that is configured for it. A [`TestMarket`] has a funded tenant and providers
//! that bid.

pub mod aggregator;
pub mod anvil;
pub mod balances;
mod clock;
pub mod contract_wallet;
pub mod daemon;
mod deployment;
pub mod devnet;
mod disk;
pub mod docker;
mod docker_proxy;
mod economy;
pub mod events;
pub mod faults;
pub mod guide;
mod hardhat;
pub mod http;
pub mod idle;
pub mod installed_unit;
mod instance;
mod keystore;
pub mod lab;
mod leases;
mod listeners;
pub mod machine;
mod market;
pub mod match_results;
pub mod nvml;
mod operators;
mod orders;
pub mod paths;
pub mod paymaster;
pub mod pgbouncer;
pub mod postgres;
pub mod proxy;
pub mod public_rpc;
pub mod refund;
pub mod registry;
pub mod safe;
mod skipped_ids;
pub mod slark_quorum;
mod stakes;
pub mod words;

pub use anvil::Anvil;
pub use clock::SlotClock;
pub use daemon::Daemon;
pub use deployment::script::forge_environment;
pub use devnet::{Devnet, ProviderSetup, TENANT_DEPOSIT};
pub use disk::SmallDisk;
pub use docker_proxy::{DockerFault, DockerProxy};
pub use instance::{CommandOutput, Instance};
pub use iono_presets::{Program, Settings, Setup, deviations};
pub use keystore::{Keystore, write_secret};
pub use lab::{Lab, Link};
pub use listeners::ProviderListeners;
pub use market::TestMarket;
pub use match_results::MatchResults;
pub use paths::{binary, cache_dir, free_port, free_port_range, repo_root};
pub use pgbouncer::PgBouncer;
pub use postgres::Postgres;
pub use proxy::Proxy;
pub use public_rpc::{Fault, PublicRpc, PublicSocket, RpcUsage};
pub use refund::Refund;
pub use registry::Registry;
pub use slark_quorum::SlarkQuorum;

use std::future::Future;
use std::time::{Duration, Instant};

/// Longest time that the harness waits for anything. It only ends a hang, so it is more than a busy machine needs.
pub const TEST_TIMEOUT: Duration = Duration::from_secs(180);

/// Shortest pause between two checks of [`eventually`].
const MIN_PAUSE: Duration = Duration::from_millis(20);
/// Longest pause between two checks of [`eventually`].
const MAX_PAUSE: Duration = Duration::from_millis(400);

/// Calls `check` until it returns a value. After `limit` it returns an error that names `what`. The pauses grow with the
/// wait, since many checks start a process and would take the CPU from what they wait for.
///
/// # Errors
/// When `limit` passes first.
pub async fn eventually<T, F>(what: &str, limit: Duration, mut check: impl FnMut() -> F) -> anyhow::Result<T>
where
    F: Future<Output = Option<T>>,
{
    let start = Instant::now();
    loop {
        if let Some(value) = check().await {
            return Ok(value);
        }
        pause_or_give_up(what, start, limit).await?;
    }
}

/// The part of [`eventually`] that is the same for all checks, and so is not compiled for each of its many callers.
async fn pause_or_give_up(what: &str, start: Instant, limit: Duration) -> anyhow::Result<()> {
    let waited = start.elapsed();
    anyhow::ensure!(waited < limit, "{what} did not happen within {limit:?}");
    tokio::time::sleep((waited / 5).clamp(MIN_PAUSE, MAX_PAUSE)).await;
    Ok(())
}
