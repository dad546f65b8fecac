//! `init`, `check`, `status`, `end` and `accept-loss`, with what they print.

use std::fmt;

use alloy::primitives::{Address, B256};
use alloy::signers::local::PrivateKeySigner;
use anyhow::{Context as _, Result, ensure};
use iono_daemon::check::{Connected, Findings};
use iono_daemon::data_folder::{AcceptedLoss, Presence};
use iono_daemon::settings::Settings as _;
use iono_metered::{Listing, ProviderLine};
use iono_primitives::size::format_bytes;
use iono_records::{Endpoint, SigningKey};
use iono_time::Timestamp;
use iono_vpn_protocol::wire::State;
use iono_vpn_protocol::{Mode, SERVICE};
use serde::Serialize;

use crate::config::Config;
use crate::store::{Row, Store};
use crate::tunnels;

#[derive(Serialize)]
pub(crate) struct Initialised {
    account: Address,
    endpoint: Endpoint,
}

#[derive(Serialize)]
pub(crate) struct Status {
    passes: Vec<PassStatus>,
}

#[derive(Serialize)]
struct PassStatus {
    pass: B256,
    mode: Mode,
    state: State,
    used_bytes: u64,
    limit_bytes: u64,
    devices: usize,
}

#[derive(Serialize)]
pub(crate) struct Ending {
    pass: B256,
}

pub(crate) async fn init(config: &Config) -> Result<Initialised> {
    let key = config.keys().open_or_create().await?;
    Ok(Initialised { account: key.address(), endpoint: endpoint(config, &key)? })
}

pub(crate) async fn check(config: &Config, findings: &mut Findings) {
    findings.record("exit", config.exit.require_enabled(), |()| "it is enabled".to_owned());
    let machine = tunnels::check_machine(&config.exit);
    findings.record("machine", machine, |()| "it can forward traffic".to_owned());
    if findings.check_folder(&config.folder(), config).await.is_none() {
        return;
    }
    let Some(Connected { key: Some(key), rpc, .. }) = findings.connect(config).await else { return };
    findings.check_gas_money(&rpc, key.address(), config.chain().sender.low_balance_gwei).await;
    let named = async { listing(config, &key)?.verify().await }.await;
    findings.record("provider", named, |own| format!("it names {}", own.address()));
}

/// The entry for this exit among its provider's services. Users find an exit through its provider, so the provider has
/// to name this exit's endpoint.
pub(crate) fn listing(config: &Config, key: &PrivateKeySigner) -> Result<Listing> {
    Listing::new(config.chain(), config.exit.provider.0, SERVICE, endpoint(config, key)?)
}

pub(crate) async fn accept_loss(config: &Config) -> Result<AcceptedLoss> {
    config.folder().accept_loss(config).await
}

pub(crate) async fn status(config: &Config) -> Result<Status> {
    if config.folder().refuse_if_missing(config).await? == Presence::BeforeFirstStart {
        return Ok(Status { passes: Vec::new() });
    }
    let store = Store::open(config.data_dir()).await?;
    let rows = store.watched_passes().await?;
    let open = rows.iter().filter(|row| !row.record.is_closed);
    Ok(Status { passes: open.map(pass_status).collect() })
}

fn pass_status(row: &Row) -> PassStatus {
    let usage = row.record.usage(row.used_bytes, Timestamp::now());
    PassStatus {
        pass: row.id,
        mode: row.record.terms.mode,
        state: usage.state,
        used_bytes: usage.used,
        limit_bytes: usage.limit,
        devices: usage.devices.len(),
    }
}

pub(crate) async fn end(config: &Config, pass: B256) -> Result<Ending> {
    let is_known = status(config).await?.passes.iter().any(|known| known.pass == pass);
    ensure!(is_known, "there is no such pass; `vpn-node status` lists them");
    Store::open(config.data_dir()).await?.ask_to_end(pass).await?;
    Ok(Ending { pass })
}

fn endpoint(config: &Config, key: &PrivateKeySigner) -> Result<Endpoint> {
    let text = format!("{:x}@{}", SigningKey::of_daemon(key).public().0, config.exit.endpoint);
    text.parse().ok().context("exit.endpoint is written HOST:PORT")
}

impl fmt::Display for Initialised {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "Send ether for gas to this exit's account: {}", self.account)?;
        write!(f, "{}", ProviderLine { service: SERVICE, endpoint: &self.endpoint })
    }
}

impl fmt::Display for Status {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} passes", self.passes.len())?;
        for PassStatus { pass, mode, state, used_bytes, limit_bytes, devices } in &self.passes {
            let used = format_bytes(*used_bytes);
            let limit = format_bytes(*limit_bytes);
            write!(f, "\n{pass}  {mode:?}  {state:?}  {used} of {limit}  {devices} devices")?;
        }
        Ok(())
    }
}

impl fmt::Display for Ending {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the daemon ends pass {} within a second, or when it starts", self.pass)
    }
}
