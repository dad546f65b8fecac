//! A market that the programs of a release made: the chain with running leases, and the folders of daemons and
//! users. Containers and their volumes are not saved, but the sealed manifests of the provider's leases are.

mod archive;
mod era;
mod placeholders;
mod record;

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, Result};
use flate2::{Compression, read::GzDecoder, write::GzEncoder};
use iono_bindings::AddressBook;
use iono_primitives::ProviderId;
use iono_runtime::Owner;
use iono_testkit::{Anvil, Daemon, Devnet, binary, docker};
use serde::{Deserialize, Serialize};
use tempfile::TempDir;

pub(super) use archive::{Contents, save};
pub use record::record;

use crate::engine::Engine;
use crate::{Iono, TestProvider, hello};

/// The archive's name in the folder of a release.
pub const FILE: &str = "market.tar.gz";
/// Longest time until a started daemon is ready.
const READY_TIMEOUT: Duration = Duration::from_secs(60);
/// Id and nonce of the provider's lease and of the light node's.
pub const LEASES: [(u64, &str); 2] = [(1, "of-provider"), (2, "of-light-node")];

/// Data that the saved files do not contain.
#[derive(Debug, Serialize, Deserialize)]
struct Metadata {
    chain_id: u64,
    genesis: u64,
    provider: u32,
    fizz: Option<u32>,
    /// Engine volumes by name, with their labels, which hold the sealed manifests.
    volumes: BTreeMap<String, BTreeMap<String, String>>,
    /// SPON of a closed era that each user can claim. Empty in a market without eras.
    #[serde(default)]
    unclaimed: BTreeMap<String, String>,
}

/// A running copy of a saved market. Dropping it stops its daemons and removes their objects from the engine.
pub struct SavedMarket {
    /// The chain.
    pub anvil: Anvil,
    /// Addresses of the contracts.
    pub book: AddressBook,
    /// Running daemons, by the names of their folders.
    daemons: BTreeMap<&'static str, Daemon>,
    metadata: Metadata,
    dir: TempDir,
}

impl Drop for SavedMarket {
    fn drop(&mut self) {
        // Stops the daemons first, since they would recreate the objects that are removed.
        self.daemons.clear();
        clear(&self.book, &self.metadata, self.dir.path());
    }
}

/// Folder and program of each daemon.
const DAEMONS: [(&str, &str); 9] = [
    ("matchmaker", "matchmaker"),
    ("provider", "provider"),
    ("light", "fizz"),
    ("slark", "slark"),
    ("holder-1", "storage-node"),
    ("holder-2", "storage-node"),
    ("holder-3", "storage-node"),
    ("indexer", "indexer"),
    ("exit", "vpn-node"),
];

/// Configures a provider for a record: in a replay, the chain's clock continues where it was saved.
pub(super) fn allow_any_clock_skew(provider: &TestProvider) -> Result<()> {
    provider.reconfigure("bidding.max_clock_skew = '36500d'")
}

/// Removes the objects of provider and light node from the engine.
fn clear(book: &AddressBook, metadata: &Metadata, dir: &Path) {
    Engine::Docker.clear(&Engine::Docker.owner_selector(book, metadata.provider), dir);
    if let Some(registry) = book.fizz_registry
        && let Some(fizz) = metadata.fizz
    {
        let owner = Owner { chain_id: book.chain_id, registry, provider: ProviderId(fizz) };
        Engine::Docker.clear(&format!("network.ionosphere.owner={owner}"), dir);
    }
}

impl SavedMarket {
    /// Unpacks the market in an archive and starts the chain, but not the daemons.
    ///
    /// # Errors
    /// When a part of it is missing or malformed.
    pub async fn restore(archive: &Path) -> Result<Self> {
        let unpacked = tempfile::tempdir()?;
        let archive = File::open(archive).with_context(|| archive.display().to_string())?;
        tar::Archive::new(GzDecoder::new(archive)).unpack(unpacked.path())?;
        let metadata: Metadata = serde_json::from_slice(&fs::read(unpacked.path().join("saved.json"))?)?;
        let book = AddressBook::load(unpacked.path().join("addresses.json"))?;
        let mut state = GzEncoder::new(Vec::new(), Compression::fast());
        std::io::copy(&mut File::open(unpacked.path().join("chain.json"))?, &mut state)?;
        let anvil = Anvil::restored(metadata.chain_id, metadata.genesis, state.finish()?).await?;
        // Only the archive says which chain this is, and a folder is swept by its chain.
        let dir = iono_testkit::paths::chain_folder(metadata.chain_id)?;
        fs::rename(unpacked.keep(), dir.path())?;
        // A killed test may have left objects: all copies of one saved market have the same labels in the engine.
        clear(&book, &metadata, dir.path());
        let devnet = Devnet::with_book(anvil, book.clone()).await?;
        devnet.start_mining().await?;
        let anvil = devnet.anvil;
        placeholders::fill(dir.path(), anvil.port())?;
        for (name, labels) in &metadata.volumes {
            let labels: Vec<String> =
                labels.iter().map(|(key, value)| format!("--label={key}={value}")).collect();
            let create = ["volume", "create"].into_iter().chain(labels.iter().map(String::as_str));
            docker::run(&create.chain([name.as_str()]).collect::<Vec<_>>()).await?;
        }
        hello::build(Engine::Docker).await?;
        Ok(Self { anvil, book, daemons: BTreeMap::new(), metadata, dir })
    }

    /// The market's folder, which contains a folder for each user and daemon.
    #[must_use]
    pub fn dir(&self) -> &Path {
        self.dir.path()
    }

    /// Folders of the daemons that the release had.
    #[must_use]
    pub fn daemons(&self) -> Vec<&'static str> {
        DAEMONS
            .into_iter()
            .map(|(folder, _)| folder)
            .filter(|folder| self.dir().join(folder).is_dir())
            .collect()
    }

    /// SPON that each user could claim, as the release's `iono` showed it.
    #[must_use]
    pub fn unclaimed(&self) -> &BTreeMap<String, String> {
        &self.metadata.unclaimed
    }

    /// A user's `iono` with the saved home folder.
    ///
    /// # Errors
    /// When the binary is not built.
    pub fn user(&self, name: &str) -> Result<Iono> {
        Iono::new(self.dir().join(name))
    }

    /// A setting in a daemon's configuration, by section and key; strings without quotes.
    ///
    /// # Errors
    /// When there is no such setting.
    pub fn setting(&self, daemon: &str, section: &str, key: &str) -> Result<String> {
        let text = fs::read_to_string(self.config(daemon)?)?;
        let table: toml::Table = toml::from_str(&text)?;
        let value = table.get(section).and_then(|section| section.get(key));
        let value = value.with_context(|| format!("{daemon} has no {section}.{key}"))?;
        Ok(value.as_str().map_or_else(|| value.to_string(), str::to_owned))
    }

    /// The port of an address in a daemon's configuration.
    pub(super) fn port(&self, daemon: &str, section: &str, key: &str) -> Result<u16> {
        Ok(self.setting(daemon, section, key)?.parse::<SocketAddr>()?.port())
    }

    /// The program that runs in a daemon's folder.
    ///
    /// # Errors
    /// When there is no such folder.
    pub fn program(daemon: &str) -> Result<&'static str> {
        let found = DAEMONS.iter().find(|(folder, _)| *folder == daemon);
        Ok(found.with_context(|| format!("no daemon has the folder {daemon}"))?.1)
    }

    /// A daemon's configuration file, which is named after its program or `config.toml`.
    fn config(&self, daemon: &str) -> Result<PathBuf> {
        let folder = self.dir().join(daemon);
        let named = folder.join(format!("{}.toml", Self::program(daemon)?));
        Ok(if named.exists() { named } else { folder.join("config.toml") })
    }

    /// Runs a command of a daemon's binary with `--json`.
    ///
    /// # Errors
    /// With the command's stderr when it writes no JSON.
    pub async fn daemon_json(&self, daemon: &str, args: &[&str]) -> Result<serde_json::Value> {
        let program = Self::program(daemon)?;
        let mut command = tokio::process::Command::new(binary(program)?);
        let output =
            command.arg("--config").arg(self.config(daemon)?).arg("--json").args(args).output().await?;
        serde_json::from_slice(&output.stdout).with_context(|| {
            format!("{program} {} wrote no JSON: {}", args.join(" "), String::from_utf8_lossy(&output.stderr))
        })
    }

    /// Updates the provider's endpoint in the registry, since it has another port now.
    pub(super) async fn announce_provider(&self) -> Result<()> {
        let owner = |file: &str| self.dir().join("provider").join(file).display().to_string();
        let key = owner("owner.json");
        let passphrase = owner("owner.passphrase");
        let command = ["set-record", "--owner-key", &key, "--owner-passphrase-file", &passphrase];
        self.daemon_json("provider", &command).await?;
        Ok(())
    }

    /// Starts the daemons of these folders, and waits until all are ready.
    pub(super) async fn start_daemons(&mut self, daemons: &[&'static str]) -> Result<()> {
        for daemon in daemons {
            self.launch(daemon, &binary(Self::program(daemon)?)?)?;
        }
        for daemon in daemons {
            self.until_ready(daemon).await?;
        }
        Ok(())
    }

    /// Starts a daemon with its program, or with a script that runs that.
    pub(super) fn launch(&mut self, daemon: &'static str, program: &Path) -> Result<()> {
        let launch = Daemon::launch(program).arg("--config").arg(self.config(daemon)?).arg("run");
        self.daemons.insert(daemon, launch.start()?);
        Ok(())
    }

    /// Fails with the daemon's log when it does not become ready.
    pub(super) async fn until_ready(&mut self, daemon: &str) -> Result<()> {
        let ready = format!("http://{}/readyz", self.setting(daemon, "telemetry", "listen")?);
        let running = self.daemons.get_mut(daemon).context("it was started")?;
        running.ready(&ready, READY_TIMEOUT).await.with_context(|| daemon.to_owned())
    }

    /// Kills the daemons of these folders.
    pub(super) fn stop_daemons(&mut self, daemons: &[&str]) {
        self.daemons.retain(|name, _| !daemons.contains(name));
    }

    /// The logs of all daemons.
    #[must_use]
    pub fn logs(&self) -> String {
        self.daemons.iter().map(|(name, daemon)| format!("log of {name}:\n{}\n", daemon.logs())).collect()
    }
}
