//! A provider as its owner runs it: folder, configuration file, commands and daemon.

use std::net::IpAddr;
use std::path::{Path, PathBuf};

use alloy::providers::ext::AnvilApi as _;
use alloy::signers::local::PrivateKeySigner;
use anyhow::{Context, Result, ensure};
use iono_bindings::IERC20;
use iono_testkit::deviations::BLOCK_SECONDS;
use iono_testkit::{Daemon, Program, Settings, SlotClock, binary, free_port, free_port_range};
use tokio::process::Command;

use crate::Network;
use crate::engine::Engine;
use crate::network::{READY_TIMEOUT, keystore, path};

/// Settings in a provider's configuration.
#[derive(Debug, Clone)]
pub struct ProviderPlan {
    /// Name of the provider and of its folder.
    pub name: String,
    /// Cores that it offers, such as `2` or `0.25`.
    pub cpu: String,
    /// Memory that it offers, such as `1Gi`.
    pub memory: String,
    /// Dollars per core and hour. The other prices are derived from it.
    pub price: f64,
    /// Whole SPON that it stakes.
    pub stake: u32,
    /// Address of this machine at which tenants reach the provider.
    pub host: IpAddr,
    /// Additional TOML for the configuration file.
    pub extra: String,
}

impl ProviderPlan {
    /// Two cores and two GiB at a cent per core and hour.
    #[must_use]
    pub fn new(name: &str) -> Self {
        Self {
            name: name.to_owned(),
            cpu: "2".to_owned(),
            memory: "2Gi".to_owned(),
            price: 0.01,
            stake: 1_000,
            host: [127, 0, 0, 1].into(),
            extra: String::new(),
        }
    }
}

/// A provider: its folder, its addresses and, while it runs, its process.
pub struct TestProvider {
    /// Its settings.
    pub plan: ProviderPlan,
    /// Its id in the registry.
    pub id: u32,
    /// Its configuration file.
    pub config: PathBuf,
    /// Its hot key.
    pub hot_key: PrivateKeySigner,
    /// Its owner's key.
    pub owner_key: PrivateKeySigner,
    /// `host:port` of its lease API.
    pub endpoint: String,
    /// Port of its tenants' HTTP services.
    pub http_port: u16,
    /// The same for HTTPS.
    pub https_port: u16,
    /// URL of its health and metrics server.
    pub metrics: String,
    /// Container engine that runs its leases.
    pub engine: Engine,
    /// Label selector of all its objects in the engine.
    pub label: String,
    dir: PathBuf,
    slot_clock: Option<PathBuf>,
    daemon: Option<Daemon>,
}

impl Drop for TestProvider {
    fn drop(&mut self) {
        // Stops the daemon first, since it would recreate the objects that are removed.
        self.daemon = None;
        // Without an id the selector is empty, and would match everything.
        if self.id != 0 {
            self.engine.clear(&self.label, &self.dir);
        }
    }
}

impl Network {
    /// Writes a provider's configuration and keys, without registering it.
    ///
    /// # Errors
    /// When a file cannot be written.
    pub async fn prepare_provider(&mut self, plan: ProviderPlan) -> Result<TestProvider> {
        let dir = self.dir().join(&plan.name);
        let (owner_key, hot_key) = (self.fresh_key(), self.fresh_key());
        keystore(&dir, "hot-key", &hot_key).await?;
        keystore(&dir, "owner", &owner_key).await?;
        let port = free_port()?;
        let (http_port, https_port, metrics_port) = (free_port()?, free_port()?, free_port()?);
        let first = free_port_range()?;
        let provider = TestProvider {
            id: 0,
            config: dir.join("provider.toml"),
            hot_key,
            owner_key,
            endpoint: format!("{}:{port}", plan.host),
            http_port,
            https_port,
            metrics: format!("http://127.0.0.1:{metrics_port}"),
            engine: self.engine,
            label: String::new(),
            dir,
            plan,
            daemon: None,
            slot_clock: self.slot_clock.clone(),
        };
        provider.write_config(self, &format!("{first}-{}", first + 99))?;
        Ok(provider)
    }

    /// Configures, registers and stakes a provider with its own commands, without starting the daemon.
    ///
    /// # Errors
    /// When a command fails.
    pub async fn provider(&mut self, plan: ProviderPlan) -> Result<TestProvider> {
        let mut provider = self.prepare_provider(plan).await?;
        let spon = iono_primitives::Amount::from(provider.plan.stake)
            * iono_primitives::Amount::from(10_u64.pow(18));
        let admin = self.anvil.signing(&self.anvil.key(0));
        let sent =
            IERC20::new(self.book.spon, &admin).transfer(provider.owner_key.address(), spon).send().await?;
        ensure!(sent.get_receipt().await?.status(), "the owner got no SPON");
        let (owner, passphrase) = (provider.file("owner.json")?, provider.file("owner.passphrase")?);
        let registered = provider
            .json(&["register", "--owner-key", &owner, "--owner-passphrase-file", &passphrase])
            .await?;
        provider.id = u32::try_from(crate::cli::number(&registered, "/provider")?)?;
        provider.label = self.engine.owner_selector(&self.book, provider.id);
        let stake = provider.plan.stake.to_string();
        provider
            .json(&["stake", &stake, "--owner-key", &owner, "--owner-passphrase-file", &passphrase])
            .await?;
        Ok(provider)
    }

    /// Registers a provider and starts its daemon. Its transactions are mined at once, so no order may be open: its
    /// time for bids would pass early. The chain then has the block time of [`Network::start`].
    ///
    /// # Errors
    /// When a command fails, or the daemon does not become ready.
    pub async fn running_provider(&mut self, plan: ProviderPlan) -> Result<TestProvider> {
        self.anvil.provider().anvil_set_auto_mine(true).await?;
        let mut provider = self.provider(plan).await?;
        self.anvil.mine_every(BLOCK_SECONDS).await?;
        provider.run().await?;
        Ok(provider)
    }
}

impl TestProvider {
    fn write_config(&self, network: &Network, ports: &str) -> Result<()> {
        let price = self.plan.price;
        let own = format!(
            r#"[listen]
lease_api = "{endpoint}"
http = "127.0.0.1:{http}"
https = "127.0.0.1:{https}"
ports = "{ports}"
[public]
endpoint = "{endpoint}"
domain = "{name}.localhost"
http_port = {http}
https_port = {https}
tokens = [0, 1]
[telemetry]
listen = "{metrics}"
[offer]
cpu = "{cpu}"
memory = "{memory}"
storage = "20Gi"
[prices]
cpu = {price}
memory = {memory_price}
[prices.storage]
hdd = {storage_price}
ssd = {storage_price}
nvme = {storage_price}
"#,
            endpoint = self.endpoint,
            http = self.http_port,
            https = self.https_port,
            metrics = self.metrics.trim_start_matches("http://"),
            name = self.plan.name,
            cpu = self.plan.cpu,
            memory = self.plan.memory,
            memory_price = price / 5.0,
            storage_price = price / 100.0,
        );
        let settings = network.settings(Program::Provider, &self.dir)?.with(&own)?;
        settings.with(&self.engine.settings()?)?.with(&self.plan.extra)?.write(&self.config)
    }

    fn file(&self, name: &str) -> Result<String> {
        Ok(path(&self.dir.join(name))?.to_owned())
    }

    /// Runs one of the provider's commands with `--json`.
    ///
    /// # Errors
    /// With its output when it fails.
    pub async fn json(&self, args: &[&str]) -> Result<serde_json::Value> {
        let mut command = Command::new(binary("provider")?);
        command.arg("--config").arg(&self.config).arg("--json").args(args);
        let output = command.output().await?;
        let stdout = String::from_utf8_lossy(&output.stdout);
        ensure!(
            output.status.success(),
            "provider {} ended with {}:\n{stdout}{}",
            args.join(" "),
            output.status,
            String::from_utf8_lossy(&output.stderr)
        );
        serde_json::from_str(&stdout)
            .with_context(|| format!("provider {} wrote no JSON:\n{stdout}", args.join(" ")))
    }

    /// Runs a command with the owner's key.
    ///
    /// # Errors
    /// As [`TestProvider::json`].
    pub async fn as_owner(&self, args: &[&str]) -> Result<serde_json::Value> {
        let (owner, passphrase) = (self.file("owner.json")?, self.file("owner.passphrase")?);
        let own = ["--owner-key", &owner, "--owner-passphrase-file", &passphrase];
        self.json(&[args, own.as_slice()].concat()).await
    }

    /// Starts the daemon and waits until it is ready.
    ///
    /// # Errors
    /// With its log when it does not become ready.
    pub async fn run(&mut self) -> Result<()> {
        self.start()?;
        let ready = format!("{}/readyz", self.metrics);
        self.daemon()?.ready(&ready, READY_TIMEOUT).await
    }

    /// Starts the daemon without waiting until it is ready.
    ///
    /// # Errors
    /// When the binary does not start.
    pub fn start(&mut self) -> Result<()> {
        self.launch(None)
    }

    /// Starts the daemon so that it is killed at a fail-point.
    ///
    /// # Errors
    /// When it cannot be started.
    pub fn start_until(&mut self, fail_point: &str) -> Result<()> {
        self.launch(Some(fail_point))
    }

    fn launch(&mut self, fail_point: Option<&str>) -> Result<()> {
        let launch = Daemon::launch(binary("provider")?).args(["--config", path(&self.config)?, "run"]);
        let launch = fail_point.iter().fold(launch, |launch, name| launch.failpoint(name));
        let launch =
            self.slot_clock.iter().fold(launch, |launch, file| launch.env(SlotClock::VARIABLE, file));
        self.daemon = Some(launch.start()?);
        Ok(())
    }

    /// The id of its process, if it was started.
    #[must_use]
    pub fn pid(&self) -> Option<u32> {
        self.daemon.as_ref()?.pid()
    }

    /// The daemon's log so far.
    #[must_use]
    pub fn log(&self) -> String {
        self.daemon.as_ref().map(Daemon::logs).unwrap_or_default()
    }

    /// The running process.
    ///
    /// # Errors
    /// When it was not started.
    pub fn daemon(&mut self) -> Result<&mut Daemon> {
        self.daemon.as_mut().with_context(|| format!("{} is not running", self.plan.name))
    }

    /// Its folder.
    #[must_use]
    pub fn dir(&self) -> &Path {
        &self.dir
    }

    /// Changes the keys that this TOML has in its configuration file.
    ///
    /// # Errors
    /// When it is no TOML.
    pub fn reconfigure(&self, changes: &str) -> Result<()> {
        Settings::edit(&self.config, changes)
    }
}
