//! The container of one replica, from its creation to its removal. An update of a service calls this for each replica.
//!
//! A container's `spec` is a hash of its settings. An *apply* makes a lease's containers match its manifest. A stopped
//! container is *hindered* if it should run and could not be started, so that its last exit is not the end of its work.

use std::net::Ipv4Addr;
use std::time::Duration;

use bollard::models::{ContainerSummaryStateEnum as State, Mount};
use bollard::query_parameters::{StartContainerOptions, StopContainerOptionsBuilder};
use futures::future::try_join_all;
use iono_primitives::LeaseId;
use iono_runtime::{EventKind, ExitReason, RestartPolicy, RuntimeError, Service, Workload};
use iono_telemetry::fail_point;

use super::{Leases, probe, spec};
use crate::engine::labels::Container;
use crate::engine::{ignore_missing, to_runtime_error};
use crate::events::ContainerHistory;
use crate::images::Image;
use crate::sandbox::is_gvisor;
use crate::subnets::Ipv4Network;

/// Seconds that a process without `stop_grace` has to stop before it is killed. One that writes to a persistent volume,
/// such as a database, gets the longer time to save its data. A drained web server needs only the shorter one.
const STOP_TIMEOUT_WITH_DATA: i32 = 30;
const STOP_TIMEOUT: i32 = 2;
/// Seconds beyond a container's grace period in which the engine has to report that it has stopped.
const ENGINE_STOP_MARGIN: u64 = 30;

/// What the replicas of a service are created from.
pub(super) struct ServiceVersion<'a> {
    pub(super) workload: &'a Workload,
    pub(super) service: &'a Service,
    pub(super) image: Image,
}

impl Leases {
    /// Prepares what a replica's container mounts: its volumes, its secrets, and the file that exists only while the
    /// firewall's rules are set.
    async fn prepare_mounts(
        &self,
        version: &ServiceVersion<'_>,
        replica: u32,
        spec: &str,
    ) -> Result<Vec<Mount>, RuntimeError> {
        let ServiceVersion { workload, service, image } = version;
        let mut mounts = self.volumes.prepare(workload.lease, service, image, replica, spec).await?;
        mounts.extend(self.secrets.write(workload.lease, service, spec, &image.user)?);
        mounts.extend(self.guard.marker_mount().await?);
        Ok(mounts)
    }

    /// Creates a replica's container, with its volumes and secrets.
    pub(super) async fn create(
        &self,
        version: &ServiceVersion<'_>,
        replica: u32,
        spec: &str,
        address: Ipv4Addr,
    ) -> Result<Container, RuntimeError> {
        let ServiceVersion { workload, service, image } = version;
        let service_of_replica = spec::replica_service(service, replica);
        let mounts = self.prepare_mounts(version, replica, spec).await?;
        let mut container = Container {
            id: String::new(),
            lease: workload.lease,
            service: service.name.clone(),
            replica,
            address,
            spec: spec.to_owned(),
            manifest_hash: workload.manifest_hash.clone(),
            image: service.image.clone(),
            image_id: image.id.clone(),
            digest: image.digest.clone(),
            ports: service.ports.clone(),
            is_sealed: service.sealed,
            ready_within: service.ready_within,
            restart: service.restart,
            http_probe: service.http_probe().cloned(),
            probe_host: service.compose_behaviour().ready_host,
            live: service.live.clone(),
            is_sandboxed: self.specs.sandbox(service).is_some(),
            has_gpus: service.limits.gpus > 0,
            grace: match service.stop_grace {
                Some(grace) => i32::try_from(grace.as_secs()).unwrap_or(i32::MAX),
                None if service.can_overlap() => STOP_TIMEOUT,
                None => STOP_TIMEOUT_WITH_DATA,
            },
            quota: u64::from(service.limits.ephemeral_mib) << 20,
            state: State::CREATED,
            // It counts as newer than every container that the engine has listed.
            created: i64::MAX,
            mounts: Vec::new(),
        };
        let name = self.engine.names.container(workload.lease, &service.name, replica, spec);
        let gpus = self.gpu_access(&service_of_replica).await?;
        let mut body = self.specs.create_body(&service_of_replica, image, &container, mounts, gpus);
        if let Some(sandbox) = self.specs.sandbox(service)
            && is_gvisor(sandbox, &self.engine.info().await?)
        {
            body.host_config.iter_mut().for_each(spec::limit_processes_in_gvisor);
        }
        container.id = self.engine.create_container(&name, body).await.map_err(|error| match error {
            // An image can cause this too, for example with a working directory that is a file.
            RuntimeError::Engine(reason) => {
                RuntimeError::CannotStart { service: service.name.clone(), reason }
            }
            other => other,
        })?;
        fail_point("docker.after_create");
        let subject = Some((service.name.as_str(), replica));
        self.events.log.emit(
            workload.lease,
            subject,
            EventKind::Created,
            format!("created from {}", image.digest),
        );
        Ok(container)
    }

    /// Starts an existing container and waits until it is ready. False when it ended as intended, or was stopped for
    /// its disk use and needs a new manifest or a restart.
    pub(super) async fn start(
        &self,
        version: &ServiceVersion<'_>,
        container: &Container,
    ) -> Result<bool, RuntimeError> {
        if self.has_ended(container).await? {
            return Ok(false);
        }
        match container.state {
            State::RUNNING | State::RESTARTING => {}
            State::PAUSED => self.engine.resume(&container.id).await?,
            _ => {
                // Only a container that the engine has listed has `mounts`. It is from an earlier apply, and its
                // volumes and secrets may be missing, as after a reboot.
                if !container.mounts.is_empty() {
                    self.prepare_mounts(version, container.replica, &container.spec).await?;
                }
                self.start_process(container).await?;
            }
        }
        self.wait_ready(container).await?;
        Ok(true)
    }

    /// Removes the containers that cannot start, since their network was removed and now has other addresses. Returns
    /// the rest.
    pub(super) async fn discard_outside(
        &self,
        subnet: Ipv4Network,
        containers: Vec<Container>,
    ) -> Result<Vec<Container>, RuntimeError> {
        let mut kept = Vec::new();
        for container in containers {
            if subnet.contains(container.address)
                || container.is_running()
                || self.has_ended(&container).await?
            {
                kept.push(container);
            } else {
                self.discard(&container).await?;
            }
        }
        Ok(kept)
    }

    /// Whether a container stands still because it could not be started.
    pub(super) fn awaits_start(&self, container: &Container, history: &ContainerHistory) -> bool {
        if container.state != State::EXITED {
            return false;
        }
        let has_failed_start = history.last_exit.as_ref().is_some_and(|exit| {
            let was_started_since = history.started_at.is_some_and(|started_at| started_at > exit.at);
            exit.reason == ExitReason::CannotStart && !was_started_since
        });
        self.events.histories.is_hindered(&container.id) || has_failed_start
    }

    /// Marks a lease's stopped containers as hindered after a failed apply, so that their last exit is not taken for
    /// the end of their work.
    pub(super) async fn note_not_started(&self, lease: LeaseId) -> Result<(), RuntimeError> {
        for container in self.engine.containers(Some(lease)).await? {
            // Only containers with the policy `always` need the mark. Others are started again only after a failure, so
            // their last exit never looks like a success.
            let should_run = container.state == State::EXITED && container.restart == RestartPolicy::Always;
            if should_run && !self.has_ended(&container).await? {
                self.events.histories.record_hindrance(&container.id);
            }
        }
        Ok(())
    }

    /// Whether a container has ended and must not be started again.
    pub(super) async fn has_ended(&self, container: &Container) -> Result<bool, RuntimeError> {
        if container.state != State::EXITED {
            return Ok(false);
        }
        let history = self.events.history_of(container).await?;
        if self.awaits_start(container, &history) {
            return Ok(false);
        }
        let Some(exit) = history.last_exit else { return Ok(false) };
        Ok(match exit.reason {
            ExitReason::DiskQuota => true,
            ExitReason::Completed => container.restart != RestartPolicy::Always,
            _ => container.restart == RestartPolicy::Never,
        })
    }

    async fn start_process(&self, container: &Container) -> Result<(), RuntimeError> {
        let started =
            self.engine.docker()?.start_container(&container.id, None::<StartContainerOptions>).await;
        started.map_err(|error| self.start_error(container, to_runtime_error(error)))?;
        fail_point("docker.after_start");
        Ok(())
    }

    /// Turns the engine's refusal to start a container into [`RuntimeError::CannotStart`], and records that the
    /// container should be running.
    pub(super) fn start_error(&self, container: &Container, error: RuntimeError) -> RuntimeError {
        match error {
            // The message quotes the tenant's command, so even its words about a full disk prove nothing.
            RuntimeError::NoSpace(reason)
            | RuntimeError::Engine(reason)
            | RuntimeError::NotFound(reason)
            | RuntimeError::Refused(reason) => {
                if reason.contains("network") {
                    // The network was removed by somebody: the next apply creates it again.
                    self.networks.forget(container.lease);
                }
                self.events.histories.record_hindrance(&container.id);
                RuntimeError::CannotStart { service: container.service.clone(), reason }
            }
            other => other,
        }
    }

    /// Waits until a container is ready.
    pub(super) async fn wait_ready(&self, container: &Container) -> Result<(), RuntimeError> {
        probe::wait_ready(container, &self.engine, &self.events, &self.lease_locks).await
    }

    /// Sends a container its image's stop signal, and kills it after its grace period.
    pub(super) async fn stop_process(&self, container: &Container) -> Result<(), RuntimeError> {
        if !matches!(container.state, State::RUNNING | State::RESTARTING | State::PAUSED) {
            return Ok(());
        }
        self.events.histories.mark_planned_stop(&container.id);
        let options = StopContainerOptionsBuilder::default().t(container.grace).build();
        let docker = self.engine.docker_without_timeout()?;
        let limit = Duration::from_secs(u64::try_from(container.grace).unwrap_or(0) + ENGINE_STOP_MARGIN);
        let stopped = tokio::time::timeout(limit, docker.stop_container(&container.id, Some(options))).await;
        ignore_missing(stopped.map_err(|_| RuntimeError::Engine("a container does not stop".to_owned()))?)
    }

    /// Stops a container, saves its last log lines, and removes it.
    pub(super) async fn stop_and_discard(&self, old: &Container) -> Result<(), RuntimeError> {
        self.stop_process(old).await?;
        self.logs.keep(old).await;
        self.discard(old).await
    }

    /// Stops and discards a container whose place a newer one takes, and records that in the lease's events.
    pub(super) async fn discard_replaced(&self, old: &Container) -> Result<(), RuntimeError> {
        self.stop_and_discard(old).await?;
        let subject = Some((old.service.as_str(), old.replica));
        self.events.log.emit(old.lease, subject, EventKind::Replaced, "replaced by a newer generation");
        Ok(())
    }

    /// Removes a container in any state, with its ephemeral volumes.
    pub(super) async fn discard(&self, container: &Container) -> Result<(), RuntimeError> {
        self.engine.remove_container(&container.id).await?;
        self.events.histories.forget(&container.id);
        self.volumes.remove_ephemeral(container).await
    }

    /// Removes these containers in parallel.
    pub(super) async fn discard_all(&self, containers: &[Container]) -> Result<(), RuntimeError> {
        try_join_all(containers.iter().map(|container| self.discard(container))).await.map(drop)
    }
}
