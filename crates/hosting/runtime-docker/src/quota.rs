//! The disk watch: this engine's storage driver does not limit writable layers, so they are measured, and a
//! container that exceeds its limit is stopped, with that reason. Between two measurements it can write more;
//! shorten the interval where disks are fast and small. Images beyond their limit are removed as well.

use std::collections::HashMap;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use bollard::models::{ContainerUpdateBody, RestartPolicy, RestartPolicyNameEnum};
use bollard::query_parameters::KillContainerOptions;
use iono_runtime::{EventKind, ExitReason, RuntimeError};
use parking_lot::Mutex;
use tokio::time::Instant;

use crate::engine::labels::Container;
use crate::engine::{Engine, ignore_missing, to_runtime_error};
use crate::events::Events;
use crate::guard::Guard;
use crate::image_space::ImageSpace;
use crate::volumes::Volumes;

/// Interval between two checks of the egress guard.
const GUARD_CHECK_INTERVAL: Duration = Duration::from_secs(60);

/// Smaller limits are not enforced: the engine writes a little for every container.
const MIN_LIMIT: u64 = 1 << 20;
/// Files on the host that the engine creates for each container, and that the container can write to.
const ENGINE_FILES: [&str; 3] = ["hosts", "hostname", "resolv.conf"];

/// Measures and enforces disk limits.
#[derive(Debug)]
pub(crate) struct DiskWatch {
    engine: Arc<Engine>,
    events: Arc<Events>,
    volumes: Arc<Volumes>,
    image_space: Arc<ImageSpace>,
    /// Bytes in the writable layers of running containers at the last measurement.
    layer_bytes: AtomicU64,
    /// Bytes that counted against the limit of each of them.
    used: Mutex<HashMap<String, u64>>,
}

impl DiskWatch {
    pub(crate) fn new(
        engine: Arc<Engine>,
        events: Arc<Events>,
        volumes: Arc<Volumes>,
        image_space: Arc<ImageSpace>,
    ) -> Self {
        Self { engine, events, volumes, image_space, layer_bytes: AtomicU64::new(0), used: Mutex::default() }
    }

    /// Bytes in the writable layers of running containers at the last measurement.
    pub(crate) fn layer_bytes(&self) -> u64 {
        self.layer_bytes.load(Ordering::Relaxed)
    }

    /// Bytes that counted against a container's limit at the last measurement.
    pub(crate) fn used_by(&self, container: &Container) -> Option<u64> {
        self.used.lock().get(&container.id).copied()
    }

    /// Enforces disk limits at this interval, and restores missing rules of the egress guard.
    pub(crate) async fn run(&self, interval: Duration, guard: &Guard) {
        let mut guard_checked: Option<Instant> = None;
        loop {
            if guard_checked.is_none_or(|at| at.elapsed() >= GUARD_CHECK_INTERVAL) {
                match guard.repair().await {
                    Ok(()) => guard_checked = Some(Instant::now()),
                    Err(error) => tracing::debug!(%error, "the egress guard was not looked at"),
                }
            }
            tokio::time::sleep(interval).await;
            if let Err(error) = self.enforce_disk_limits().await {
                tracing::debug!(%error, "writable layers were not measured");
            }
            if let Err(error) = self.image_space.enforce().await {
                tracing::debug!(%error, "images were not looked at");
            }
        }
    }

    async fn enforce_disk_limits(&self) -> Result<(), RuntimeError> {
        let containers = self.engine.containers(None, true).await?;
        let layers = containers.iter().filter_map(|container| container.size).sum();
        self.layer_bytes.store(layers, Ordering::Relaxed);
        self.used.lock().retain(|id, _| containers.iter().any(|container| container.id == *id));
        if containers.is_empty() {
            return Ok(());
        }
        let info = self.engine.recent_info().await?;
        let root = info.docker_root_dir.unwrap_or_default();
        for container in containers {
            let engine_files = engine_file_bytes(&Path::new(&root).join("containers").join(&container.id));
            let size =
                container.size.unwrap_or(0) + self.volumes.image_volume_bytes(&container) + engine_files;
            self.used.lock().insert(container.id.clone(), size);
            if size > container.quota.max(MIN_LIMIT) {
                self.stop_over_quota(&container, size).await?;
            }
        }
        Ok(())
    }

    async fn stop_over_quota(&self, container: &Container, size: u64) -> Result<(), RuntimeError> {
        self.events.histories.mark_over_quota(&container.id);
        let docker = self.engine.docker()?;
        // Without this the engine would restart it. A later process also reads the reason from it.
        let never = RestartPolicy { name: Some(RestartPolicyNameEnum::NO), maximum_retry_count: None };
        let update = ContainerUpdateBody { restart_policy: Some(never), ..Default::default() };
        let updated = docker.update_container(&container.id, update.clone()).await;
        ignore_missing(docker.kill_container(&container.id, None::<KillContainerOptions>).await)?;
        if updated.is_err() {
            // A runtime without an `update` command, as gVisor, allows it only once the container has stopped.
            docker.update_container(&container.id, update).await.map_err(to_runtime_error)?;
        }
        let (used, limit) = (size >> 20, container.quota >> 20);
        let text = format!("stopped: {used} MiB written, {limit} MiB allowed; {}", ExitReason::DiskQuota);
        tracing::warn!(lease = %container.lease, service = container.service, used, limit, "disk quota exceeded");
        self.events.log.emit(
            container.lease,
            Some((&container.service, container.replica)),
            EventKind::DiskQuota,
            text,
        );
        Ok(())
    }
}

/// Bytes of the files that the engine created for a container in this directory.
fn engine_file_bytes(folder: &Path) -> u64 {
    let size = |name| folder.join(name).metadata().map_or(0, |meta| meta.len());
    ENGINE_FILES.into_iter().map(size).sum()
}
