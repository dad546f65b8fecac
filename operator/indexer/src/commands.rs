//! `init`, `check`, `run` and `status`.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use alloy::primitives::{Address, B256};
use alloy::signers::local::PrivateKeySigner;
use anyhow::{Context as _, Result};
use iono_daemon::Daemon;
use iono_daemon::check::{Connected, Findings};
use iono_daemon::settings::Settings as _;
use iono_database::{SharedStore, StoreError};
use iono_storage_api::{Dialer, HolderHealth, Market, SliceCount, server};
use iono_vault::{Endpoint, SigningKey};
use serde::Serialize;
use tokio::sync::Semaphore;

use crate::config::Config;
use crate::copies::count_slices;
use crate::node::{Node, descriptors};
use crate::repair::MAX_COPIES;
use crate::vault::{Parts, load_members};
use crate::{FAIL_POINTS, api, commits, database, sharing};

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
    if let Some(sharing) = &config.sharing {
        let checked = sharing.check().map_err(anyhow::Error::msg);
        findings.record("sharing", checked, |()| format!("links at {}", sharing.links_url));
    }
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
        database: database::open(&config).await?,
        sender: daemon.sender.clone(),
        gas_key: daemon.key.clone(),
        copies: Semaphore::new(MAX_COPIES),
        settings: config.indexer.clone(),
        dialer: dialer.clone(),
        key,
    };
    let node = Arc::new(Node::start(parts, daemon.shutdown.clone()).await?);
    let routes =
        sharing::start(&node, config.sharing.as_ref(), &daemon.shutdown).await?.merge(api::routes(node));
    server::serve(config.indexer.listen, &dialer, routes, &daemon.shutdown).await?;
    tracing::info!(manager = %daemon.key.address(), "indexer running");
    // It reads state before each audit, and follows no logs.
    daemon.follower_check.ok();
    tokio::select! {
        busy = lost_claim(daemon.store.clone()) => Err(busy.into()),
        drained = daemon.drain() => drained,
    }
}

/// Returns when another indexer has claimed the database, as it can after a failover.
async fn lost_claim(store: SharedStore) -> StoreError {
    loop {
        tokio::time::sleep(Duration::from_secs(2)).await;
        if let Err(StoreError::Busy(why)) = store.change(&[]).await
            && why.contains("claimed")
        {
            return StoreError::Busy(why);
        }
    }
}

pub(crate) async fn status(config: &Config) -> Result<Status> {
    let (database, mut vaults) = (database::open(config).await?, Vec::new());
    for vault in descriptors(&database).await?.into_iter().map(|signed| signed.descriptor.vault) {
        let members = load_members(&database, vault).await?;
        vaults.push(VaultStatus {
            vault,
            commits: commits::head(&database, vault).await?.number,
            slices: count_slices(&database, vault).await?,
            holders: members.iter().map(|(id, member)| (*id, member.health())).collect(),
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
