//! `init`, `check`, `run` and `status`.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use alloy::primitives::{Address, B256};
use alloy::signers::local::PrivateKeySigner;
use anyhow::{Context as _, Result, ensure};
use iono_daemon::Daemon;
use iono_daemon::check::{Connected, Findings};
use iono_daemon::settings::Settings as _;
use iono_primitives::money::format_decimal;
use iono_storage_api::{Dialer, Market, STORAGE, server};
use iono_telemetry::Check;
use iono_vault::{Endpoint, Prices, SigningKey};
use serde::Serialize;
use tokio::sync::Semaphore;

use crate::config::Config;
use crate::download::MAX_READS;
use crate::files::PieceFiles;
use crate::node::{Node, Vault, open_database};
use crate::upload::MAX_UPLOADS;
use crate::{FAIL_POINTS, api};

#[derive(Serialize)]
pub(crate) struct Initialised {
    account: Address,
    endpoint: Endpoint,
}

#[derive(Serialize)]
pub(crate) struct Status {
    free_bytes: u64,
    vaults: Vec<VaultStatus>,
}

/// Amounts are whole tokens of the vault's fund.
#[derive(Serialize)]
struct VaultStatus {
    vault: B256,
    bytes: u64,
    sent_bytes: u64,
    owed: String,
    paid: String,
    is_unpaid: bool,
}

pub(crate) async fn init(config: &Config) -> Result<Initialised> {
    let key = config.keys().open_or_create().await?;
    Ok(Initialised { account: key.address(), endpoint: endpoint(config, &key)? })
}

pub(crate) async fn check(config: &Config, findings: &mut Findings) {
    findings.record("prices", config.storage.prices(), Prices::to_string);
    let status = status(config).await;
    findings.record("disk", status, |status| format!("{} MiB free", status.free_bytes >> 20));
    let Some(Connected { key: Some(key), rpc, .. }) = findings.connect(config).await else { return };
    findings.check_gas_money(&rpc, key.address(), config.chain().sender.low_balance_gwei).await;
    let named = async {
        let (own, dialer) = (endpoint(config, &key)?, Dialer::new(&SigningKey::of_daemon(&key), true)?);
        let named =
            Market::for_daemon(config.chain(), &dialer)?.find_service(config.storage.provider, STORAGE).await;
        let advice = format!("the provider needs `services.storage = \"{own}\"`");
        ensure!(named.context(advice.clone())? == own, advice);
        Ok(own)
    };
    findings.record("provider", named.await, |own| format!("it names {}", own.address()));
}

pub(crate) async fn run(config: Config) -> Result<()> {
    let daemon = Daemon::start(&config, FAIL_POINTS).await?;
    let key = SigningKey::of_daemon(&daemon.key);
    let dialer = Dialer::new(&key, config.storage.private_addresses)?;
    let node = Arc::new(Node {
        prices: config.storage.prices()?,
        market: Market::for_daemon(config.chain(), &dialer)?,
        files: open_files(&config)?,
        database: open_database(config.data_dir()).await?,
        sender: daemon.sender.clone(),
        uploads: Semaphore::new(MAX_UPLOADS),
        uploads_of_vault: Default::default(),
        reads: Semaphore::new(MAX_READS),
        unreceipted: Default::default(),
        accounts: Default::default(),
        chain_turn: Default::default(),
        settings: config.storage,
        key,
        dialer,
    });
    node.remove_interrupted().await?;
    server::serve(node.settings.listen, &node.dialer, api::routes(Arc::clone(&node)), &daemon.shutdown)
        .await?;
    tracing::info!(provider = node.settings.provider, prices = %node.prices, "storage-node running");
    // It reads state in each round, and follows no logs.
    daemon.follower_check.ok();
    let (rounds, token) = (rounds(node, daemon.health.check("rent")), daemon.shutdown.token());
    daemon.shutdown.spawn("rent", async move { token.run_until_cancelled(rounds).await.unwrap_or_default() });
    daemon.drain().await
}

async fn rounds(node: Arc<Node>, check: Check) {
    loop {
        let round = async {
            metrics::gauge!("iono_storage_free_bytes").set(node.offer()?.free as f64);
            let (vaults, mut outcome) = (Vault::all(&node.database).await?, anyhow::Ok(()));
            metrics::gauge!("iono_storage_vaults").set(vaults.len() as f64);
            node.unreceipted.clear();
            node.remove_old_receipts().await?;
            let mut by_token = BTreeMap::new();
            for vault in vaults {
                let view = node.settle(vault).await.with_context(|| format!("cannot settle vault {vault}"));
                outcome = outcome.and(view.map(|view| _ = by_token.insert(view.token.id, view)));
            }
            for view in by_token.values() {
                outcome = outcome.and(node.collect_prizes(view).await.context("cannot collect prizes"));
            }
            outcome
        };
        match round.await {
            Ok(()) => check.ok(),
            Err(error) => {
                tracing::warn!("{error:#}");
                check.fail(error.to_string());
            }
        }
        tokio::time::sleep(Duration::from_secs(node.settings.round_seconds.get())).await;
    }
}

pub(crate) async fn status(config: &Config) -> Result<Status> {
    let free_bytes = open_files(config)?.available()?;
    let (database, mut vaults) = (open_database(config.data_dir()).await?, Vec::new());
    for id in Vault::all(&database).await? {
        let Vault { account, bytes, sent, .. } = Vault::load(&database, id).await?;
        let [owed, paid] = [account.owed, account.paid].map(|amount| format_decimal(amount, 18));
        vaults.push(VaultStatus {
            vault: id,
            bytes,
            sent_bytes: sent,
            owed,
            paid,
            is_unpaid: account.is_unpaid(),
        });
    }
    Ok(Status { free_bytes, vaults })
}

fn open_files(config: &Config) -> Result<PieceFiles> {
    PieceFiles::open(config.data_dir()).with_context(|| format!("cannot use {}", config.data_dir().display()))
}

fn endpoint(config: &Config, key: &PrivateKeySigner) -> Result<Endpoint> {
    let text = format!("{:x}@{}", SigningKey::of_daemon(key).public().0, config.storage.endpoint);
    text.parse().ok().context("storage.endpoint is written HOST:PORT")
}

impl fmt::Display for Initialised {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "Send ether for gas to {}, and add to the provider's configuration:", self.account)?;
        write!(f, "[services]\nstorage = \"{}\"", self.endpoint)
    }
}

impl fmt::Display for Status {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} vaults, {} MiB free", self.vaults.len(), self.free_bytes >> 20)?;
        self.vaults.iter().try_for_each(|VaultStatus { vault, bytes, sent_bytes, owed, paid, is_unpaid }| {
            write!(
                f,
                "\n{vault:#}  {} MiB  sent {} MiB  earned {owed}  paid {paid}{}",
                bytes >> 20,
                sent_bytes >> 20,
                if *is_unpaid { "  UNPAID" } else { "" }
            )
        })
    }
}
