//! What `provider setup` detects for a new configuration: names, ports, tokens and the offer.

#[cfg(test)]
mod tests;

use anyhow::{Context as _, Result, bail};
use iono_host::config::{Config, Engine, Role};
use iono_host::engine;
use iono_reader::token::Tokens;
use iono_runtime::Runtime as _;
use iono_setup::{Draft, Setup, network};
use url::Host;

use crate::{machine, tokens};

/// The domain of tenants' services on a local chain. Every name below `localhost` leads to this machine, without an
/// entry in the DNS (RFC 6761).
const LOCAL_DOMAIN: &str = "provider.localhost";
/// The first port that is tried for tenants' services on a local chain. Port 80 is left to the machine's own servers.
const LOCAL_HTTP_PORT: u16 = 8080;
/// The part of the free disk space that is offered. Other programs write to the disk too, and a provider that has less
/// than it registered fails challenges.
const STORAGE_PERCENT: u64 = 90;
const MIB_PER_GIB: u64 = 1_024;

/// Fills in all that the owner has not given, and checks the result.
pub(super) async fn complete(setup: &Setup, draft: &mut Draft) -> Result<()> {
    if setup.is_local() && setup.named_host().is_none() {
        suggest_local(setup, draft)?;
    }
    suggest_names(setup, draft)?;

    let market = setup.transactor().tokens().await?;
    draft.suggest("public.tokens", enabled_tokens(&market));
    let config = parse(draft)?;
    tokens::mask(&config.public.tokens, &market)?;

    // A cluster grows and shrinks, so its offer is left to the daemon.
    if config.runtime.engine == Engine::Docker {
        suggest_storage_path(&config, draft).await?;
        suggest_offer(setup, &parse(draft)?, draft).await?;
    }
    parse(draft).map(drop)
}

fn parse(draft: &Draft) -> Result<Config> {
    Ok(Config::parse(Role::Provider, "the new configuration", &draft.text(), std::env::vars(), &[])?)
}

/// Fills in the settings for a local chain. On a chain of this machine all tenants are on this machine too, so the
/// daemon opens no public port and needs no root.
fn suggest_local(setup: &Setup, draft: &mut Draft) -> Result<()> {
    let usual_port = parse(draft)?.listen.lease_api.port();
    draft.suggest("listen.lease_api", network::free_loopback(usual_port)?.to_string());
    draft.suggest("listen.http", network::free_loopback(LOCAL_HTTP_PORT)?.to_string());
    if !nix::unistd::geteuid().is_root() && !draft.is_chosen("runtime.egress") {
        draft.suggest("runtime.egress", "external");
        setup.warn(
            "only root can set firewall rules, so the containers of this provider can reach your network",
        );
    }
    Ok(())
}

fn suggest_names(setup: &Setup, draft: &mut Draft) -> Result<()> {
    if !draft.is_chosen("public.endpoint") {
        let port = parse(draft)?.listen.lease_api.port();
        draft.suggest("public.endpoint", format!("{}:{port}", setup.host()?));
    }
    if !draft.is_chosen("public.domain") {
        let Some(domain) = domain_of(&setup.host()?) else {
            bail!(
                "tenants' services need names: give --domain with a domain whose names all lead to this machine"
            );
        };
        draft.suggest("public.domain", domain);
    }
    Ok(())
}

/// The domain that follows from this machine's name. An address has none, unless it is that of the loopback.
fn domain_of(host: &Host) -> Option<String> {
    match host {
        Host::Domain(name) => Some(format!("apps.{name}")),
        Host::Ipv4(address) => address.is_loopback().then(|| LOCAL_DOMAIN.to_owned()),
        Host::Ipv6(address) => address.is_loopback().then(|| LOCAL_DOMAIN.to_owned()),
    }
}

/// The market's enabled tokens by their symbols. Two can have the same symbol; these are named by their addresses.
fn enabled_tokens(market: &Tokens) -> Vec<String> {
    let enabled = market.0.iter().filter(|token| token.enabled);
    enabled
        .map(
            |token| {
                if market.find(&token.symbol).is_ok() {
                    token.symbol.clone()
                } else {
                    token.asset.to_string()
                }
            },
        )
        .collect()
}

/// Fills in `runtime.storage_path` from Docker. Docker's data need not be at the usual place. Without Docker's answer
/// the offer would be wrong, so the setup ends.
async fn suggest_storage_path(config: &Config, draft: &mut Draft) -> Result<()> {
    let disks = engine::docker_for_inspection(config)?.disks().await;
    let disks =
        disks.context("cannot ask Docker; start it, or name its socket with --set runtime.docker=FILE")?;
    let Some(of_images) = disks.first() else { return Ok(()) };
    // Only root may look into Docker's own folders.
    let visible = of_images.path.ancestors().find(|folder| folder.exists());
    if let Some(folder) = visible.filter(|folder| !folder.starts_with(&config.runtime.storage_path)) {
        draft.suggest("runtime.storage_path", folder.display().to_string());
    }
    Ok(())
}

/// Writes down what the machine has beyond the reserve, so that the owner sees it and the record does not change with
/// each measurement.
async fn suggest_offer(setup: &Setup, config: &Config, draft: &mut Draft) -> Result<()> {
    let offer = machine::inspect(config).await?.offer;
    let resources = offer.resources();
    if resources.cpu == 0 || resources.memory == 0 || resources.storage == 0 {
        bail!(
            "beyond its reserve this machine has only {resources}; keep less, as with --set reserve.storage=2Gi"
        );
    }
    draft.suggest("offer.cpu", (f64::from(resources.cpu) / 1e3).to_string());
    draft.suggest("offer.memory", format!("{}Mi", resources.memory));
    draft.suggest("offer.storage", storage_to_offer(offer.storage));
    if let Some(tier) = offer.compute {
        draft.suggest("public.compute", tier.to_string());
    }
    for gpu in offer.gpus.iter().filter(|gpu| !config.prices.has_gpu(gpu)) {
        setup.warn(&format!("the GPU {} gets no lease until [prices.gpu] has its price", gpu.model.as_str()));
    }
    if let Some(withheld) = offer.describe_withheld() {
        setup.warn(&format!("GPUs are {withheld}"));
    }
    Ok(())
}

fn storage_to_offer(free_mib: u64) -> String {
    let mib = (free_mib * STORAGE_PERCENT).div_ceil(100);
    if mib < MIB_PER_GIB { format!("{mib}Mi") } else { format!("{}Gi", mib / MIB_PER_GIB) }
}
