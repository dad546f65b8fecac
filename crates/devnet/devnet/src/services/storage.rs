//! Storage: a holder at each of five providers, and an indexer that also serves links and sites.

use std::net::SocketAddr;

use iono_error::Result;
use iono_presets::Program;

use super::notes::Note;
use super::{hosted, own_daemon};
use crate::daemon::Daemon;
use crate::folder::Folder;
use crate::network::Network;
use crate::request::{Service, Services};

pub(super) const PROGRAMS: &[&str] = &["storage-node", "indexer"];
/// Number of providers that storage needs. A vault with the default redundancy wants five holders of different owners.
pub(super) const PROVIDERS: u32 = 5;

const INDEXER: &str = "indexer";
const INDEXER_ENDPOINT: Note = Note { daemon: INDEXER, file: "endpoint" };

pub(super) async fn prepare(network: &mut Network, services: &Services) -> Result<()> {
    network.progress(&format!("setting up {PROVIDERS} holders and an indexer"));
    for number in 1..=PROVIDERS {
        let holder = configure_holder(network, services, number)?;
        let endpoint = own_daemon::initialise(network, &holder_name(number), &holder).await?;
        network.change_provider(number, &format!("services.storage = '{endpoint}'"));
    }
    let indexer = configure_indexer(network, services)?;
    let endpoint = own_daemon::initialise(network, INDEXER, &indexer).await?;
    INDEXER_ENDPOINT.write(network.folder(), &endpoint)
}

pub(super) async fn start(network: &mut Network, services: &Services) -> Result<()> {
    network.progress("starting the holders and the indexer");
    let mut holders = Vec::new();
    for number in 1..=PROVIDERS {
        holders.push(configure_holder(network, services, number)?);
    }
    // The indexer audits its vaults as soon as it runs, so their holders have to answer by then.
    network.run(&holders).await?;
    let indexer = configure_indexer(network, services)?;
    network.run(&[indexer]).await
}

pub(super) fn next_steps(folder: &Folder) -> Result<Vec<String>> {
    let indexer = INDEXER_ENDPOINT.read(folder)?;
    Ok(vec![format!("storage init --deposit 20 --indexer {indexer}")])
}

fn holder_name(provider_number: u32) -> String {
    format!("holder-{provider_number}")
}

/// The address by which others know a daemon. A hosted controller has to reach it from its container.
fn endpoint(network: &mut Network, services: &Services, listen: SocketAddr) -> Result<SocketAddr> {
    if services.contains(&Service::Hosted) { hosted::publish(network, listen.port()) } else { Ok(listen) }
}

fn configure_holder(network: &mut Network, services: &Services, provider_number: u32) -> Result<Daemon> {
    let name = holder_name(provider_number);
    let provider = network.provider_id(provider_number)?;
    let address = own_daemon::listen_address(network, &name)?;
    let endpoint = endpoint(network, services, address)?;
    let settings = format!(
        "[storage]
         provider = {provider}
         listen = '{address}'
         endpoint = '{endpoint}'"
    );
    network.configure(Program::Holder, &name, &settings)
}

/// Writes the indexer's configuration. It accepts anyone, so that the user's own keys can have vaults too. Browsers and
/// curl take every name below `localhost` for this machine, so links and sites need neither DNS nor certificates.
fn configure_indexer(network: &mut Network, services: &Services) -> Result<Daemon> {
    let address = own_daemon::listen_address(network, INDEXER)?;
    let endpoint = endpoint(network, services, address)?;
    let sharing_port = network.port("indexer sharing")?;
    let settings = format!(
        "[indexer]
         listen = '{address}'
         endpoint = '{endpoint}'
         accepts_anyone = true

         [sharing]
         listen = '127.0.0.1:{sharing_port}'
         links_url = 'http://localhost:{sharing_port}'
         sites_url = 'http://sites.localhost:{sharing_port}'"
    );
    network.configure(Program::Indexer, INDEXER, &settings)
}
