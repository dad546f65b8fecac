//! One daemon behind an RPC endpoint that only it uses.

use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result};
use iono_testkit::{
    Anvil, Daemon, Fault, Program, PublicRpc, PublicSocket, Settings, TEST_TIMEOUT, binary, free_port, http,
};
use tokio::sync::Mutex;

use crate::ServiceDaemon;

/// The most blocks in one `eth_getLogs` on Alchemy's free plan.
const FREE_RANGE_BLOCKS: u64 = 10;

/// What an RPC service offers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RpcPlan {
    /// A WebSocket, and short ranges of logs.
    FreeWithSocket,
    /// Long ranges of logs, and no WebSocket.
    PaidWithoutSocket,
}

/// A daemon that can be started again and again.
pub struct Role {
    /// Its program.
    pub program: Program,
    /// It counts the daemon's requests.
    pub endpoint: PublicRpc,
    socket: Option<PublicSocket>,
    launcher: PathBuf,
    config: PathBuf,
    ready_url: String,
    daemon: Mutex<Option<Daemon>>,
}

impl Role {
    /// Takes over a daemon's configuration file, and has it name the endpoint.
    pub(super) async fn new(program: Program, config: PathBuf, anvil: &Anvil, plan: RpcPlan) -> Result<Self> {
        let telemetry = format!("127.0.0.1:{}", free_port()?);
        Settings::edit(&config, &format!("telemetry.listen = '{telemetry}'"))?;
        let ready_url = format!("http://{telemetry}/readyz");
        Self::behind_endpoint(program, binary(program.name())?, config, ready_url, anvil, plan).await
    }

    /// As [`Role::new`], for a daemon that runs so far.
    pub(super) async fn of_service(
        service: &mut ServiceDaemon,
        anvil: &Anvil,
        plan: RpcPlan,
    ) -> Result<Self> {
        service.kill().await;
        let launcher = service.launcher.clone();
        Self::behind_endpoint(service.program, launcher, service.config(), service.ready_url(), anvil, plan)
            .await
    }

    async fn behind_endpoint(
        program: Program,
        launcher: PathBuf,
        config: PathBuf,
        ready_url: String,
        anvil: &Anvil,
        plan: RpcPlan,
    ) -> Result<Self> {
        let endpoint = PublicRpc::to(&anvil.url()).await?;
        Settings::edit(&config, &format!("chain.rpc = ['{}']", endpoint.url()))?;
        let socket = match plan {
            RpcPlan::FreeWithSocket => Some(endpoint.socket_to(anvil.ws_url()).await?),
            RpcPlan::PaidWithoutSocket => None,
        };
        if let Some(socket) = &socket {
            Settings::edit(&config, &format!("chain.ws = '{}'", socket.url()))?;
        }
        Ok(Self { program, endpoint, socket, launcher, config, ready_url, daemon: Mutex::default() })
    }

    /// Changes the keys that this TOML has, for its next start.
    pub(super) fn configure(&self, changes: &str) -> Result<()> {
        Settings::edit(&self.config, changes)
    }

    /// The ports of its endpoint and its WebSocket.
    pub(super) fn rpc_ports(&self) -> Result<Vec<u16>> {
        let socket_url = self.socket.as_ref().map(PublicSocket::url);
        let urls = std::iter::once(self.endpoint.url()).chain(socket_url);
        urls.map(|url| Ok(url.rsplit(':').next().context("no port")?.parse()?)).collect()
    }

    /// Sets the time that each request takes.
    pub fn set_round_trip(&self, round_trip: Duration) {
        let short_ranges = self.socket.is_some().then_some(Fault::ShortRanges(FREE_RANGE_BLOCKS));
        let faults: Vec<Fault> = short_ranges.into_iter().chain([Fault::Latency(round_trip)]).collect();
        self.endpoint.misbehave(&faults);
    }

    /// Kills the daemon if it runs, and starts it. Returns the time until it is ready, which includes reaching the head.
    ///
    /// # Errors
    /// With its log when it does not become ready.
    pub async fn restart(&self) -> Result<Duration> {
        let mut running = self.daemon.lock().await;
        if let Some(mut daemon) = running.take() {
            daemon.kill().await?;
        }
        let started = Instant::now();
        let mut daemon =
            Daemon::launch(&self.launcher).arg("--config").arg(&self.config).arg("run").start()?;
        daemon.ready(&self.ready_url, TEST_TIMEOUT).await?;
        *running = Some(daemon);
        Ok(started.elapsed())
    }

    /// Whether its `/readyz` passes now.
    pub async fn is_ready(&self) -> bool {
        http::get(&self.ready_url).await.is_ok_and(|answer| answer.status().is_success())
    }

    /// The log since its last start.
    pub async fn log(&self) -> String {
        self.daemon.lock().await.as_ref().map(Daemon::logs).unwrap_or_default()
    }
}
