//! `init`, `check`, `run` and `status`.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use alloy::primitives::{Address, B256};
use alloy::signers::local::PrivateKeySigner;
use anyhow::{Context as _, Result};
use iono_operator_node::Daemon;
use iono_operator_node::check::{Connected, Findings};
use iono_operator_node::settings::Settings as _;
use iono_storage_api::{Dialer, HolderHealth, Market, SliceCount, database, server};
use iono_vault::{Endpoint, SigningKey};
use serde::Serialize;
use tokio::sync::Semaphore;

use crate::config::Config;
use crate::node::{Node, descriptors, open_database};
use crate::repair::MAX_COPIES;
use crate::vault::{Parts, count_slices, counted, load_members};
use crate::{FAIL_POINTS, api};

#[derive(Serialize)]
pub(crate) struct Initialised {
    account: Address,
    endpoint: Endpoint,
}

#[derive(Serialize)]
pub(crate) struct Status {
    vaults: Vec<VaultStatus>,
}

#[derive(Serialize)]
struct VaultStatus {
    vault: B256,
    commits: u64,
    #[serde(flatten)]
    slices: SliceCount,
    holders: BTreeMap<u32, HolderHealth>,
}

pub(crate) async fn init(config: &Config) -> Result<Initialised> {
    let key = config.keys().open_or_create().await?;
    Ok(Initialised { account: key.address(), endpoint: endpoint(config, &key)? })
}

pub(crate) async fn check(config: &Config, findings: &mut Findings) {
    findings.record("index", status(config).await, |status| format!("{} vaults", status.vaults.len()));
    let Some(Connected { key: Some(key), rpc, book }) = findings.connect(config).await else { return };
    findings.record("endpoint", endpoint(config, &key), Endpoint::to_string);
    findings.check_contract(&rpc, "usage book", book.usage_book.unwrap_or_default()).await;
    findings.check_gas_money(&rpc, key.address(), config.chain().sender.low_balance_gwei).await;
}

pub(crate) async fn run(config: Config) -> Result<()> {
    let daemon = Daemon::start(&config, FAIL_POINTS).await?;
    let key = SigningKey::of_daemon(&daemon.key);
    let dialer = Dialer::new(&key, config.indexer.private_addresses)?;
    let parts = Parts {
        market: Market::for_daemon(config.chain(), &dialer)?,
        database: open_database(config.data_dir()).await?,
        sender: daemon.sender.clone(),
        gas_key: daemon.key.clone(),
        copies: Semaphore::new(MAX_COPIES),
        settings: config.indexer.clone(),
        dialer: dialer.clone(),
        key,
    };
    let node = Arc::new(Node::start(parts, daemon.shutdown.clone()).await?);
    server::serve(config.indexer.listen, &dialer, api::routes(node), &daemon.shutdown).await?;
    tracing::info!(manager = %daemon.key.address(), "indexer running");
    // It reads state before each audit, and follows no logs.
    daemon.follower_check.ok();
    daemon.drain().await
}

pub(crate) async fn status(config: &Config) -> Result<Status> {
    let (database, mut vaults) = (open_database(config.data_dir()).await?, Vec::new());
    for vault in descriptors(&database).await?.into_iter().map(|signed| signed.descriptor.vault) {
        let members = load_members(&database, vault).await?;
        vaults.push(VaultStatus {
            vault,
            commits: database::head(&database, vault).await?.number,
            slices: count_slices(&database, vault, &counted(&members, &config.indexer)).await?,
            holders: members
                .iter()
                .map(|(id, member)| (*id, member.health(config.indexer.silence_seconds.get())))
                .collect(),
        });
    }
    Ok(Status { vaults })
}

fn endpoint(config: &Config, key: &PrivateKeySigner) -> Result<Endpoint> {
    let text = format!("{:x}@{}", SigningKey::of_daemon(key).public().0, config.indexer.endpoint);
    text.parse().ok().context("indexer.endpoint is written HOST:PORT")
}

impl fmt::Display for Initialised {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "Send ether for gas to {}. Owners name this indexer with\n--indexer {}",
            self.account, self.endpoint
        )
    }
}

impl fmt::Display for Status {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} vaults", self.vaults.len())?;
        self.vaults.iter().try_for_each(|VaultStatus { vault, commits, slices, holders }| {
            let healthy = holders.values().filter(|health| **health == HolderHealth::Healthy).count();
            let replicas =
                slices.min_replicas.map_or(String::new(), |fewest| format!(", {fewest} replicas or more"));
            write!(
                f,
                "\n{vault:#}  {commits} commits, {} MiB{replicas}; {healthy} of {} holders are healthy",
                slices.bytes >> 20,
                holders.len()
            )
        })
    }
}
