//! The market that most end-to-end tests start from (a chain, a matchmaker, a running provider and a funded
//! tenant), with checks of its state.

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use iono_bindings::LeaseWords;
use iono_primitives::{LeaseId, LeaseState};
use iono_testkit::{balances, eventually};

use crate::cli::{number, text};
use crate::{Iono, Matchmaker, Network, ProviderPlan, TestProvider, hello};

/// Longest time that one step may take on a busy machine.
pub const TEST_TIMEOUT: Duration = Duration::from_secs(60);

/// A market with one provider.
pub struct Market {
    /// The chain and its contracts.
    pub network: Network,
    /// Resolves the orders.
    pub matchmaker: Matchmaker,
    /// Serves the leases.
    pub provider: TestProvider,
    /// Has a key and 100 test dollars.
    pub tenant: Iono,
}

impl Market {
    /// A market with a provider of two cores.
    ///
    /// # Errors
    /// When a part does not start.
    pub async fn open() -> Result<Self> {
        Box::pin(Self::open_on(Network::start().await?, ProviderPlan::new("fair"))).await
    }

    /// A market on a network with changed settings, and with the given provider.
    ///
    /// # Errors
    /// When a part does not start.
    pub async fn open_on(mut network: Network, plan: ProviderPlan) -> Result<Self> {
        hello::build(network.engine).await?;
        let matchmaker = network.matchmaker("matchmaker").await?;
        let provider = network.running_provider(plan).await?;
        let tenant = network.tenant("tenant").await?;
        Ok(Self { network, matchmaker, provider, tenant })
    }

    /// Deploys `examples/hello.yaml` with a nonce; gives the lease and its URL.
    ///
    /// # Errors
    /// With the command's output when it fails.
    pub async fn deploy(&self, nonce: &str) -> Result<(u64, String)> {
        let manifest = hello::manifest(self.network.dir(), nonce, 1)?;
        let deployed = self.tenant.json(&["deploy", &manifest, "--token", "1"]).await?;
        Ok((number(&deployed, "/lease")?, text(&deployed, "/urls/0")?))
    }

    /// A lease's terms and state on chain.
    ///
    /// # Errors
    /// When the chain does not answer.
    pub async fn lease_words(&self, lease: u64) -> Result<LeaseWords> {
        self.network.lease(LeaseId(lease)).await
    }

    /// A lease's state on chain.
    ///
    /// # Errors
    /// As [`Market::lease_words`].
    pub async fn state(&self, lease: u64) -> Result<Option<LeaseState>> {
        Ok(self.lease_words(lease).await?.lease_state())
    }

    /// Waits until a lease has this state on chain.
    ///
    /// # Errors
    /// With the daemons' logs when it does not reach the state in time.
    pub async fn until_state(&self, lease: u64, state: LeaseState) -> Result<()> {
        let logs =
            || format!("provider:\n{}\nmatchmaker:\n{}", self.provider.log(), self.matchmaker.daemon.logs());
        self.network.until_lease(LeaseId(lease), state).await.with_context(logs)?;
        Ok(())
    }

    /// Ids of a lease's containers, including stopped ones.
    ///
    /// # Errors
    /// When the engine fails.
    pub async fn containers(&self, lease: u64) -> Result<Vec<String>> {
        self.provider.engine.containers(&self.provider.label, lease).await
    }

    /// Closes a lease, and waits until nothing of it is left in the engine.
    ///
    /// # Errors
    /// With the command's output when it fails, or when something is left.
    pub async fn close(&self, lease: u64) -> Result<()> {
        self.tenant.json(&["close", &lease.to_string()]).await?;
        self.until_removed(lease).await
    }

    /// Waits until the engine has no container, network or volume of a lease.
    ///
    /// # Errors
    /// When something is left.
    pub async fn until_removed(&self, lease: u64) -> Result<()> {
        let (engine, owner) = (self.provider.engine, &self.provider.label);
        let gone = || async { engine.objects(owner, Some(lease)).await.ok()?.is_empty().then_some(()) };
        eventually("an empty engine", TEST_TIMEOUT, gone).await
    }

    /// Checks for every token that the escrow's balance equals the sum of all balances.
    ///
    /// # Errors
    /// Shows the balances of a token whose sums differ.
    pub async fn check_accounts(&self) -> Result<()> {
        for balances in balances::all(self.network.anvil.provider(), &self.network.book).await? {
            ensure!(balances.unaccounted() == 0, "{balances:?}");
        }
        Ok(())
    }
}
