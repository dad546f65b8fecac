//! A provider as its owner runs it: folder, configuration file, commands and daemon.

use std::net::IpAddr;
use std::path::{Path, PathBuf};

use alloy::providers::ext::AnvilApi as _;
use alloy::signers::local::PrivateKeySigner;
use anyhow::{Context, Result, ensure};
use iono_testkit::daemon::Launch;
use iono_testkit::deviations::BLOCK_SECONDS;
use iono_testkit::{Daemon, Instance, Keystore, Program, ProviderListeners, free_port};

use crate::Network;
use crate::engine::Engine;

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

    /// Its offer and its prices in TOML.
    fn offer(&self) -> String {
        let Self { cpu, memory, price, .. } = self;
        let memory_price = price / 5.0;
        let storage_price = price / 100.0;
        format!(
            r#"[offer]
cpu = "{cpu}"
memory = "{memory}"
storage = "20Gi"
[prices]
cpu = {price:.12}
memory = {memory_price:.12}
[prices.storage]
hdd = {storage_price:.12}
ssd = {storage_price:.12}
nvme = {storage_price:.12}
"#
        )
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
    /// Label selector of the containers in which it solves challenges.
    pub solver_label: String,
    /// A shell script that runs in place of this build's program, such as one that starts an earlier release. Its
    /// arguments are that program and the command line.
    pub launch_script: Option<String>,
    instance: Instance,
    owner_keystore: Keystore,
    daemon: Option<Daemon>,
}

impl Drop for TestProvider {
    fn drop(&mut self) {
        // Stops the daemon first, since it would recreate the objects that are removed.
        self.daemon = None;
        // Without an id the selector is empty, and would match everything.
        if self.id != 0 {
            self.engine.clear(&self.label, &self.instance.dir);
            self.engine.clear(&self.solver_label, &self.instance.dir);
        }
    }
}

impl Network {
    /// Writes a provider's configuration and keys, without registering it.
    ///
    /// # Errors
    /// When a file cannot be written.
    pub async fn prepare_provider(&mut self, plan: ProviderPlan) -> Result<TestProvider> {
        let owner_key = self.fresh_key();
        let hot_key = self.fresh_key();
        let instance = self.configure_daemon(Program::Provider, &plan.name, &hot_key).await?;
        let owner_keystore = Keystore::write(&instance.dir, "owner", &owner_key).await?;

        let listeners = ProviderListeners::reserve(plan.host)?;
        let http_port = listeners.http_port;
        let https_port = free_port()?;
        instance.configure(&listeners.settings(&format!("{}.localhost", plan.name)))?;
        instance.configure(&format!(
            "listen.https = '127.0.0.1:{https_port}'\n\
             public.http_port = {http_port}\n\
             public.https_port = {https_port}\n"
        ))?;
        instance.configure(&plan.offer())?;
        instance.configure(&self.engine.settings()?)?;
        instance.configure(&plan.extra)?;

        Ok(TestProvider {
            plan,
            id: 0,
            config: instance.config.clone(),
            hot_key,
            owner_key,
            endpoint: listeners.lease_api.to_string(),
            http_port,
            https_port,
            metrics: instance.telemetry.clone(),
            engine: self.engine,
            label: String::new(),
            solver_label: String::new(),
            launch_script: None,
            instance,
            owner_keystore,
            daemon: None,
        })
    }

    /// Configures, registers and stakes a provider with its own commands, without starting the daemon.
    ///
    /// # Errors
    /// When a command fails.
    pub async fn provider(&mut self, plan: ProviderPlan) -> Result<TestProvider> {
        let mut provider = self.prepare_provider(plan).await?;
        // Another endpoint may lag behind the chain, and then shows a transaction only after further blocks.
        if self.rpc == self.anvil.url() {
            self.setting_up(self.register(&mut provider)).await?;
        } else {
            self.register(&mut provider).await?;
        }
        Ok(provider)
    }

    /// Registers and stakes a prepared provider with its own commands.
    ///
    /// # Errors
    /// When a command fails.
    pub async fn register(&self, provider: &mut TestProvider) -> Result<()> {
        let stake = provider.plan.stake;
        self.give_spon(provider.owner_key.address(), stake.into()).await?;
        let registered = provider.as_owner(&["register"]).await?;
        provider.id = u32::try_from(crate::cli::number(&registered, "/provider")?)?;
        provider.label = self.engine.owner_selector(&self.book, provider.id);
        provider.solver_label = self.engine.solver_selector(&self.book, provider.id);
        provider.as_owner(&["stake", &stake.to_string()]).await?;
        Ok(())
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
    /// Runs one of the provider's commands with `--json`.
    ///
    /// # Errors
    /// With its output when it fails.
    pub async fn json(&self, args: &[&str]) -> Result<serde_json::Value> {
        let output = self.launch().arg("--json").args(args).output().await?;
        let printed = [&output.stdout, &output.stderr].map(|bytes| String::from_utf8_lossy(bytes)).concat();
        let command = args.join(" ");
        ensure!(output.status.success(), "provider {command} failed:\n{printed}");
        serde_json::from_slice(&output.stdout)
            .with_context(|| format!("provider {command} printed no JSON:\n{printed}"))
    }

    fn launch(&self) -> Launch {
        match &self.launch_script {
            Some(script) => self.instance.launch_through(script),
            None => self.instance.launch(),
        }
    }

    /// Runs a command with the owner's key.
    ///
    /// # Errors
    /// As [`TestProvider::json`].
    pub async fn as_owner(&self, args: &[&str]) -> Result<serde_json::Value> {
        let [key, passphrase] = self.owner_keystore.owner_options();
        self.json(&[args, &[key.as_str(), passphrase.as_str()]].concat()).await
    }

    /// Starts the daemon and waits until it is ready.
    ///
    /// # Errors
    /// With its log when it does not become ready.
    pub async fn run(&mut self) -> Result<()> {
        let daemon = self.daemon.insert(self.launch().arg("run").start()?);
        self.instance.until_ready(daemon).await
    }

    /// Starts the daemon without waiting until it is ready.
    ///
    /// # Errors
    /// When the binary does not start.
    pub fn start(&mut self) -> Result<()> {
        self.daemon = Some(self.launch().arg("run").start()?);
        Ok(())
    }

    /// Starts the daemon so that it is killed at a fail-point.
    ///
    /// # Errors
    /// When it cannot be started.
    pub fn start_until(&mut self, fail_point: &str) -> Result<()> {
        self.daemon = Some(self.launch().arg("run").failpoint(fail_point).start()?);
        Ok(())
    }

    /// Kills the daemon with its containers, and deletes the folder of its volumes and manifests.
    ///
    /// # Errors
    /// When the daemon does not run, or the folder cannot be deleted.
    pub async fn lose_volumes(&mut self) -> Result<()> {
        self.daemon()?.kill().await?;
        self.engine.clear(&self.label, self.dir());
        Ok(std::fs::remove_dir_all(self.dir().join("data/engine"))?)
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
        &self.instance.dir
    }

    /// Changes the keys that this TOML has in its configuration file.
    ///
    /// # Errors
    /// When it is no TOML.
    pub fn reconfigure(&self, changes: &str) -> Result<()> {
        self.instance.configure(changes)
    }
}
