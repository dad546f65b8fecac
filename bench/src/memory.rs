//! Resident memory of idle daemons, without leases and with 200. The daemons are real processes on a chain with
//! 1-second blocks, and the leases are ordered, matched and confirmed. No manifests are sent, so the memory of
//! containers does not count.

use std::time::Duration;

use alloy::primitives::U256;
use anyhow::Result;
use iono_bindings::IProviderRegistry;
use iono_e2e::{Network, ProviderPlan, TestProvider};
use iono_primitives::Resources;
use iono_testkit::Daemon;

use crate::figure::Figure;
use crate::tenant::{Tenant, send};

const LEASES: u64 = 200;
/// Orders at a time: the provider can bid for all of them within the blocks in which bidding is open.
const BATCH_ORDERS: u64 = 10;
/// Time for the daemons to become idle before their memory is read.
const SETTLE_TIME: Duration = Duration::from_secs(10);

/// Starts the daemons, measures, makes 200 leases and measures again.
pub(crate) async fn measure() -> Result<Vec<Figure>> {
    let mut network = Network::start().await?;
    let mut matchmaker = network.matchmaker("matchmaker").await?.daemon;
    let mut plan = ProviderPlan::new("provider");
    plan.stake = 1_000_000;
    let mut provider = network.provider(plan).await?;
    let mut tenant = Tenant::new(&mut network).await?;
    register_capacity(&network, &provider).await?;
    provider.run().await?;

    let before = idle_memory(&mut matchmaker, &mut provider).await?;
    for _ in 0..LEASES / BATCH_ORDERS {
        let first = tenant.leases + 1;
        for _ in 0..BATCH_ORDERS {
            tenant.order().await?;
        }
        tenant.until_confirmed(first).await?;
    }
    let after = idle_memory(&mut matchmaker, &mut provider).await?;

    let names = [
        ["matchmaker_rss_mib_0_leases", "matchmaker_rss_mib_200_leases", "matchmaker_mib_per_lease"],
        ["provider_rss_mib_0_leases", "provider_rss_mib_200_leases", "provider_mib_per_lease"],
    ];
    let mut figures = Vec::new();
    for (daemon, ([none, many, each], (before, after))) in
        ["matchmaker", "provider"].iter().zip(names.into_iter().zip(before.into_iter().zip(after)))
    {
        #[allow(clippy::cast_precision_loss)] // far below 2^52
        let per_lease = (after - before) / LEASES as f64;
        figures.push(Figure::new(none, format!("{daemon}, idle, without leases"), before, "MiB"));
        figures.push(Figure::new(many, format!("{daemon}, idle, with {LEASES} leases"), after, "MiB"));
        figures.push(Figure::new(each, "  each lease", per_lease, "MiB").at_most(1.0));
    }
    Ok(figures)
}

/// Memory of matchmaker and provider in MiB, once they are idle.
async fn idle_memory(matchmaker: &mut Daemon, provider: &mut TestProvider) -> Result<[f64; 2]> {
    tokio::time::sleep(SETTLE_TIME).await;
    #[allow(clippy::cast_precision_loss)] // far below 2^52
    let mib = |kib: u64| kib as f64 / 1_024.0;
    Ok([mib(matchmaker.memory_kib()?), mib(provider.daemon()?.memory_kib()?)])
}

/// Registers more capacity than this machine has. The chain counts used cores as whole ones, so that 200 small
/// leases take 200 cores, while the daemon counts millicores.
async fn register_capacity(network: &Network, provider: &TestProvider) -> Result<()> {
    let registry = IProviderRegistry::new(network.book.provider_registry, network.anvil.provider());
    let id = U256::from(provider.id);
    let mut record = registry.record(id).call().await?;
    record.capacity =
        Resources { cpu: 1_000_000, memory: 1 << 20, storage: 1 << 24, ..Resources::default() }.packed();
    let owner = network.anvil.signing(&provider.owner_key);
    let call = IProviderRegistry::setRecordCall { provider: id, record };
    send(&owner, network.book.provider_registry, call).await?;
    Ok(())
}
