//! Storage on a network: providers with holders, and an indexer, set up with their own commands.

use std::path::{Path, PathBuf};
use std::time::Duration;

use alloy::primitives::Address;
use anyhow::{Context as _, Result, ensure};
use iono_testkit::{Daemon, binary, free_port};
use serde_json::Value;

use crate::cli::text;
use crate::network::{READY_TIMEOUT, path};
use crate::{Iono, Network, ProviderPlan, TestProvider};

/// Dollars for a terabyte and month; so high that megabytes cost cents.
pub const PRICE: &str = "40000";
const WAIT: Duration = Duration::from_secs(120);

/// A `storage-node` or an `indexer`.
pub struct StorageDaemon {
    program: &'static str,
    dir: PathBuf,
    metrics: String,
    /// `KEY@HOST:PORT`.
    pub endpoint: String,
    /// Its process, while it runs.
    pub daemon: Option<Daemon>,
}

/// An owner with all that its vault needs.
pub struct StorageNetwork {
    /// In the order of their providers' ids.
    pub holders: Vec<StorageDaemon>,
    /// Those of the holders.
    pub providers: Vec<TestProvider>,
    /// It works for the owner.
    pub indexer: StorageDaemon,
    /// Has test dollars, and no vault yet.
    pub owner: Iono,
    /// Last, since it deletes the others' files.
    pub network: Network,
}

impl StorageDaemon {
    /// Configures it with the file of `deploy/`, in which `changes` replace settings, and runs `init`.
    async fn init(
        network: &Network,
        program: &'static str,
        name: &str,
        changes: &[(&str, String)],
    ) -> Result<Self> {
        let (dir, metrics, address) =
            (network.dir().join(name), free_port()?, format!("'127.0.0.1:{}'", free_port()?));
        std::fs::create_dir_all(&dir)?;
        let file = |name: &str| anyhow::Ok(format!("'{}'", path(&dir.join(name))?));
        let table = if program == "indexer" { "indexer" } else { "storage" };
        let own =
            [("listen", address.clone()), ("endpoint", address), ("private_addresses", "true".to_owned())];
        let own = own.iter().chain(changes).map(|(key, value)| format!("{table}.{key} = {value}\n"));
        let overrides = format!(
            "data_dir = {}\nchain.rpc = ['{}']\nchain.address_book = '{}'\nchain.sender.lock_dir = {}\nkeys.hot_key = {}\n\
             keys.passphrase_file = {}\ntelemetry.listen = '127.0.0.1:{metrics}'\n{}",
            file("data")?,
            network.rpc,
            path(&network.book_path)?,
            file("locks")?,
            file("key.json")?,
            file("key.passphrase")?,
            own.collect::<String>(),
        );
        let example =
            std::fs::read_to_string(iono_testkit::repo_root()?.join(format!("deploy/{program}.toml")))?;
        let mut settings: toml::Table = toml::from_str(&example)?;
        merge(&mut settings, toml::from_str(&overrides)?);
        std::fs::write(dir.join("config.toml"), toml::to_string(&settings)?)?;

        let mut daemon = Self {
            program,
            dir,
            metrics: format!("http://127.0.0.1:{metrics}"),
            endpoint: String::new(),
            daemon: None,
        };
        let made = daemon.json("init").await?;
        network.anvil.fund(text(&made, "/account")?.parse()?, 10_u128.pow(19)).await?;
        daemon.endpoint = text(&made, "/endpoint")?;
        Ok(daemon)
    }

    /// Changes a setting, such as `table.key`, for its next start. The value is TOML.
    ///
    /// # Errors
    /// When it is not.
    pub fn set(&self, key: &str, value: &str) -> Result<()> {
        let mut settings: toml::Table =
            toml::from_str(&std::fs::read_to_string(self.dir.join("config.toml"))?)?;
        merge(&mut settings, toml::from_str(&format!("{key} = {value}"))?);
        Ok(std::fs::write(self.dir.join("config.toml"), toml::to_string(&settings)?)?)
    }

    /// Its `data_dir`.
    #[must_use]
    pub fn data(&self) -> PathBuf {
        self.dir.join("data")
    }

    /// Runs one of its commands with `--json`.
    ///
    /// # Errors
    /// When it fails.
    pub async fn json(&self, command: &str) -> Result<Value> {
        let mut run = tokio::process::Command::new(binary(self.program)?);
        let output =
            run.arg("--config").arg(self.dir.join("config.toml")).args([command, "--json"]).output().await?;
        let printed = [&output.stdout, &output.stderr].map(|bytes| String::from_utf8_lossy(bytes)).concat();
        ensure!(output.status.success(), "{} {command}: {printed}", self.program);
        Ok(serde_json::from_slice(&output.stdout)?)
    }

    /// Kills it if it runs, and starts it; with a fail-point it dies there.
    ///
    /// # Errors
    /// When it does not become ready.
    pub async fn start(&mut self, failpoint: Option<&str>) -> Result<()> {
        self.kill().await;
        let launch = Daemon::launch(binary(self.program)?).args([
            "--config",
            path(&self.dir.join("config.toml"))?,
            "run",
        ]);
        let launch = match failpoint {
            Some(name) => launch.failpoint(name),
            None => launch,
        };
        let daemon = self.daemon.insert(launch.start()?);
        daemon.ready(&format!("{}/healthz", self.metrics), READY_TIMEOUT).await?;
        daemon.logged(" running", READY_TIMEOUT).await
    }

    /// With SIGKILL.
    pub async fn kill(&mut self) {
        if let Some(mut daemon) = self.daemon.take() {
            // It may have died already.
            let _ = daemon.kill().await;
        }
    }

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
        let times = [("heartbeat_seconds", 1), ("audit_seconds", 3), ("silence_seconds", silence)];
        let mut changes = Vec::from(times.map(|(key, seconds)| (key, seconds.to_string())));
        changes.push(("owners", format!("['{address}']")));
        let mut indexer = StorageDaemon::init(&network, "indexer", "indexer", &changes).await?;
        indexer.start(None).await?;
        let (mut all, mut providers) = (Vec::new(), Vec::new());
        for id in 1..=holders {
            let changes = [
                ("provider", id.to_string()),
                ("price", format!("{PRICE}.0")),
                ("round_seconds", "3".into()),
                ("reserve_mib", "16".into()),
            ];
            let mut holder =
                StorageDaemon::init(&network, "storage-node", &format!("holder-{id}"), &changes).await?;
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
    pub async fn standby(&self) -> Result<StorageDaemon> {
        let changes = [("heartbeat_seconds", "1"), ("audit_seconds", "3"), ("accepts_anyone", "true")]
            .map(|(key, value)| (key, value.to_owned()));
        let mut standby = StorageDaemon::init(&self.network, "indexer", "standby", &changes).await?;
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

fn merge(into: &mut toml::Table, from: toml::Table) {
    for (key, value) in from {
        match (into.get_mut(&key), value) {
            (Some(toml::Value::Table(present)), toml::Value::Table(table)) => merge(present, table),
            (_, value) => _ = into.insert(key, value),
        }
    }
}
