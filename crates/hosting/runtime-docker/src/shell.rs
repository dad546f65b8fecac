//! The shell of a container, in which the provider's scripts run as the container's user.

use std::fs::File;
use std::path::Path;
use std::sync::Arc;

use async_trait::async_trait;
use iono_runtime::{ExecSession, ReplicaShell, RuntimeError};

use crate::engine::Engine;
use crate::engine::labels::Container;
use crate::volumes::{self, Volumes};
use crate::{exec, layer_size, volume_file};

pub(crate) struct ContainerShell {
    pub(crate) engine: Arc<Engine>,
    pub(crate) volumes: Arc<Volumes>,
    pub(crate) container: Container,
}

#[async_trait]
impl ReplicaShell for ContainerShell {
    async fn start(&self, command: Vec<String>) -> Result<ExecSession, RuntimeError> {
        exec::start(&self.engine, &self.container, command, None, None).await
    }

    /// Bytes that the container may still write below a folder, or `None` in `/dev` and in a mount with a size of its
    /// own. The writable layer and the volumes that the image declares share one limit. No file system enforces their
    /// sum, so a writer cannot learn it from the free space.
    async fn room(&self, real_folder: &str) -> Result<Option<u64>, RuntimeError> {
        let Self { engine, volumes, container } = self;
        let is_below = |mount: &str| Path::new(real_folder).starts_with(mount);
        let mut own_limits = container.mounts.iter().filter(|mount| !volumes::is_declared_by_image(mount));
        if is_below("/dev") || own_limits.any(|mount| mount.destination.as_deref().is_some_and(is_below)) {
            return Ok(None);
        }
        // A copy must not fail because the layer cannot be measured now. The disk watch enforces the limit.
        let layer = layer_size::by_engine(engine, &container.id).await;
        Ok(Some(container.quota.saturating_sub(layer.unwrap_or(0) + volumes.image_volume_bytes(container))))
    }

    async fn open_on_host(&self, real_path: &str) -> Option<File> {
        // A sandbox caches its files, and would not notice a change from outside.
        if self.container.is_sandboxed {
            return None;
        }
        volume_file::open_to_write(&self.container.mounts, real_path).await
    }
}
