//! `init`, `check`, `run`, `status` and `end`.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use alloy::primitives::{Address, B256};
use alloy::signers::local::PrivateKeySigner;
use anyhow::{Context as _, Result, ensure};
use iono_client::size::format_bytes;
use iono_daemon::Daemon;
use iono_daemon::check::{Connected, Findings};
use iono_daemon::settings::Settings as _;
use iono_metered::{Dialer, Market, server};
use iono_telemetry::Check;
use iono_vault::{Endpoint, SigningKey};
use iono_vpn::wire::State;
use iono_vpn::{Mode, SERVICE};
use nix::sys::resource::{Resource, getrlimit, setrlimit};
use serde::Serialize;

use crate::config::Config;
use crate::exit::Exit;
use crate::keys::Keys;
use crate::pass::Pass;
use crate::proxy::Proxy;
use crate::store::Store;
use crate::{api, tunnels};

/// To the API. Each running `iono vpn socks` keeps one.
const MAX_CONNECTIONS: usize = 30_000;
/// After a round of billing that has failed.
const RETRY: Duration = Duration::from_secs(30);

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
    findings
        .record("machine", tunnels::check_machine(&config.exit), |()| "it can forward traffic".to_owned());
    let Some(Connected { key: Some(key), rpc, .. }) = findings.connect(config).await else { return };
    findings.check_gas_money(&rpc, key.address(), config.chain().sender.low_balance_gwei).await;
    let named = async {
        let (own, dialer) = (endpoint(config, &key)?, Dialer::new(&SigningKey::of_daemon(&key), true)?);
        let named =
            Market::for_daemon(config.chain(), &dialer)?.find_service(config.exit.provider, SERVICE).await;
        let advice = format!("the provider needs `services.vpn = \"{own}\"`");
        ensure!(named.context(advice.clone())? == own, advice);
        Ok(own)
    };
    findings.record("provider", named.await, |own| format!("it names {}", own.address()));
}

pub(crate) async fn run(config: Config) -> Result<()> {
    config.exit.require_enabled()?;
    tunnels::check_machine(&config.exit)?;
    // Each pass has two sockets, and each connection too.
    let (_, most) = getrlimit(Resource::RLIMIT_NOFILE)?;
    setrlimit(Resource::RLIMIT_NOFILE, most, most)?;
    let store = Store::open(config.data_dir()).await?;
    let daemon = Daemon::start(&config, &[]).await?;
    let key = SigningKey::of_daemon(&daemon.key);
    let (dialer, rows) = (Dialer::new(&key, false)?, store.rows(false).await?.into_iter());
    let passes =
        rows.map(|row| (row.id, Arc::new(Pass::new(row.id, row.slot, row.record, row.used, &config.exit))));
    let exit = Arc::new(Exit {
        passes: passes.collect::<std::collections::HashMap<_, _>>().into(),
        settings: config.exit.clone(),
        key: daemon.key.clone(),
        keys: Keys::derive(&key)?,
        market: Market::for_daemon(config.chain(), &dialer)?,
        sender: daemon.sender.clone(),
        store,
        policy: Default::default(),
        is_serving: Default::default(),
        wanted: Default::default(),
        applied: Default::default(),
        has_ended_pass: Default::default(),
        settling: Default::default(),
    });
    let (proxy, shutdown) = (Proxy::new(&exit), &daemon.shutdown);
    server::serve_up_to(
        MAX_CONNECTIONS,
        exit.settings.listen,
        &dialer,
        api::routes(Arc::clone(&exit), Arc::clone(&proxy)),
        shutdown,
    )
    .await?;
    // It reads state in each round, and follows no logs.
    daemon.follower_check.ok();
    let (folder, check) = (config.data_dir().to_owned(), |name| daemon.health.check(name));
    shutdown.spawn("tunnels", tunnels::run(Arc::clone(&exit), folder, check("tunnels"), shutdown.token()));
    let (billing, saving) =
        (bill(Arc::clone(&exit), check("billing")), save(Arc::clone(&exit), proxy, check("passes")));
    let token = shutdown.token();
    shutdown.spawn("passes", async move {
        _ = token.run_until_cancelled(async { tokio::join!(billing, saving) }).await
    });
    tracing::info!(provider = exit.settings.provider, "vpn-node running");
    let ended = daemon.drain().await;
    exit.save().await.and(ended)
}

async fn bill(exit: Arc<Exit>, check: Check) {
    loop {
        let mut pause = Duration::from_secs(exit.settings.round_seconds.get());
        let billed = exit.bill().await.context("cannot bill");
        match billed.and(exit.pay_out().await.context("cannot pay out")) {
            Ok(()) => check.ok(),
            Err(error) => {
                tracing::warn!("{error:#}");
                check.fail(error.to_string());
                pause = pause.min(RETRY);
            }
        }
        let _ = tokio::time::timeout(pause, exit.has_ended_pass.notified()).await;
    }
}

async fn save(exit: Arc<Exit>, proxy: Arc<Proxy>, check: Check) {
    loop {
        match proxy.open_ports().and(exit.save().await) {
            Ok(()) => check.ok(),
            Err(error) => check.fail(format!("{error:#}")),
        }
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
}

pub(crate) async fn status(config: &Config) -> Result<Status> {
    let rows = Store::open(config.data_dir()).await?.rows(false).await?;
    let passes = rows.into_iter().filter(|row| !row.record.is_closed).map(|row| {
        let usage = row.record.usage(row.used);
        let (mode, devices) = (row.record.terms.mode, usage.devices.len());
        PassStatus {
            pass: row.id,
            mode,
            state: usage.state,
            used_bytes: usage.used,
            limit_bytes: usage.limit,
            devices,
        }
    });
    Ok(Status { passes: passes.collect() })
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
        writeln!(f, "Send ether for gas to {}, and add to the provider's configuration:", self.account)?;
        write!(f, "[services]\nvpn = \"{}\"", self.endpoint)
    }
}

impl fmt::Display for Status {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} passes", self.passes.len())?;
        self.passes.iter().try_for_each(
            |PassStatus { pass, mode, state, used_bytes, limit_bytes, devices }| {
                let (used, limit) = (format_bytes(*used_bytes), format_bytes(*limit_bytes));
                write!(f, "\n{pass}  {mode:?}  {state:?}  {used} of {limit}  {devices} devices")
            },
        )
    }
}

impl fmt::Display for Ending {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the daemon ends pass {} within a second, or when it starts", self.pass)
    }
}
