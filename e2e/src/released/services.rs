//! A second saved market, with a vault, a job, a function and a VPN pass. It has a chain of its own, since an exit
//! passes traffic only while the chain's clock shows the present, and that of the first market is years behind.

mod function;
mod job;
mod pass;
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
    let link_url = vault::record(network, &user).await?;

    let provider = &mut vpn.provider;
    prepare_provider(provider).await?;
    let mut matchmaker = network.matchmaker("matchmaker").await?;
    let job_id = job::record(network.dir(), &user).await.with_context(|| provider.log())?;
    function::record(network.dir(), &user).await.with_context(|| provider.log())?;
    matchmaker.daemon.terminate(READY_TIMEOUT).await?;
    provider.daemon()?.terminate(READY_TIMEOUT).await?;

    let expected = Expected { link_url, job_id, pass_used_bytes };
    fs::write(network.dir().join(EXPECTED_FILE), toml::to_string(&expected)?)?;
    pass::remove_hosts(network.dir())?;
    let contents = Contents {
        anvil: &network.anvil,
        book: &network.book,
        dir: network.dir(),
        provider,
        // One of the job, and one of the function's node.
        sealed_manifests: 2,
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
    // No order is placed, so no matchmaker is needed. The provider restores its leases while the vault is read.
    function::build_image().await?;
    market.announce_provider().await?;
    market.start_daemons(&["provider"]).await?;
    vault::replay(market, &expected.link_url, &mut documents).await.context("the vault")?;
    job::replay(market, &expected.job_id, &mut documents).await.context("the job")?;
    function::replay(market, &mut documents).await.context("the function")?;
    // The pass comes last, since it moves the chain's clock beyond the end of all leases.
    pass::replay(market, expected.pass_used_bytes, &mut documents).await.context("the pass")?;
    for balances in balances::all(market.anvil.provider(), &market.book).await? {
        ensure!(balances.unaccounted() == 0, "{balances:?}");
    }
    Ok(documents.interface)
}
