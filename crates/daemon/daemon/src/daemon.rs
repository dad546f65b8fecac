//! Start and end of a daemon: telemetry, store, RPC and sender, and the shutdown of its tasks.

use std::time::Duration;

use alloy::primitives::Address;
use alloy::signers::local::PrivateKeySigner;
use anyhow::Result;
use iono_bindings::AddressBook;
use iono_chain::{ChainConfig, Follower, Rpc, Sender};
use iono_database::SharedStore;
use iono_telemetry::{Check, Health, Process, Shutdown};

use crate::follow::{ChainHandler, follow};
use crate::settings::Settings;

/// How long running tasks may take at shutdown.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(15);

/// The parts that every daemon has.
pub struct Daemon {
    /// Addresses of the contracts.
    pub book: AddressBook,
    /// The daemon's store, which it has claimed against other daemons.
    pub store: SharedStore,
    /// The chain's endpoints.
    pub rpc: Rpc,
    /// Sends with the hot key.
    pub sender: Sender,
    /// The hot key.
    pub key: PrivateKeySigner,
    /// What `/readyz` shows.
    pub health: Health,
    /// Fails until the daemon has followed the chain to its head.
    pub follower_check: Check,
    /// Begins at SIGTERM or SIGINT, or when a task panics.
    pub shutdown: Shutdown,
    chain: ChainConfig,
}

impl Daemon {
    /// Starts the parts. `fail_points` are the daemon's own, besides those of the chain crate.
    ///
    /// # Errors
    /// When a setting is wrong, or another process uses the key or the store.
    pub async fn start(settings: &impl Settings, fail_points: &[&str]) -> Result<Self> {
        let process = Process::start(settings.telemetry(), &[fail_points, iono_chain::FAIL_POINTS])?;
        let follower_check = process.health.check("follower");
        process.serve_health().await?;
        let Process { health, shutdown, .. } = process;

        let chain = settings.chain().clone();
        let mut book = chain.address_book()?;
        let key = settings.keys().open().await?;
        let store = settings.open_store().await?;
        let rpc = Rpc::connect(&chain, book.chain_id, health.check("rpc"))?;
        let sender =
            Sender::start(&rpc, store.clone(), key.clone(), &chain.sender, &health, &shutdown).await?;
        // The sender has locked the key by now. That comes first, since its error names the other process.
        store.claim().await?;
        iono_slots::verify_start_block(rpc.provider(), rpc.logs(), &mut book).await;
        Ok(Self { book, store, rpc, sender, key, health, follower_check, shutdown, chain })
    }

    /// Gives the logs of `contracts` to the handler until the shutdown. The store is bound to the first contract,
    /// so that one must be the same in every release.
    ///
    /// # Errors
    /// When the store cannot be read, or a task panicked.
    pub async fn run<H: ChainHandler>(self, contracts: Vec<Address>, handler: H) -> Result<()> {
        let first_block = self.book.start_block;
        let follower =
            Follower::new(&self.rpc, self.store.clone(), &self.chain, first_block, contracts).await?;
        let follower = if H::KEEPS_ALL_LOGS { follower.with_added_contracts() } else { follower };
        let task = follow(follower, handler, self.follower_check.clone(), self.shutdown.clone());
        self.shutdown.spawn("follower", task);
        self.drain().await
    }

    /// Waits for the shutdown, and then for the tasks.
    ///
    /// # Errors
    /// When a task panicked.
    pub async fn drain(self) -> Result<()> {
        self.shutdown.drain(DRAIN_TIMEOUT).await;
        tracing::info!("ended");
        Ok(self.shutdown.outcome()?)
    }
}
