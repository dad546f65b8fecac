//! `init`, `check`, `run` and `status`.

use std::fmt;
use std::sync::Arc;

use alloy::primitives::{Address, B256};
use alloy::signers::local::PrivateKeySigner;
use anyhow::{Context as _, Result, anyhow, ensure};
use iono_daemon::Daemon;
use iono_daemon::check::{Connected, Findings};
use iono_daemon::settings::Settings as _;
use iono_metered::ProviderLine;
use iono_primitives::money::format_decimal;
use iono_storage_api::{Dialer, Market, STORAGE, server};
use iono_vault::{Endpoint, Prices, SigningKey};
use serde::Serialize;
use tokio::sync::Mutex;

use crate::config::Config;
use crate::files::PieceFiles;
use crate::node::Node;
use crate::parts::Parts;
use crate::vault::{Vault, open_database};
use crate::{FAIL_POINTS, api, expiry, round};

/// The decimals of an account's amounts.
const ACCOUNT_DECIMALS: u8 = 18;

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
    let named = check_provider(config, &key).await;
    findings.record("provider", named, |own| format!("it names {}", own.address()));
}

/// Checks that the provider names this holder, and returns the holder's endpoint.
async fn check_provider(config: &Config, key: &PrivateKeySigner) -> Result<Endpoint> {
    let own = endpoint(config, key)?;
    let dialer = Dialer::new(&SigningKey::of_daemon(key), true)?;
    let market = Market::for_daemon(config.chain(), &dialer)?;
    let line = ProviderLine { service: STORAGE, endpoint: &own };
    let named = market.find_service(config.storage.provider, STORAGE).await;
    let named = named.map_err(|error| anyhow!("{error}. {line}"))?;
    ensure!(named == own, "the provider names another holder. {line}");
    Ok(own)
}

pub(crate) async fn run(config: Config) -> Result<()> {
    let daemon = Daemon::start(&config, FAIL_POINTS).await?;
    let key = SigningKey::of_daemon(&daemon.key);
    let dialer = Dialer::new(&key, config.storage.private_addresses)?;
    let node = Arc::new(Node::new(Parts {
        prices: config.storage.prices()?,
        market: Market::for_daemon(config.chain(), &dialer)?,
        files: open_files(&config)?,
        database: open_database(config.data_dir()).await?,
        sender: daemon.sender.clone(),
        chain_turn: Mutex::default(),
        settings: config.storage,
        key,
        dialer,
    }));
    let parts = &node.parts;
    expiry::remove_interrupted(parts).await?;
    let routes = api::routes(Arc::clone(&node));
    server::serve(parts.settings.listen, &parts.dialer, routes, &daemon.shutdown).await?;
    tracing::info!(provider = parts.settings.provider, prices = %parts.prices, "storage-node running");
    // It reads state in each round, and follows no logs.
    daemon.follower_check.ok();
    daemon.shutdown.spawn_cancellable("rent", round::run(node, daemon.health.check("rent")));
    daemon.drain().await
}

pub(crate) async fn status(config: &Config) -> Result<Status> {
    let free_bytes = open_files(config)?.available()?;
    let database = open_database(config.data_dir()).await?;
    let mut vaults = Vec::new();
    for id in Vault::all_ids(&database).await? {
        let vault = Vault::load(&database, id).await?;
        vaults.push(VaultStatus {
            vault: id,
            bytes: vault.billed_bytes,
            sent_bytes: vault.sent_bytes,
            owed: format_decimal(vault.account.owed, ACCOUNT_DECIMALS),
            paid: format_decimal(vault.account.paid, ACCOUNT_DECIMALS),
            is_unpaid: vault.account.is_unpaid(),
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
        writeln!(f, "Send ether for gas to this holder's account: {}", self.account)?;
        write!(f, "{}", ProviderLine { service: STORAGE, endpoint: &self.endpoint })
    }
}

impl fmt::Display for Status {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} vaults, {} MiB free", self.vaults.len(), self.free_bytes >> 20)?;
        for VaultStatus { vault, bytes, sent_bytes, owed, paid, is_unpaid } in &self.vaults {
            write!(f, "\n{vault:#}  {} MiB  sent {} MiB", bytes >> 20, sent_bytes >> 20)?;
            write!(f, "  earned {owed}  paid {paid}")?;
            if *is_unpaid {
                write!(f, "  UNPAID")?;
            }
        }
        Ok(())
    }
}
