//! Creates, updates, observes and removes leases with the runtime's other parts.
//!
//! `apply` brings a whole lease to its desired state. For each service it calls `rollout`, which calls `replica` for
//! each container.
//!
//! This file has the other operations on a whole lease: restart, stop and removal.

mod apply;
mod check_workload;
mod data;
mod gpus;
mod kept;
mod liveness;
mod observe;
mod open_files;
mod outdated;
mod probe;
mod replica;
mod rollout;
mod spec;
mod trial;

use std::collections::HashMap;
use std::sync::Arc;

use bollard::query_parameters::RestartContainerOptionsBuilder;
use futures::future::try_join_all;
use iono_primitives::LeaseId;
use iono_runtime::{ExitReason, LeaseLocks, RuntimeError, Workload};
use iono_telemetry::fail_point;
use parking_lot::Mutex;

use crate::engine::{Engine, to_runtime_error};
use crate::events::Events;
use crate::guard::Guard;
use crate::image_files::INSPECTION_KIND;
use crate::images::Images;
use crate::logs::Logs;
use crate::manifests::Manifests;
use crate::network::Networks;
use crate::secrets::Secrets;
use crate::traffic::Traffic;
use crate::volumes::Volumes;
pub(crate) use gpus::cdi_cards;
pub(crate) use spec::Specs;

/// The parts of the runtime that the work on a lease needs.
#[derive(Debug)]
pub(crate) struct Leases {
    pub(crate) engine: Arc<Engine>,
    pub(crate) events: Arc<Events>,
    /// The firewall rules that keep containers away from private networks, the host and other leases.
    pub(crate) guard: Arc<Guard>,
    /// Finds or fetches the image of each service.
    pub(crate) images: Images,
    /// A lock for each lease, which a restart or a removal holds.
    pub(crate) lease_locks: Arc<LeaseLocks>,
    pub(crate) logs: Arc<Logs>,
    /// The stored, encrypted manifests of leases.
    pub(crate) manifests: Arc<Manifests>,
    /// The bridge network of each lease.
    pub(crate) networks: Networks,
    /// The files with the secrets of leases, which are only in memory.
    pub(crate) secrets: Secrets,
    /// Turns a service into the engine's settings for one replica.
    pub(crate) specs: Specs,
    pub(crate) traffic: Arc<Traffic>,
    pub(crate) volumes: Arc<Volumes>,
    /// The workloads that this process applied last. The engine's state takes precedence.
    pub(crate) applied: Mutex<HashMap<LeaseId, Arc<Workload>>>,
}

impl Leases {
    fn applied(&self, lease: LeaseId) -> Option<Arc<Workload>> {
        self.applied.lock().get(&lease).cloned()
    }

    /// Bytes of all volumes of one replica, if this process applied the lease.
    pub(crate) fn volume_bytes(&self, lease: LeaseId, service: &str) -> Option<u64> {
        let workload = self.applied(lease)?;
        let service = workload.services.iter().find(|known| known.name == service)?;
        Some(service.volumes.iter().map(|volume| u64::from(volume.size_mib) << 20).sum())
    }

    /// Restarts the containers of one service, or of all, one after the other. It fails if one of their volumes is gone.
    /// See [`iono_runtime::Runtime::restart`].
    pub(crate) async fn restart(&self, lease: LeaseId, service: Option<&str>) -> Result<(), RuntimeError> {
        let _lock = self.lease_locks.lock(lease).await;
        let docker = self.engine.docker_without_timeout()?;
        let containers = self.engine.find_containers(lease, service, None).await?;
        let applied = self.applied(lease);
        self.volumes.verify(lease, |volume| service.is_none_or(|name| volume.service == name)).await?;
        for container in containers {
            // A container whose mounts or GPU devices are outdated is removed instead. The next apply creates a new one.
            if self.remove_if_outdated(&container, applied.as_deref()).await? {
                continue;
            }
            let history = self.events.history_of(&container).await?;
            if history.last_exit.is_some_and(|exit| exit.reason == ExitReason::DiskQuota)
                && !container.is_running()
            {
                // Its disk is still full, so it is removed, after its last log lines are saved. The next apply creates a
                // new container.
                self.logs.keep(&container).await;
                self.discard(&container).await?;
                continue;
            }
            if container.is_running() {
                self.events.histories.mark_planned_stop(&container.id);
            }
            let options = RestartContainerOptionsBuilder::default().t(container.grace).build();
            tokio::select! {
                restarted = docker.restart_container(&container.id, Some(options)) => {
                    restarted.map_err(|error| self.start_error(&container, to_runtime_error(error)))?;
                }
                () = self.lease_locks.wait_for_removal(lease) => break,
            }
            self.wait_ready(&container).await?;
        }
        Ok(())
    }

    /// Stops the processes of one service's containers. See [`iono_runtime::Runtime::stop`].
    pub(crate) async fn stop(&self, lease: LeaseId, service: &str) -> Result<(), RuntimeError> {
        let containers = self.engine.containers(Some(lease)).await?;
        let of_service = containers.iter().filter(|container| container.service == service);
        try_join_all(of_service.map(|container| self.stop_process(container))).await.map(drop)
    }

    /// See [`iono_runtime::Runtime::remove`]. Containers go first and the stored manifest last, so that what is left
    /// after a crash can still be found.
    pub(crate) async fn remove(&self, lease: LeaseId) -> Result<(), RuntimeError> {
        let _lock = self.lease_locks.lock_for_removal(lease).await;
        // Readers are the containers through which the lease's volumes were read.
        tokio::try_join!(self.remove_containers(lease), self.remove_readers(lease))?;
        fail_point("docker.mid_remove");
        tokio::try_join!(self.remove_network_and_files(lease), self.volumes.remove_lease(lease))?;
        self.manifests.remove(lease).await?;
        self.forget(lease);
        Ok(())
    }

    /// See [`iono_runtime::Runtime::remove_except_volumes`].
    pub(crate) async fn remove_except_volumes(&self, lease: LeaseId) -> Result<(), RuntimeError> {
        let _lock = self.lease_locks.lock_for_removal(lease).await;
        self.remove_containers(lease).await?;
        self.remove_network_and_files(lease).await?;
        self.forget(lease);
        Ok(())
    }

    async fn remove_containers(&self, lease: LeaseId) -> Result<(), RuntimeError> {
        self.discard_all(&self.engine.containers(Some(lease)).await?).await?;
        // Left by a run that was killed while it inspected an image.
        for left in self.engine.containers_of_kind(Some(lease), INSPECTION_KIND).await? {
            self.engine.remove_container(&left.id.unwrap_or_default()).await?;
        }
        Ok(())
    }

    /// Removes the network with its rules, secret files and saved logs.
    async fn remove_network_and_files(&self, lease: LeaseId) -> Result<(), RuntimeError> {
        tokio::try_join!(self.networks.remove(lease), self.guard.remove_lease(lease))?;
        self.traffic.remove(lease).await?;
        self.secrets.remove(lease)?;
        self.logs.remove(lease)
    }

    /// Drops everything that is known of a lease.
    fn forget(&self, lease: LeaseId) {
        self.applied.lock().remove(&lease);
        self.networks.forget(lease);
        self.events.log.forget(lease);
        self.lease_locks.forget(lease);
    }
}
