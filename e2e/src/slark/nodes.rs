//! Slark nodes: their owners buy licenses and register with `iono`, their daemons are real processes.

use std::path::PathBuf;

use alloy::signers::local::PrivateKeySigner;
use anyhow::{Context, Result};
use iono_bls::SecretKey;
use iono_identity::{PassphraseSource, bls_keystore};
use iono_testkit::{Daemon, Instance, Keystore, Program, free_port};

use crate::Network;
use crate::cli::number;
use crate::network::{READY_TIMEOUT, path};
use crate::operators::passphrase_file;

/// Price of a license in test dollars.
const LICENSE_PRICE: &str = "50";

/// The operator of a Slark node.
pub struct SlarkNode {
    /// Its id in the registry.
    pub number: u32,
    /// Its process, once it was started.
    pub daemon: Option<Daemon>,
    name: String,
    instance: Instance,
}

impl Network {
    /// Offers licenses for sale, as governance does.
    ///
    /// # Errors
    /// When the command fails.
    pub async fn sell_licenses(&self, count: usize) -> Result<()> {
        let admin = self.user("license-sale", Some(&self.anvil.key(0))).await?;
        let count = count.to_string();
        admin.json(&["admin", "slark", "sale", "1", "--count", &count, "--price", LICENSE_PRICE]).await?;
        Ok(())
    }

    /// Buys a license, registers an operator that uses it, and enters it into the set. The daemon's key is the owner's,
    /// so that it can commit to its secrets itself.
    ///
    /// # Errors
    /// When a command fails.
    pub async fn slark_node(&self, name: &str) -> Result<SlarkNode> {
        let key = PrivateKeySigner::random();
        self.anvil.fund(key.address(), 10_u128.pow(20)).await?;
        let owner = self.user(&format!("{name}-owner"), Some(&key)).await?;
        owner.json(&["faucet", "--amount", LICENSE_PRICE]).await?;
        let instance = self.configure_daemon(Program::Slark, name, &key).await?;
        let bls_key = instance.dir.join("bls.json");
        owner.json(&["operator", "key", "--out", path(&bls_key)?]).await?;
        let listen = format!("127.0.0.1:{}", free_port()?);
        let endpoint = format!("http://{listen}");
        let register = ["slark", "register", "--bls-key", path(&bls_key)?, "--endpoint", &endpoint];
        let operator = number(&owner.json(&register).await?, "/operator")?;
        let bought = owner.json(&["slark", "buy", "1"]).await?;
        let license = number(&bought, "/licenses/0")?.to_string();
        owner.json(&["slark", "offer", &license, "--to", &operator.to_string()]).await?;
        owner.json(&["slark", "enter", &operator.to_string()]).await?;
        let keystore = Keystore { passphrase_file: passphrase_file(&bls_key), file: bls_key };
        instance.configure(&keystore.settings("operator"))?;
        instance.configure(&format!("operator.listen = '{listen}'"))?;
        Ok(SlarkNode { number: u32::try_from(operator)?, daemon: None, name: name.to_owned(), instance })
    }
}

impl SlarkNode {
    /// Starts the daemon and waits until its server answers. It is ready only when it has committed to secrets.
    ///
    /// # Errors
    /// With its log when it does not start.
    pub async fn run(&mut self, network: &Network) -> Result<()> {
        self.instance.slot_clock.clone_from(&network.slot_clock);
        let mut daemon = self.instance.start(None)?;
        daemon.ready(&format!("{}/healthz", self.instance.telemetry), READY_TIMEOUT).await?;
        self.daemon = Some(daemon);
        Ok(())
    }

    /// Adds `[spot_checks]` with these settings to its configuration; `key` pays.
    ///
    /// # Errors
    /// When a file cannot be written.
    pub async fn configure_spot_checks(&self, key: &PrivateKeySigner, settings: &str) -> Result<()> {
        let keystore = Keystore::write(&self.instance.dir, "spot", key).await?;
        self.instance.configure(&(keystore.settings("spot_checks") + settings))
    }

    /// Whether its daemon's `/readyz` passes now.
    pub async fn is_ready(&self) -> bool {
        self.instance.is_ready().await
    }

    /// The result of a command of `slark`.
    ///
    /// # Errors
    /// When the command fails.
    pub async fn json(&self, args: &[&str]) -> Result<serde_json::Value> {
        self.instance.json(args).await
    }

    pub(crate) fn config(&self) -> PathBuf {
        self.instance.config.clone()
    }

    /// Its BLS key.
    pub(crate) async fn key(&self) -> Result<SecretKey> {
        let file = self.instance.dir.join("bls.json");
        Ok(bls_keystore::open(&file, &PassphraseSource::File(passphrase_file(&file)).read()?).await?)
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
    pub fn running(&mut self) -> Result<&mut Daemon> {
        self.daemon.as_mut().with_context(|| format!("{} is not running", self.name))
    }
}
