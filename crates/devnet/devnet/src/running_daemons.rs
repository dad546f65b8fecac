//! Starts daemons, starts them again when they end, and stops them.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use futures::future::{join_all, try_join_all};
use iono_error::{ErrorContext as _, ErrorKind, Result};
use iono_tasks::{Backoff, Periodic};
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

use crate::folder::Folder;
use crate::process::Process;
use crate::status::{StatusFile, log};
use crate::supervised::Supervised;
use crate::{daemon, logs};

/// The time that a daemon gets to end by itself.
pub(crate) const STOP_GRACE_PERIOD: Duration = Duration::from_secs(20);
/// Timeout for a daemon to become ready. A provider first reads all blocks that it has missed, on a machine that starts
/// a dozen programs.
const READY_TIMEOUT: Duration = Duration::from_secs(180);
const PROBE_PAUSE: Duration = Duration::from_millis(200);
const RESTARTS: Backoff = Backoff::doubling(Duration::from_secs(1), Duration::from_secs(15));
/// A daemon that ends this often while it starts will not become ready.
const MAX_EXITS_AT_START: u32 = 2;

pub(crate) struct RunningDaemons {
    folder: Folder,
    status: StatusFile,
    by_name: BTreeMap<String, Running>,
}

struct Running {
    daemon: Supervised,
    stop: CancellationToken,
    keeper: JoinHandle<()>,
}

impl Running {
    async fn stop(&mut self) {
        self.stop.cancel();
        if !self.keeper.is_finished() {
            let _ = (&mut self.keeper).await;
        }
    }
}

impl RunningDaemons {
    pub(crate) fn new(folder: Folder, status: StatusFile) -> Self {
        Self { folder, status, by_name: BTreeMap::new() }
    }

    /// Starts the daemons that do not run with this configuration, and waits until all are ready.
    pub(crate) async fn run(&mut self, daemons: &[Supervised]) -> Result<()> {
        for daemon in daemons {
            match self.by_name.get_mut(&daemon.name) {
                Some(running) if running.daemon == *daemon => continue,
                Some(outdated) => outdated.stop().await,
                None => {}
            }
            self.start(daemon);
        }
        let client = daemon::local_client()?;
        try_join_all(daemons.iter().map(|daemon| self.wait_until_ready(&client, daemon))).await?;
        Ok(())
    }

    pub(crate) async fn stop_all(&mut self) {
        join_all(self.by_name.values_mut().map(Running::stop)).await;
    }

    fn start(&mut self, daemon: &Supervised) {
        self.status.update_daemon(&daemon.name, |status| status.ready_url.clone_from(&daemon.ready_url));
        let stop = CancellationToken::new();
        let keeper = Keeper {
            daemon: daemon.clone(),
            folder: self.folder.clone(),
            status: self.status.clone(),
            stop: stop.clone(),
        };
        let running = Running { daemon: daemon.clone(), stop, keeper: tokio::spawn(keeper.keep_running()) };
        self.by_name.insert(daemon.name.clone(), running);
    }

    async fn wait_until_ready(&self, client: &reqwest::Client, daemon: &Supervised) -> Result<()> {
        let name = &daemon.name;
        let earlier_exits = self.status.exits_of(name);
        let start = Instant::now();
        let mut probes = Periodic::starting_now(PROBE_PAUSE);
        while probes.next().await {
            let Err(reason) = daemon::probe(client, &daemon.ready_url).await else { break };
            if self.status.exits_of(name) >= earlier_exits + MAX_EXITS_AT_START {
                return Err(logs::error_with_log(&self.folder, name, &format!("{name} does not start:")));
            }
            if start.elapsed() > READY_TIMEOUT {
                let what_happened = format!("{name} does not become ready ({reason}):");
                return Err(logs::error_with_log(&self.folder, name, &what_happened));
            }
        }
        Ok(())
    }
}

/// Keeps one daemon running until it is told to stop.
struct Keeper {
    daemon: Supervised,
    folder: Folder,
    status: StatusFile,
    stop: CancellationToken,
}

impl Keeper {
    async fn keep_running(self) {
        let name = &self.daemon.name;
        let mut restarts = RESTARTS.start().until(&self.stop);
        loop {
            match self.run_once().await {
                Ok(None) => return,
                Ok(Some(exit)) => log(&format!("{name} has ended ({exit}), and is started again")),
                Err(error) => log(&error.message),
            }
            self.status.update_daemon(name, |status| status.exits += 1);
            if !restarts.wait().await {
                return;
            }
        }
    }

    /// Runs the daemon once. Returns how it has ended, or `None` if it was told to.
    async fn run_once(&self) -> Result<Option<std::process::ExitStatus>> {
        let name = &self.daemon.name;
        let mut command = self.daemon.command()?;
        command.stdout(logs::append_to(&self.folder, name)?);
        command.stderr(logs::append_to(&self.folder, name)?);
        let mut child = command.spawn().or_fail(ErrorKind::Setup, format_args!("cannot start {name}"))?;
        let process = child.id().and_then(Process::find);
        self.status.update_daemon(name, |status| status.process.clone_from(&process));

        if let Some(exit) = self.stop.run_until_cancelled(child.wait()).await {
            return exit.map(Some).or_fail(ErrorKind::Failed, format_args!("cannot wait for {name}"));
        }
        if let Some(process) = process {
            process.end(STOP_GRACE_PERIOD).await;
        }
        let _ = child.wait().await;
        Ok(None)
    }
}
