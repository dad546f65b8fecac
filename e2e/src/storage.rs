//! Storage on a network: providers with holders, and an indexer, set up with their own commands.

use std::path::{Path, PathBuf};
use std::time::Duration;

use alloy::primitives::Address;
use anyhow::{Context as _, Result, ensure};
use iono_testkit::{Daemon, Program, binary, free_port};
use serde_json::Value;

use crate::cli::text;
use crate::{Iono, Network, ProviderPlan, ServiceDaemon, TestProvider};

/// Dollars for a terabyte and month; so high that megabytes cost cents.
pub const PRICE: &str = iono_testkit::deviations::STORAGE_PRICE;
const WAIT: Duration = Duration::from_secs(120);

/// An owner with all that its vault needs.
pub struct StorageNetwork {
    /// In the order of their providers' ids.
    pub holders: Vec<ServiceDaemon>,
    /// Those of the holders.
    pub providers: Vec<TestProvider>,
    /// It works for the owner.
    pub indexer: ServiceDaemon,
    /// Has test dollars, and no vault yet.
    pub owner: Iono,
    /// Last, since it deletes the others' files.
    pub network: Network,
}

impl ServiceDaemon {
    /// The files of its pieces.
    ///
    /// # Errors
    /// When they cannot be listed.
    pub fn pieces(&self) -> Result<Vec<PathBuf>> {
        files_in(&self.data().join("pieces"))
    }
}

impl StorageNetwork {
    /// Rounds take a second, and a holder is replaced after `silence` seconds.
    ///
    /// # Errors
    /// When a daemon does not start.
    pub async fn start(mut network: Network, holders: u32, silence: u64) -> Result<Self> {
        let owner = network.tenant("owner").await?;
        let address: Address = text(&owner.json(&["wallet", "show"]).await?, "/address")?.parse()?;
        let changes = [("silence_seconds", silence.to_string()), ("owners", format!("['{address}']"))];
        let mut indexer = init(&network, Program::Indexer, "indexer", &changes).await?;
        indexer.start(None).await?;
        let (mut all, mut providers) = (Vec::new(), Vec::new());
        for id in 1..=holders {
            let changes = [("provider", id.to_string())];
            let mut holder = init(&network, Program::Holder, &format!("holder-{id}"), &changes).await?;
            let extra = format!("[services]\nstorage = '{}'", holder.endpoint);
            let provider = network
                .running_provider(ProviderPlan { extra, ..ProviderPlan::new(&format!("provider-{id}")) })
                .await?;
            ensure!(provider.id == id, "the network has other providers");
            holder.start(None).await?;
            all.push(holder);
            providers.push(provider);
        }
        Ok(Self { holders: all, providers, indexer, owner, network })
    }

    /// Starts a second indexer for the owner.
    ///
    /// # Errors
    /// When it does not start.
    pub async fn standby(&self) -> Result<ServiceDaemon> {
        let changes = [("accepts_anyone", "true".to_owned())];
        let mut standby = init(&self.network, Program::Indexer, "standby", &changes).await?;
        standby.start(None).await?;
        Ok(standby)
    }

    /// Runs a command of `iono storage`.
    ///
    /// # Errors
    /// When it fails.
    pub async fn storage(&self, args: &[&str]) -> Result<Value> {
        let outcome = self.owner.json(&[&["storage"], args].concat()).await;
        outcome.with_context(|| {
            format!(
                "the indexer's log:\n{}",
                self.indexer.daemon.as_ref().map(Daemon::logs).unwrap_or_default()
            )
        })
    }

    /// Creates the owner's vault with 50 dollars.
    ///
    /// # Errors
    /// When that fails.
    pub async fn create_vault(&self) -> Result<Value> {
        self.storage(&["init", "--indexer", &self.indexer.endpoint, "--deposit", "50", "--max-price", PRICE])
            .await
    }

    /// Waits until the indexer's status of the vault is as wanted.
    ///
    /// # Errors
    /// After two minutes.
    pub async fn until_indexed(&self, what: &str, is_it: impl Fn(&Value) -> bool) -> Result<Value> {
        let check =
            async || Some(self.indexer.json("status").await.ok()?["vaults"][0].clone()).filter(&is_it);
        let outcome = iono_testkit::eventually(what, WAIT, check).await;
        outcome.with_context(|| self.indexer.daemon.as_ref().map(Daemon::logs).unwrap_or_default())
    }
}

/// Sets up a holder or an indexer, with changes to its own table.
async fn init(
    network: &Network,
    program: Program,
    name: &str,
    changes: &[(&str, String)],
) -> Result<ServiceDaemon> {
    let table = if program == Program::Indexer { "indexer" } else { "storage" };
    let address = format!("'127.0.0.1:{}'", free_port()?);
    let own = [("listen", address.clone()), ("endpoint", address)];
    let lines: String =
        own.iter().chain(changes).map(|(key, value)| format!("{table}.{key} = {value}\n")).collect();
    ServiceDaemon::init(network, program, binary(program.name())?, name, &lines).await
}

/// All files below a folder.
///
/// # Errors
/// When it cannot be listed.
pub fn files_in(folder: &Path) -> Result<Vec<PathBuf>> {
    let mut files = Vec::new();
    for entry in std::fs::read_dir(folder)? {
        let path = entry?.path();
        if path.is_dir() { files.extend(files_in(&path)?) } else { files.push(path) }
    }
    Ok(files)
}
