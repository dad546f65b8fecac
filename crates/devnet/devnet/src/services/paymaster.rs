//! A testnet's way to send without ether, by ERC-4337. A key signs a *user operation*, the *bundler* sends it to the
//! contract EntryPoint in a transaction, and the *sponsor*, a paymaster contract that charges nothing, pays the gas.

use iono_bindings::AddressBook;
use iono_bindings::account_abstraction::Paymaster;
use iono_error::{Error, ErrorKind, Result};
use iono_presets::bundler::{BundlerSetup, PACKAGES};
use iono_presets::npm::Installed;
use iono_presets::paymaster::LocalPaymaster;

use super::hosted;
use crate::chain::rpc_url;
use crate::network::Network;
use crate::programs::Missing;
use crate::request::{Service, Services};
use crate::supervised::Supervised;
use crate::{json_file, programs, tenant};

const BUNDLER: &str = "bundler";
const NODE: &str = "node";

pub(super) fn missing_on_machine() -> Vec<Missing> {
    let mut needed = vec![NODE];
    if !PACKAGES.is_installed() {
        needed.push("npm");
    }
    let absent = needed.into_iter().filter(|name| programs::find(name).is_none());
    let missing = absent.map(|name| Missing {
        what: format!("`{name}`"),
        remedy: "the paymaster's bundler needs it; install Node.js 26 or later (https://nodejs.org)"
            .to_owned(),
    });
    missing.collect()
}

pub(super) async fn start(network: &mut Network, services: &Services) -> Result<()> {
    let packages = install_packages(network).await?;
    network.progress("starting the sponsor and the bundler");
    let sponsor = LocalPaymaster::sponsor();
    let calls = sponsor.missing_calls(network.rpc().provider(), &packages).await;
    let calls = calls
        .map_err(|error| Error::new(ErrorKind::Setup, format!("cannot deploy the sponsor: {error:#}")))?;
    for call in calls {
        network.rpc().send_call_as_deployer(call).await?;
    }

    let port = network.port(&format!("{BUNDLER} listen"))?;
    let setup = BundlerSetup::new(&packages, port);
    run_bundler(network, &setup).await?;
    let mut bundlers = vec![setup.url()];
    if services.contains(&Service::Hosted) {
        // A controller in a container cannot reach the loopback address.
        bundlers.push(format!("http://{}", hosted::publish(network, port)?));
    }
    let address = sponsor.creation.address();
    let entry = Paymaster { address, token: None, max_charge: Paymaster::DEFAULT_MAX_CHARGE, bundlers };
    announce(network, entry).await
}

async fn install_packages(network: &Network) -> Result<Installed> {
    if !PACKAGES.is_installed() {
        network.progress("installing the bundler and the EntryPoint with npm (400 MB, once)");
    }
    PACKAGES.install().await.map_err(|error| {
        Error::new(ErrorKind::Setup, format!("cannot install the bundler: {error:#}"))
            .hint("this first start needs npm's registry; `npm ping` shows whether this machine reaches it")
    })
}

async fn run_bundler(network: &mut Network, setup: &BundlerSetup) -> Result<()> {
    network.fund(setup.key.address()).await?;
    let environment = setup.environment(&rpc_url(network.chain_port()));
    let bundler = Supervised {
        name: BUNDLER.to_owned(),
        program: NODE,
        arguments: vec![setup.script.clone().into()],
        environment: environment.into_iter().map(|(name, value)| (name, value.into())).collect(),
        config: None,
        ready_url: setup.ready_url(),
    };
    network.run_other(bundler).await
}

/// Names the paymaster in the address book. The first time, it also takes the tenant's ether away, since a key that has
/// ether would not use the paymaster.
async fn announce(network: &Network, paymaster: Paymaster) -> Result<()> {
    let file = network.folder().address_book();
    // The file also has the stages that were installed since the start.
    let book: AddressBook = json_file::read(&file)?.unwrap_or_else(|| network.book().clone());
    if book.paymaster.is_none() {
        network.rpc().take_ether(tenant::account(network.folder())?).await?;
    }
    json_file::write(&file, &AddressBook { paymaster: Some(paymaster), ..book })
}
