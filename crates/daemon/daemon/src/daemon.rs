//! Start and end of a daemon: telemetry, store, RPC and sender, and the shutdown of its tasks.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::SeqCst;
use std::time::Duration;

use alloy::primitives::Address;
use alloy::signers::local::PrivateKeySigner;
use anyhow::{Context as _, Result, ensure};
use iono_bindings::AddressBook;
use iono_chain::succession::warn_of_successor;
use iono_chain::{ChainConfig, Follower, Rpc, Sender};
use iono_database::SharedStore;
use iono_telemetry::{Check, Health, Process, Shutdown};

use crate::data_folder::{DataFolder, leave_trace_on_chain};
use crate::follow::{ChainHandler, follow};
use crate::program::StartAgain;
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
    has_lost_folder: Arc<AtomicBool>,
}

impl Daemon {
    /// Starts the parts. `fail_points` are the daemon's own, besides those of the chain crate.
    ///
    /// # Errors
    /// When a setting is wrong, or another process uses the key or the store.
    pub async fn start(settings: &impl Settings, fail_points: &[&str]) -> Result<Self> {
        Self::start_in(None, settings, fail_points).await
    }

    /// Like [`Daemon::start`], but waits until the folder may be used, and writes nothing before. If the folder goes
    /// away later, the daemon ends, and [`program::run`](crate::program::run) starts it again to wait here. Open files
    /// do not survive the remounting of their disk, so a daemon could not simply go on.
    ///
    /// # Errors
    /// As [`Daemon::start`], and when the daemon is asked to end while it waits.
    pub async fn start_in(
        folder: Option<DataFolder>,
        settings: &impl Settings,
        fail_points: &[&str],
    ) -> Result<Self> {
        let process = Process::start(settings.telemetry(), &[fail_points, iono_chain::FAIL_POINTS])?;
        let follower_check = process.health.check("follower");
        process.serve_health().await?;
        let Process { health, shutdown, .. } = process;

        let chain = settings.chain().clone();
        let mut book = chain.address_book()?;
        let key = settings.keys().open().await?;
        let rpc = Rpc::connect(&chain, book.chain_id, health.check("rpc"))?;
        let has_lost_folder = match &folder {
            Some(folder) => open_and_watch(folder.clone(), key.address(), &rpc, &health, &shutdown).await?,
            None => Arc::default(),
        };
        let store = settings.open_store().await?;
        let sender =
            Sender::start(&rpc, store.clone(), key.clone(), &chain.sender, &health, &shutdown).await?;
        // Starting the sender has locked the hot key. The store is claimed only after that, so that a second daemon
        // fails at the key's lock, whose error names the process that holds it.
        store.claim().await?;
        iono_slots::verify_start_block(rpc.provider(), rpc.logs(), &mut book).await;
        book.add_installed_stages(rpc.provider()).await.context("cannot look for the market's stages")?;
        shutdown.spawn_cancellable("successor", warn_of_successor(rpc.provider().clone(), book.clone()));
        let daemon =
            Self { book, store, rpc, sender, key, health, follower_check, shutdown, chain, has_lost_folder };
        if folder.is_some() {
            daemon.note_first_start();
        }
        Ok(daemon)
    }

    /// Makes sure that the hot key has sent a transaction. That proves on the chain that this daemon has run, so a
    /// later start takes missing state for lost, and not for a first start. [`Daemon::start_in`] does this for a daemon
    /// with a folder. A daemon whose state is elsewhere calls it once it has created that state.
    pub fn note_first_start(&self) {
        let trace = leave_trace_on_chain(self.rpc.clone(), self.sender.clone());
        self.shutdown.spawn_cancellable("first start", trace);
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
    /// When a task panicked, or the folder is gone. Return the error from the program.
    pub async fn drain(self) -> Result<()> {
        self.shutdown.drain(DRAIN_TIMEOUT).await;
        tracing::info!("ended");
        ensure!(!self.has_lost_folder.load(SeqCst), StartAgain);
        Ok(self.shutdown.outcome()?)
    }
}

/// Waits for the folder. When it goes away later, the returned flag is set and the shutdown begins.
async fn open_and_watch(
    folder: DataFolder,
    account: Address,
    rpc: &Rpc,
    health: &Health,
    shutdown: &Shutdown,
) -> Result<Arc<AtomicBool>> {
    let check = health.check("data_dir");
    let stop = shutdown.token();
    let opened = stop.run_until_cancelled(folder.open(account, rpc, &check)).await;
    let opened = opened.with_context(|| format!("ended while waiting for {}", folder.path.display()))??;

    let is_gone = Arc::new(AtomicBool::new(false));
    let flag = Arc::clone(&is_gone);
    shutdown.spawn_cancellable("data_dir", async move {
        folder.wait_until_gone(opened).await;
        check.fail(format!(
            "the data in {} is gone; the daemon starts again to wait for it",
            folder.path.display()
        ));
        flag.store(true, SeqCst);
        stop.cancel();
    });
    Ok(is_gone)
}
