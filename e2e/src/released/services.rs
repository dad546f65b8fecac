//! A second saved market, with a vault, a job, a function, a service and a VPN pass. It has a chain of its own, since
//! an exit passes traffic only while the chain's clock shows the present, and that of the first market is years behind.

mod function;
mod job;
mod pass;
mod service;
mod snapshot;
mod spending_key;
mod undo;
mod vault;

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use iono_testkit::balances;
use serde::{Deserialize, Serialize};

use super::documents::Documents;
use super::saved_market::{self, Contents};
use super::{Interface, SavedMarket};
use crate::engine::Engine;
use crate::network::READY_TIMEOUT;
use crate::vpn::{PRICE, VpnNetwork};
use crate::{Iono, Network, TestProvider, hello};

/// The archive's name in the folder of a release. Releases up to `6f3f8b0` have none.
pub const FILE: &str = "services.tar.gz";
/// The home folder of the one user of all services.
const USER: &str = "user";
/// The file with [`Expected`]. It is TOML, so the port in the link's URL gets a placeholder like those in settings.
const EXPECTED_FILE: &str = "expected.toml";

/// What the programs of the release have shown, and later ones have to find again.
#[derive(Serialize, Deserialize)]
struct Expected {
    link_url: String,
    job_id: String,
    pass_used_bytes: u64,
    /// The last commit that has a removed file. This field and the following ones are in records from 0.4.0 on.
    commit_before_removal: Option<u64>,
    snapshot: Option<String>,
    replica_lease: Option<u64>,
    signer_lease: Option<u64>,
}

/// Makes the market with the present programs, and saves it. It needs root for the exit's network namespaces.
///
/// # Errors
/// When a step fails.
pub async fn record(file: &Path) -> Result<()> {
    hello::build(Engine::Docker).await?;
    let mut vpn = VpnNetwork::start(Network::start().await?, PRICE).await?;
    let pass_used_bytes = pass::record(&mut vpn).await?;

    let network = &mut vpn.network;
    let user = Iono::new(network.dir().join(USER))?;
    let (link_url, mut vault) = vault::record(network, &user).await?;
    let commit_before_removal = undo::record(network, &user).await?;
    vault.end_providers();

    let provider = &mut vpn.provider;
    prepare_provider(provider).await?;
    let mut matchmaker = network.matchmaker("matchmaker").await?;
    let job_id = job::record(network.dir(), &user).await.with_context(|| provider.log())?;
    function::record(network.dir(), &user).await.with_context(|| provider.log())?;
    let snapshot = snapshot::record(network.dir(), &user).await.with_context(|| provider.log())?;
    let signer_lease = spending_key::record(network, &user).await.with_context(|| provider.log())?;
    let replica_lease = service::record(&user).await.with_context(|| provider.log())?;
    vault.stop().await?;
    matchmaker.daemon.terminate(READY_TIMEOUT).await?;
    provider.daemon()?.terminate(READY_TIMEOUT).await?;

    let expected = Expected {
        link_url,
        job_id,
        pass_used_bytes,
        commit_before_removal: Some(commit_before_removal),
        snapshot: Some(snapshot),
        replica_lease: Some(replica_lease),
        signer_lease: Some(signer_lease),
    };
    fs::write(network.dir().join(EXPECTED_FILE), toml::to_string(&expected)?)?;
    pass::remove_hosts(network.dir())?;
    let contents = Contents {
        anvil: &network.anvil,
        book: &network.book,
        dir: network.dir(),
        provider,
        // Those of the job, the function's node, the signer's lease and the replica.
        sealed_manifests: 4,
        fizz: None,
        unclaimed: BTreeMap::new(),
    };
    saved_market::save(contents, file).await
}

/// Lets the provider work years later on a chain that has stood still.
async fn prepare_provider(provider: &mut TestProvider) -> Result<()> {
    provider.daemon()?.terminate(READY_TIMEOUT).await?;
    saved_market::allow_any_clock_skew(provider)?;
    provider.run().await
}

/// Continues the saved services with the present programs, and returns the fields of their `--json` documents.
///
/// # Errors
/// With the daemons' logs when a step fails.
pub async fn replay(archive: &Path) -> Result<Interface> {
    let mut market = SavedMarket::restore(archive).await?;
    let observed = continue_services(&mut market).await;
    observed.with_context(|| market.logs())
}

async fn continue_services(market: &mut SavedMarket) -> Result<Interface> {
    let expected: Expected = toml::from_str(&fs::read_to_string(market.dir().join(EXPECTED_FILE))?)?;
    let mut documents = Documents::default();
    // The provider restores its leases while the vault is read.
    function::build_image().await?;
    market.announce_provider().await?;
    market.start_daemons(&["provider"]).await?;
    replay_storage(market, &expected, &mut documents).await?;
    job::replay(market, &expected.job_id, &mut documents).await.context("the job")?;
    function::replay(market, &mut documents).await.context("the function")?;
    if let Some(lease) = expected.signer_lease {
        spending_key::replay(market, lease, &mut documents).await.context("the spending key")?;
    }
    if let Some(lease) = expected.replica_lease {
        service::replay(market, lease, &mut documents).await.context("the service")?;
    }
    // The pass comes last, since it moves the chain's clock beyond the end of all leases.
    pass::replay(market, expected.pass_used_bytes, &mut documents).await.context("the pass")?;
    for balances in balances::all(market.anvil.provider(), &market.book).await? {
        ensure!(balances.unaccounted() == 0, "{balances:?}");
    }
    Ok(documents.interface)
}

async fn replay_storage(
    market: &mut SavedMarket,
    expected: &Expected,
    documents: &mut Documents,
) -> Result<()> {
    vault::start_daemons(market).await?;
    vault::replay(market, &expected.link_url, documents).await.context("the vault")?;
    if let Some(commit) = expected.commit_before_removal {
        undo::replay(market, commit, documents).await.context("the undo time")?;
    }
    if let Some(snapshot) = &expected.snapshot {
        market.start_daemons(&["matchmaker"]).await?;
        snapshot::replay(market, snapshot, documents).await.context("the snapshot")?;
        market.stop_daemons(&["matchmaker"]);
    }
    vault::stop_daemons(market);
    Ok(())
}
