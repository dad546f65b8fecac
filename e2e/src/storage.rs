//! Storage on a network: providers with holders, and an indexer, set up with their own commands.

mod listing;

use std::path::{Path, PathBuf};
use std::time::Duration;

use alloy::primitives::Address;
use anyhow::{Context as _, Result, ensure};
use futures::future::try_join_all;
use iono_testkit::{Daemon, Program, binary, free_port};
use serde_json::Value;

pub(crate) use self::listing::Listing;
use crate::cli::text;
use crate::{Iono, Network, ProviderPlan, ServiceDaemon, TestProvider};

/// Dollars for a terabyte and month; so high that megabytes cost cents.
pub const PRICE: &str = iono_testkit::deviations::STORAGE_PRICE;
/// The options of a vault that frees a slice with its last object, for tests of what holders then do.
pub const FREES_AT_ONCE: &[&str] = &["--undo-days", "7"];
const WAIT: Duration = Duration::from_secs(120);

/// An owner with all that its vault needs.
pub struct StorageNetwork {
    /// In the order of their providers' ids.
    pub holders: Vec<ServiceDaemon>,
    /// The daemons of those providers, if the network was started [`with_providers`](Self::with_providers).
    pub providers: Vec<TestProvider>,
    /// It works for the owner.
    pub indexer: ServiceDaemon,
    /// Has test dollars, and no vault yet.
    pub owner: Iono,
    /// They name the holders in a network without such daemons.
    pub(crate) listings: Vec<Listing>,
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
    /// Rounds take a second, and a holder is replaced after `silence` seconds. The providers only name their holders, and
    /// run no leases.
    ///
    /// # Errors
    /// When a daemon does not start.
    pub async fn start(network: Network, holders: u32, silence: u64) -> Result<Self> {
        let mut storage = Box::pin(Self::without_holders(network, silence)).await?;
        for id in 1..=holders {
            let holder = storage.init_holder(id).await?;
            let listing = Listing::start(&storage.network, &holder.endpoint).await?;
            ensure!(listing.provider.0 == id, "the network has other providers");
            storage.listings.push(listing);
            storage.holders.push(holder);
        }
        storage.start_holders().await?;
        Ok(storage)
    }

    /// As [`StorageNetwork::start`], with a real provider's daemon for each holder.
    ///
    /// # Errors
    /// When a daemon does not start.
    pub async fn with_providers(network: Network, holders: u32, silence: u64) -> Result<Self> {
        let mut storage = Box::pin(Self::without_holders(network, silence)).await?;
        for id in 1..=holders {
            let holder = storage.init_holder(id).await?;
            let extra = format!("[services]\nstorage = '{}'", holder.endpoint);
            let plan = ProviderPlan { extra, ..ProviderPlan::new(&format!("provider-{id}")) };
            let provider = Box::pin(storage.network.running_provider(plan)).await?;
            ensure!(provider.id == id, "the network has other providers");
            storage.providers.push(provider);
            storage.holders.push(holder);
        }
        storage.start_holders().await?;
        Ok(storage)
    }

    /// Starts the indexer alone, for a test that sets up the holders and their providers itself.
    ///
    /// # Errors
    /// When it does not start.
    pub async fn without_holders(network: Network, silence: u64) -> Result<Self> {
        let owner = network.tenant("owner").await?;
        let address: Address = text(&owner.json(&["wallet", "show"]).await?, "/address")?.parse()?;
        let changes = [("silence_seconds", silence.to_string()), ("owners", format!("['{address}']"))];
        let mut indexer = init(&network, Program::Indexer, "indexer", &changes).await?;
        indexer.start(None).await?;
        Ok(Self { holders: Vec::new(), providers: Vec::new(), listings: Vec::new(), indexer, owner, network })
    }

    /// Sets up the holder of a provider, without starting it.
    ///
    /// # Errors
    /// When a setting is wrong.
    pub async fn init_holder(&self, provider: u32) -> Result<ServiceDaemon> {
        let changes = [("provider", provider.to_string())];
        init(&self.network, Program::Holder, &format!("holder-{provider}"), &changes).await
    }

    async fn start_holders(&mut self) -> Result<()> {
        try_join_all(self.holders.iter_mut().map(|holder| holder.start(None))).await?;
        Ok(())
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
        self.create_vault_with(&[]).await
    }

    /// [`StorageNetwork::create_vault`] with further options of `init`.
    ///
    /// # Errors
    /// When that fails.
    pub async fn create_vault_with(&self, options: &[&str]) -> Result<Value> {
        let init = ["init", "--indexer", &self.indexer.endpoint, "--deposit", "50", "--max-price", PRICE];
        self.storage(&[&init, options].concat()).await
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
