//! Liveness: repeats the manifest's request while a replica runs, and restarts one that keeps failing it.
//!
//! The probe is read from the container's labels, so it goes on after a restart of the provider.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use bollard::query_parameters::RestartContainerOptionsBuilder;
use iono_runtime::{EventKind, Live, RuntimeError, now};
use iono_tasks::Periodic;
use tokio_util::sync::{CancellationToken, DropGuard};
use tracing::Instrument as _;

use super::{Leases, probe};
use crate::engine::labels::Container;
use crate::engine::{Engine, ignore_missing};
use crate::events::Events;

/// How often the engine is asked which containers there are.
const LISTING_INTERVAL: Duration = Duration::from_secs(5);

impl Leases {
    /// Probes each container that has a liveness probe, until the future is dropped.
    pub(crate) async fn watch_liveness(&self) {
        let mut probers: HashMap<String, DropGuard> = HashMap::new();
        let mut rounds = Periodic::starting_after_pause(LISTING_INTERVAL);
        while rounds.next().await {
            let Ok(mut containers) = self.engine.containers(None).await else { continue };
            // No probe reaches a replica whose network is cut.
            containers.retain(|container| container.live.is_some() && !self.traffic.is_cut(container.lease));
            probers.retain(|id, _| containers.iter().any(|container| container.id == *id));
            for container in containers {
                let Some(live) = container.live.clone() else { continue };
                probers.entry(container.id.clone()).or_insert_with(|| self.start_prober(container, live));
            }
        }
    }

    fn start_prober(&self, container: Container, live: Live) -> DropGuard {
        let span = tracing::info_span!("lease", id = container.lease.0);
        let prober =
            Prober { engine: Arc::clone(&self.engine), events: Arc::clone(&self.events), container, live };
        let stop = CancellationToken::new();
        tokio::spawn(stop.clone().run_until_cancelled_owned(prober.run().instrument(span)));
        stop.drop_guard()
    }
}

/// What the probes have shown since a container's process last started.
#[derive(Debug, Default)]
struct ProbedRun {
    /// Start of the container's current run, in milliseconds since 1970.
    started_at: Option<u64>,
    /// Whether the run has been ready once, or its time to become ready is over. Only then does the liveness probe
    /// begin.
    has_loaded: bool,
    failures_in_a_row: u32,
}

/// Probes one container.
struct Prober {
    engine: Arc<Engine>,
    events: Arc<Events>,
    container: Container,
    live: Live,
}

impl Prober {
    async fn run(self) {
        let mut run = ProbedRun::default();
        // A container of an earlier release may have the label from its image, with any interval.
        let mut rounds = Periodic::starting_now(Duration::from_secs(self.live.every.max(1).into()));
        while rounds.next().await {
            if let Err(error) = self.probe(&mut run).await {
                tracing::warn!(lease = %self.container.lease, %error, "a replica's liveness probe is put off");
            }
        }
    }

    async fn probe(&self, run: &mut ProbedRun) -> Result<(), RuntimeError> {
        let started_at = self.events.history_of(&self.container).await?.started_at;
        if run.started_at != started_at {
            *run = ProbedRun { started_at, ..ProbedRun::default() };
        }
        run.has_loaded = run.has_loaded || self.has_loaded(started_at).await;
        if !run.has_loaded {
            return Ok(());
        }
        let limit = Duration::from_secs(self.live.timeout.into());
        let Err(why) = probe::request(&self.container, &self.live.http, limit).await else {
            run.failures_in_a_row = 0;
            return Ok(());
        };
        run.failures_in_a_row = run.failures_in_a_row.saturating_add(1);
        if run.failures_in_a_row >= self.live.failures && self.should_still_run(run).await? {
            self.restart(&why).await?;
            *run = ProbedRun::default();
        }
        Ok(())
    }

    async fn has_loaded(&self, started_at: Option<u64>) -> bool {
        let age = Duration::from_millis(started_at.map_or(0, |at| now().saturating_sub(at)));
        age > self.container.ready_within
            || probe::is_ready(&self.container, started_at, &self.events, probe::REQUEST_TIMEOUT).await
    }

    /// Whether the probed run is still the current one and should go on. A restart would also start a container that
    /// was stopped on purpose, and cut short the time that a process has to stop.
    async fn should_still_run(&self, run: &ProbedRun) -> Result<bool, RuntimeError> {
        let listed = self.engine.containers(Some(self.container.lease)).await?;
        let is_running = listed.iter().any(|one| one.id == self.container.id && one.is_running());
        let history = self.events.history_of(&self.container).await?;
        Ok(is_running
            && history.started_at == run.started_at
            && !history.stop_requested
            && !history.over_quota)
    }

    async fn restart(&self, why: &str) -> Result<(), RuntimeError> {
        let Self { container, live, .. } = self;
        let message = format!(
            "restarted by its liveness probe: GET {} on port {} {why}",
            live.http.path, live.http.port
        );
        let subject = Some((container.service.as_str(), container.replica));
        self.events.log.emit(container.lease, subject, EventKind::Unhealthy, message);
        let options = RestartContainerOptionsBuilder::default().t(container.grace).build();
        let docker = self.engine.docker_without_timeout()?;
        ignore_missing(docker.restart_container(&container.id, Some(options)).await)
    }
}
