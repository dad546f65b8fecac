//! The devnet's providers. Each is registered and staked with its own commands, as an owner would do it.

use alloy::primitives::utils::Unit;
use alloy::primitives::{Address, U256};
use alloy::sol_types::SolCall as _;
use iono_bindings::{IERC20, IProviderRegistry, ProfileWord};
use iono_error::{ErrorContext as _, ErrorKind, Result};
use iono_presets::Program;
use iono_primitives::ProviderId;

use crate::daemon::Daemon;
use crate::docker::Engine;
use crate::keys;
use crate::network::{Network, quoted};

/// Minimum number of providers. With two providers an order gets competing bids.
pub(crate) const MIN_COUNT: u32 = 2;
const STAKE_SPON: u64 = 1_000;

pub(crate) fn name(number: u32) -> String {
    format!("provider-{number}")
}

/// Registers and stakes those of the first `count` providers that the chain does not have yet.
pub(crate) async fn register(network: &mut Network, engine: &Engine, count: u32) -> Result<()> {
    for number in 1..=count {
        let hot_key = keys::ensure(&network.folder().daemon(&name(number)), "hot-key").await?;
        network.fund(hot_key).await?;
        let mut profile = profile_of(network, hot_key).await?;
        if profile.stake == 0 {
            network.progress(&format!("registering provider {number}"));
            let daemon = configure(network, engine, number)?;
            register_and_stake(network, &daemon, &profile).await?;
            profile = profile_of(network, hot_key).await?;
        }
        network.keep_provider_id(number, ProviderId(profile.id))?;
    }
    Ok(())
}

/// Starts the first `count` providers with what the services have changed.
pub(crate) async fn run(network: &mut Network, engine: &Engine, count: u32) -> Result<()> {
    let mut daemons = Vec::new();
    for number in 1..=count {
        let daemon = configure(network, engine, number)?;
        update_endpoint(network, &daemon, number).await?;
        daemons.push(daemon);
    }
    network.run(&daemons).await
}

pub(crate) fn lease_api_port(network: &mut Network, number: u32) -> Result<u16> {
    network.port(&format!("{} lease API", name(number)))
}

/// Changes the provider's record on the chain if a service has given it another endpoint.
async fn update_endpoint(network: &Network, daemon: &Daemon, number: u32) -> Result<()> {
    let config: toml::Table = daemon.config.parse().or_fail(ErrorKind::Failed, "bad configuration")?;
    let call = IProviderRegistry::recordCall { provider: U256::from(network.provider_id(number)?.0) };
    let record = network.rpc().read(network.book().provider_registry, call).await?;
    if config["public"]["endpoint"].as_str() != Some(&record.endpoint) {
        let [owner_key, owner_passphrase] = owner_options(network, daemon);
        daemon.command(&["set-record", &owner_key, &owner_passphrase]).await?;
    }
    Ok(())
}

/// The options with which a provider's commands sign as its owner.
fn owner_options(network: &Network, daemon: &Daemon) -> [String; 2] {
    let folder = network.folder().daemon(&daemon.name);
    [
        format!("--owner-key={}", folder.join("owner.json").display()),
        format!("--owner-passphrase-file={}", folder.join("owner.passphrase").display()),
    ]
}

/// Reads the registry's profile of a hot key. That of a key that is not registered has the id 0.
async fn profile_of(network: &Network, hot_key: Address) -> Result<ProfileWord> {
    let call = IProviderRegistry::profileOfCall { hotKey: hot_key };
    let word = network.rpc().read(network.book().provider_registry, call).await?;
    Ok(ProfileWord::read([word]))
}

async fn register_and_stake(network: &Network, daemon: &Daemon, profile: &ProfileWord) -> Result<()> {
    let folder = network.folder().daemon(&daemon.name);
    let owner = keys::ensure(&folder, "owner").await?;
    network.fund(owner).await?;
    let [owner_key, owner_passphrase] = owner_options(network, daemon);
    if profile.id == 0 {
        daemon.command(&["register", &owner_key, &owner_passphrase]).await?;
    }
    // SPON has as many decimals as ether.
    let stake = U256::from(STAKE_SPON) * Unit::ETHER.wei();
    let transfer = IERC20::transferCall::new((owner, stake));
    network.rpc().send_as_deployer(network.book().spon, transfer.abi_encode()).await?;
    daemon.command(&["stake", &STAKE_SPON.to_string(), &owner_key, &owner_passphrase]).await?;
    Ok(())
}

fn configure(network: &mut Network, engine: &Engine, number: u32) -> Result<Daemon> {
    let name = name(number);
    let http_port = network.port(&format!("{name} http"))?;
    let https_port = network.port(&format!("{name} https"))?;
    let api_port = lease_api_port(network, number)?;
    let lease_ports = network.slot().lease_ports(number);
    let own_settings = format!(
        "[listen]
         lease_api = '127.0.0.1:{api_port}'
         http = '127.0.0.1:{http_port}'
         https = '127.0.0.1:{https_port}'
         ports = '{first_lease_port}-{last_lease_port}'

         [public]
         endpoint = '127.0.0.1:{api_port}'
         domain = '{name}.localhost'
         http_port = {http_port}
         https_port = {https_port}
         tokens = [0, 1]

         [offer]
         cpu = '2'
         memory = '6Gi'
         storage = '20Gi'

         [runtime]
         docker = {socket}
         storage_path = {storage_path}
         addresses = '{addresses}'
         egress = '{egress}'
         private_registries = ['127.0.0.1', 'localhost']

         [functions]
         enabled = false",
        first_lease_port = lease_ports.start(),
        last_lease_port = lease_ports.end(),
        socket = quoted(&engine.socket),
        storage_path = quoted(&engine.storage_path),
        addresses = network.slot().lease_addresses(network.book().chain_id, number),
        egress = if engine.can_guard { "guard" } else { "external" },
    );
    let mut layers = vec![own_settings];
    layers.extend(network.take_provider_changes(number));
    network.configure_in_layers(Program::Provider, &name, &layers)
}
