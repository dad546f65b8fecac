//! A machine on which a daemon is installed, and then set up and run by the commands of its page. A folder is its root.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use alloy::primitives::Address;
use anyhow::{Context as _, Result, ensure};
use iono_bindings::AddressBook;
use iono_identity::keystore;
use iono_testkit::deviations::GUIDE_CLOCK_SKEW;
use iono_testkit::guide::{Guide, StandIn};
use iono_testkit::{SlotClock, binary, free_port, free_port_range, installed_unit};
use serde_json::Value;
use tempfile::TempDir;

use crate::Network;
use crate::engine::Engine;
use crate::network::path;

/// The ether that an owner gets, in wei.
const OWNER_WEI: u128 = 10_u128.pow(19);
/// A provider looks at its stake only once a minute.
const STATUS_TIMEOUT: Duration = Duration::from_secs(180);
/// Starts and stops the unit's command, which reads its files from the folder of the configuration.
const SYSTEMCTL: &str = r#"
    case $1 in
      enable)
        command=$(sed -n 's/^ExecStart=//p' ROOT/etc/systemd/system/DAEMON.service | sed 's#/run/credentials/%n#/etc/ionosphere#; s# /# ROOT/#g; s#^/#ROOT/#')
        setsid $command >ROOT/log 2>&1 </dev/null &
        echo $! >ROOT/pid ;;
      disable)
        pid=$(<ROOT/pid)
        kill "$pid"
        while grep -qs '^State:[^Z]*$' "/proc/$pid/status"; do sleep 0.1; done
        rm ROOT/pid ROOT/log ;;
    esac"#;

/// The machine; its daemon is killed when this is dropped.
pub struct GuideMachine {
    /// The page, whose sections up to `Start` have run.
    pub guide: Guide,
    daemon: &'static str,
    provider_objects: Option<ProviderObjects>,
    root: TempDir,
}

impl GuideMachine {
    /// A matchmaker that runs by docs/operating/matchmaker.md.
    ///
    /// # Errors
    /// When a command of the page fails, or prints something else than the page shows.
    pub async fn matchmaker(network: &Network) -> Result<Self> {
        let mut machine = Self::install(network, "matchmaker", "docs/operating/matchmaker.md")?;
        machine.run_section("Set up").await?;
        let hot_key = address_in(&machine.root().join("etc/ionosphere/matchmaker-key.json"))?;
        network.anvil.fund(hot_key, OWNER_WEI).await?;
        machine.run_section("Start").await?;
        Ok(machine)
    }

    /// A provider that runs by docs/operating/provider.md, and bids.
    ///
    /// # Errors
    /// As [`GuideMachine::matchmaker`].
    pub async fn provider(network: &Network) -> Result<Self> {
        let mut machine = Self::install_provider(network, "docs/operating/provider.md")?;
        machine.make_owner(network).await?;
        machine.guide.check("iono faucet --token SPON").await?;
        machine.run_section("Set up").await?;
        machine.note_registration(network).await?;
        machine.run_section("Start").await?;
        machine.until_bidding().await?;
        Ok(machine)
    }

    /// A provider without SPON that has registered by docs/operating/invited.md. It runs, and waits for its invitation.
    ///
    /// # Errors
    /// As [`GuideMachine::matchmaker`].
    pub async fn invited_provider(network: &Network) -> Result<Self> {
        let mut machine = Self::install_provider(network, "docs/operating/invited.md")?;
        let (rpc, market) = (&network.rpc, network.anvil.key(0).address());
        machine
            .guide
            .check(&format!("iono init --rpc {rpc} --address-book {market}\niono wallet new"))
            .await?;
        network.anvil.fund(machine.owner()?, OWNER_WEI).await?;
        machine.run_section("The owner registers").await?;
        machine.note_registration(network).await?;
        machine.guide.check("sudo systemctl enable --now provider").await?;
        machine.wait_for("the daemon", |status| status["bidding"].is_string()).await?;
        Ok(machine)
    }

    /// Waits until the provider bids.
    ///
    /// # Errors
    /// With the daemon's log, if it does not.
    pub async fn until_bidding(&mut self) -> Result<()> {
        self.wait_for("a provider that bids", |status| status["bidding"] == "yes").await
    }

    fn install_provider(network: &Network, page: &str) -> Result<Self> {
        let mut machine = Self::install(network, "provider", page)?;
        let first_port = free_port_range()?;
        machine.set("listen.ports", &format!("{first_port}-{}", first_port + 99));
        for key in ["listen.lease_api", "listen.http"] {
            machine.set(key, &free_address()?);
        }
        // The tests move the chain's clock by days, and several providers share this machine.
        machine.set("bidding.max_clock_skew", GUIDE_CLOCK_SKEW);
        machine.set("reserve.cpu", "0.05");
        machine.set("reserve.storage", "1Gi");
        machine.set("offer.cpu", "1");
        machine.set("offer.memory", "2Gi");
        machine.set("offer.storage", "1Gi");
        machine.guide.value("YOUR_DOMAIN", "guide.localhost")?;
        Ok(machine)
    }

    /// Learns the provider's number, for the page and for the removal of its containers.
    async fn note_registration(&mut self, network: &Network) -> Result<()> {
        // With `--invited`, the setup asks for no stake.
        let setup: Value = serde_json::from_str(&self.guide.check("provider setup --invited --json").await?)?;
        let number = u32::try_from(crate::cli::number(&setup, "/provider")?)?;
        self.guide.value("YOUR_PROVIDER", &number.to_string())?;
        self.provider_objects = Some(ProviderObjects::of(&network.book, number, self.root()));
        Ok(())
    }

    /// A Slark node that runs by docs/operating/slark-node.md, with so many licenses that its owner buys.
    ///
    /// # Errors
    /// As [`GuideMachine::matchmaker`].
    pub async fn slark_node(network: &Network, licenses: u32) -> Result<Self> {
        let mut machine = Self::install(network, "slark", "docs/operating/slark-node.md")?;
        machine.set("operator.listen", &free_address()?);
        machine.set("operator.private_addresses", "true");
        machine.set("challenges.transfer_mib", "16");
        machine.guide.value("YOUR_LICENSE_COUNT", &licenses.to_string())?;

        machine.make_owner(network).await?;
        machine.guide.check("iono faucet").await?;
        machine.run_section("Set up").await?;
        machine.run_section("Start").await?;
        machine.wait_for("secrets", |status| status["operator"]["secrets_until"].is_u64()).await?;
        Ok(machine)
    }

    fn install(network: &Network, daemon: &'static str, page: &str) -> Result<Self> {
        let folder = tempfile::tempdir()?;
        let root = path(folder.path())?.to_owned();
        installed_unit::install(daemon, &binary(daemon)?, folder.path())?;

        let mut guide = Guide::open(page)?;
        let home = guide.folder().to_owned();
        guide.env("HOME", home);
        guide.env(
            &format!("IONO_{}_CONFIG", daemon.to_uppercase()),
            format!("{root}/etc/ionosphere/{daemon}.toml"),
        );
        if let Some(file) = &network.slot_clock {
            guide.env(SlotClock::VARIABLE, file);
        }
        guide.stand_in(StandIn::Sudo, "exec \"$@\"")?;
        guide.stand_in(StandIn::Systemctl, &SYSTEMCTL.replace("ROOT", &root).replace("DAEMON", daemon))?;
        guide.value("YOUR_RPC_URL", &network.rpc)?;
        guide.value("YOUR_MARKET", &network.anvil.key(0).address().to_string())?;
        guide.value("YOUR_HOST", "127.0.0.1")?;

        let mut machine = Self { guide, daemon, provider_objects: None, root: folder };
        machine.set("data_dir", &format!("{root}/data"));
        machine.set("telemetry.listen", &free_address()?);
        Ok(machine)
    }

    /// Overrides a setting by the environment, as a systemd unit does.
    fn set(&mut self, key: &str, value: &str) {
        let name = format!("IONO_{}__{}", self.daemon, key.replace('.', "__"));
        self.guide.env(&name.to_uppercase(), value);
    }

    async fn make_owner(&mut self, network: &Network) -> Result<()> {
        self.run_section("Make the owner's key").await?;
        network.anvil.fund(self.owner()?, OWNER_WEI).await
    }

    /// The account of the key that the page has made for the owner.
    ///
    /// # Errors
    /// When there is none.
    pub fn owner(&self) -> Result<Address> {
        address_in(&self.guide.home().join("keystore/main.json"))
    }

    /// The folder that stands for `/`.
    #[must_use]
    pub fn root(&self) -> &Path {
        self.root.path()
    }

    /// Runs a section of the page, and returns what it printed.
    ///
    /// # Errors
    /// With that output and the daemon's log.
    pub async fn run_section(&mut self, heading: &str) -> Result<String> {
        self.guide.run_section(heading).await.with_context(|| self.log())
    }

    /// The daemon's `status`, once it answers.
    pub async fn status(&mut self) -> Option<Value> {
        serde_json::from_str(&self.guide.check(&format!("{} --json status", self.daemon)).await.ok()?).ok()
    }

    async fn wait_for(&mut self, what: &str, holds: impl Fn(&Value) -> bool) -> Result<()> {
        let start = Instant::now();
        while !self.status().await.is_some_and(|status| holds(&status)) {
            ensure!(start.elapsed() < STATUS_TIMEOUT, "waited in vain for {what}\n{}", self.log());
            tokio::time::sleep(Duration::from_millis(500)).await;
        }
        Ok(())
    }

    /// The daemon's log so far.
    #[must_use]
    pub fn log(&self) -> String {
        std::fs::read_to_string(self.root().join("log")).unwrap_or_default()
    }
}

impl Drop for GuideMachine {
    fn drop(&mut self) {
        if let Ok(pid) = std::fs::read_to_string(self.root().join("pid")) {
            let _ = Command::new("kill").args(["-9", pid.trim()]).output();
        }
    }
}

/// The containers, networks and volumes of a provider that a page has started. They are removed when this is dropped,
/// which has to be after the daemon has ended.
pub struct ProviderObjects {
    /// Their label in Docker.
    pub label: String,
    folder: PathBuf,
}

impl ProviderObjects {
    /// Those of this provider, whose data lie below `folder`.
    #[must_use]
    pub fn of(book: &AddressBook, provider: u32, folder: &Path) -> Self {
        Self { label: Engine::Docker.owner_selector(book, provider), folder: folder.to_owned() }
    }
}

impl Drop for ProviderObjects {
    fn drop(&mut self) {
        Engine::Docker.clear(&self.label, &self.folder);
    }
}

fn free_address() -> Result<String> {
    Ok(format!("127.0.0.1:{}", free_port()?))
}

fn address_in(key_file: &Path) -> Result<Address> {
    keystore::address(key_file)?.with_context(|| format!("{} names no address", key_file.display()))
}
