//! A whole market on one machine: a chain with 1-second blocks and the deployed contracts, a matchmaker and
//! providers. Each daemon is a real process with its own folder.

use std::ops::Deref;
use std::path::{Path, PathBuf};
use std::time::Duration;

use alloy::signers::local::PrivateKeySigner;
use anyhow::{Context, Result, ensure};
use iono_testkit::deviations::{BLOCK_SECONDS, CLUSTER_BID_BLOCKS};
use iono_testkit::{Anvil, Daemon, Devnet, Instance, Program, Settings, Setup, write_secret};

use crate::Iono;
use crate::engine::Engine;

/// Id of the payment token in all tests: the devnet's test dollar.
pub const DOLLAR: u16 = 1;
const ETHER: u128 = 10_u128.pow(18);
/// Longest time until a started daemon is ready.
pub(crate) const READY_TIMEOUT: Duration = Duration::from_secs(60);

/// A [`Devnet`], to which it dereferences, on which real daemons run and users act with `iono`.
pub struct Network {
    /// The chain, its contracts, and the folder of all files.
    pub devnet: Devnet,
    /// Path of the address book file.
    pub book_path: PathBuf,
    /// RPC URL for daemons that are configured from now on. Tests set it to a proxy that they can cut.
    pub rpc: String,
    /// Container engine for providers that are configured from now on.
    pub engine: Engine,
    /// Further keys of `[chain]` in TOML, for daemons that are configured from now on.
    pub chain_settings: String,
    /// The clock by which providers and Slark nodes count slots; this machine's without one.
    pub slot_clock: Option<PathBuf>,
    next_key: usize,
}

impl Deref for Network {
    type Target = Devnet;
    fn deref(&self) -> &Devnet {
        &self.devnet
    }
}

/// A running matchmaker.
pub struct Matchmaker {
    /// Its process.
    pub daemon: Daemon,
    /// Its key. Match fees are credited to the key's address.
    pub key: PrivateKeySigner,
    /// URL of its health and metrics server.
    pub metrics: String,
    instance: Instance,
}

impl Matchmaker {
    /// Starts it again after its process has ended.
    ///
    /// # Errors
    /// When it does not become ready.
    pub async fn run(&mut self) -> Result<()> {
        self.daemon = self.instance.run().await?;
        Ok(())
    }
}

impl Network {
    /// Starts a chain with the contracts already deployed, which takes less than a second.
    ///
    /// # Errors
    /// When Anvil does not start.
    pub async fn start() -> Result<Self> {
        Self::on(Engine::default()).await
    }

    /// As [`Network::start`], for providers on this engine.
    ///
    /// # Errors
    /// When Anvil does not start.
    pub async fn on(engine: Engine) -> Result<Self> {
        let devnet = Devnet::mining().await?;
        if engine == Engine::Kubernetes {
            devnet.set_bid_blocks(CLUSTER_BID_BLOCKS).await?;
        }
        Ok(Self { engine, ..Self::from_devnet(devnet)? })
    }

    /// As [`Network::start`], on the chain of [`Anvil::chosen`].
    ///
    /// # Errors
    /// When the chain does not start.
    pub async fn on_chosen_chain() -> Result<Self> {
        let devnet = Devnet::start_on(Anvil::chosen(iono_time::unix_now()).await?).await?;
        devnet.start_mining().await?;
        devnet.anvil.hold_base_fee().await?;
        Self::from_devnet(devnet)
    }

    /// As [`Network::start`], with the short time for bids of a default deployment. For what is shown or measured.
    ///
    /// # Errors
    /// When Anvil does not start.
    pub async fn with_default_terms() -> Result<Self> {
        let devnet = Devnet::start().await?;
        devnet.anvil.mine_every(BLOCK_SECONDS).await?;
        Self::from_devnet(devnet)
    }

    /// Makes a network of a chain with deployed contracts.
    ///
    /// # Errors
    /// When the address book is missing from its folder.
    pub fn from_devnet(devnet: Devnet) -> Result<Self> {
        let book_path = devnet.book_path();
        ensure!(book_path.is_file(), "{} is missing", book_path.display());
        Ok(Self {
            book_path,
            rpc: devnet.anvil.url(),
            engine: Engine::default(),
            chain_settings: String::new(),
            slot_clock: None,
            next_key: 1,
            devnet,
        })
    }

    /// The settings of a daemon on this network whose files are in `dir`, among them the key `hot-key`.
    pub(crate) fn settings(&self, program: Program, dir: &Path) -> Result<Settings> {
        self.devnet.settings(program, Setup::Network, dir)?.with(&self.chain_table())
    }

    /// Configures a daemon on this network, in the folder `name` and with this hot key.
    pub(crate) async fn configure_daemon(
        &self,
        program: Program,
        name: &str,
        hot_key: &PrivateKeySigner,
    ) -> Result<Instance> {
        let mut instance = self.instance(program, Setup::Network, name)?;
        instance.slot_clock.clone_from(&self.slot_clock);
        instance.configure(&self.chain_table())?;
        instance.write_hot_key(hot_key).await?;
        Ok(instance)
    }

    fn chain_table(&self) -> String {
        format!("[chain]\nrpc = ['{}']\n{}", self.rpc, self.chain_settings)
    }

    /// The next unused one of Anvil's funded keys; after them a new one, which it funds.
    ///
    /// # Panics
    /// When Anvil does not answer then.
    pub fn fresh_key(&mut self) -> PrivateKeySigner {
        const FUNDED_KEYS: usize = 20;
        if self.next_key == FUNDED_KEYS {
            let key = PrivateKeySigner::random();
            let funding = self.anvil.fund(key.address(), 10_u128.pow(22));
            tokio::task::block_in_place(|| tokio::runtime::Handle::current().block_on(funding))
                .expect("Anvil funds any key");
            return key;
        }
        let key = self.anvil.key(self.next_key);
        self.next_key += 1;
        key
    }

    /// A user with a wallet key and test dollars, but no deposit in the escrow.
    ///
    /// # Errors
    /// When a command fails.
    pub async fn tenant(&self, name: &str) -> Result<Iono> {
        self.setting_up(self.tenant_at(name, &self.anvil.url())).await
    }

    /// As [`Network::tenant`], behind this RPC endpoint.
    ///
    /// # Errors
    /// When a command fails.
    pub async fn tenant_at(&self, name: &str, rpc: &str) -> Result<Iono> {
        let iono = self.user_without_key(name, rpc).await?;
        let wallet = iono.json(&["wallet", "new"]).await?;
        // The faucet gives ether only on Anvil.
        if Anvil::is_hardhat_chosen() {
            self.anvil.fund(crate::cli::text(&wallet, "/address")?.parse()?, ETHER).await?;
        }
        iono.json(&["faucet", "--amount", "100"]).await?;
        Ok(iono)
    }

    /// A user with a new key that has only these test dollars, in their smallest unit. Add a paymaster first, since the
    /// user's configuration is made from the address book.
    ///
    /// # Errors
    /// When a command fails.
    pub async fn tenant_without_ether(&self, name: &str, dollar_units: u128) -> Result<Iono> {
        let iono = self.user_without_key(name, &self.anvil.url()).await?;
        let wallet = iono.json(&["wallet", "new"]).await?;
        let account = crate::cli::text(&wallet, "/address")?.parse()?;
        self.setting_up(self.mint(account, dollar_units)).await?;
        Ok(iono)
    }

    /// A user with ether for gas, and with this wallet key or a new one.
    ///
    /// # Errors
    /// When a command fails.
    pub async fn user(&self, name: &str, key: Option<&PrivateKeySigner>) -> Result<Iono> {
        let iono = self.user_without_key(name, &self.anvil.url()).await?;
        match key {
            Some(key) => {
                let file = self.dir().join(format!("{name}.key"));
                write_secret(&file, &format!("{:#x}", key.to_bytes()))?;
                iono.json(&["wallet", "import", "--private-key-file", path(&file)?]).await?;
            }
            None => {
                iono.json(&["wallet", "new"]).await?;
                self.setting_up(iono.json(&["faucet", "--amount", "1"])).await?;
            }
        }
        Ok(iono)
    }

    pub(crate) async fn user_without_key(&self, name: &str, rpc: &str) -> Result<Iono> {
        let iono = Iono::new(self.dir().join(name))?;
        let book = path(&self.book_path)?;
        iono.json(&["init", "--rpc", rpc, "--address-book", book, "--token", "1"]).await?;
        Ok(iono)
    }

    /// Starts a matchmaker with a new key.
    ///
    /// # Errors
    /// When it does not become ready.
    pub async fn matchmaker(&mut self, name: &str) -> Result<Matchmaker> {
        let key = self.fresh_key();
        self.matchmaker_with(name, key, "").await
    }

    /// Starts a matchmaker with this key and additional configuration.
    ///
    /// # Errors
    /// When it does not become ready.
    pub async fn matchmaker_with(
        &self,
        name: &str,
        key: PrivateKeySigner,
        extra: &str,
    ) -> Result<Matchmaker> {
        let instance = self.configure_daemon(Program::Matchmaker, name, &key).await?;
        instance.configure(extra)?;
        let daemon = instance.run().await?;
        Ok(Matchmaker { daemon, key, metrics: instance.telemetry.clone(), instance })
    }
}

pub(crate) fn path(path: &Path) -> Result<&str> {
    path.to_str().with_context(|| format!("{} is not UTF-8", path.display()))
}
