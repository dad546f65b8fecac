//! Implements [`Runtime`] for Docker.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use async_trait::async_trait;
use futures::stream::StreamExt;
use iono_primitives::LeaseId;
use iono_runtime::{
    ByteStream, Capabilities, Disk, EndpointUpdater, Enforcement, EventStream, ExecRequest, ExecSession,
    LeaseLocks, LeaseStream, LogOptions, LogStream, Machine, ObservedLease, Owner, Right, Runtime,
    RuntimeError, Workload,
};
use parking_lot::Mutex;
use tokio_util::sync::{CancellationToken, DropGuard};

use crate::config::DockerConfig;
use crate::engine::Engine;
use crate::engine::labels::Names;
use crate::events::{self, Events};
use crate::fetched_images::FetchedImages;
use crate::folders::MemoryFolder;
use crate::guard::Guard;
use crate::image_space::ImageSpace;
use crate::images::Images;
use crate::leases::{Leases, Specs};
use crate::logs::Logs;
use crate::manifests::Manifests;
use crate::network::Networks;
use crate::quota::DiskWatch;
use crate::secrets::Secrets;
use crate::volumes::Volumes;
use crate::{check, copy, disks, exec, program_images};

/// Runs leases on Docker. Cheap to clone; its background tasks end with the last clone.
#[derive(Debug, Clone)]
pub struct DockerRuntime {
    parts: Arc<Parts>,
    _watches: Arc<DropGuard>,
}

/// What the runtime consists of. Each part knows only those that it needs.
#[derive(Debug)]
struct Parts {
    config: DockerConfig,
    engine: Arc<Engine>,
    memory: MemoryFolder,
    guard: Arc<Guard>,
    events: Arc<Events>,
    fetched_images: Arc<FetchedImages>,
    image_space: Arc<ImageSpace>,
    volumes: Arc<Volumes>,
    disk_watch: DiskWatch,
    logs: Arc<Logs>,
    manifests: Arc<Manifests>,
    leases: Leases,
}

impl Parts {
    fn new(config: DockerConfig) -> Self {
        let names = Names::new(config.vault.owner());
        let own_folder = |kind: &str| config.data_dir.join(kind).join(names.owner_hash());
        let memory = MemoryFolder::new(config.memory_dir.as_deref(), names.owner_hash());
        let lease_locks = Arc::new(LeaseLocks::default());
        let engine = Arc::new(Engine::new(config.socket.clone(), names.clone()));
        let guard = Arc::new(Guard::new(
            engine.clone(),
            lease_locks.clone(),
            memory.clone(),
            config.egress,
            &config.dns,
        ));
        let events = Arc::new(Events::new(engine.clone()));
        let fetched_images = Arc::new(FetchedImages::new(engine.clone(), own_folder("images")));
        let image_space = Arc::new(ImageSpace::new(engine.clone(), fetched_images.clone(), &config));
        let volumes = Arc::new(Volumes::new(engine.clone(), own_folder("volumes")));
        let logs =
            Arc::new(Logs::new(engine.clone(), events.clone(), lease_locks.clone(), own_folder("logs")));
        let manifests = Arc::new(Manifests::new(engine.clone(), own_folder("manifests")));
        let leases = Leases {
            images: Images::new(
                engine.clone(),
                events.clone(),
                lease_locks.clone(),
                fetched_images.clone(),
                image_space.clone(),
                config.private_registries.clone(),
            ),
            networks: Networks::new(engine.clone(), &config),
            secrets: Secrets::new(memory.clone()),
            specs: Specs::new(names.clone(), &config),
            engine: engine.clone(),
            events: events.clone(),
            guard: guard.clone(),
            lease_locks,
            logs: logs.clone(),
            manifests: manifests.clone(),
            volumes: volumes.clone(),
            applied: Mutex::default(),
        };
        let disk_watch = DiskWatch::new(engine.clone(), events.clone(), volumes.clone(), image_space.clone());
        Self {
            config,
            engine,
            memory,
            guard,
            events,
            fetched_images,
            image_space,
            volumes,
            disk_watch,
            logs,
            manifests,
            leases,
        }
    }
}

impl DockerRuntime {
    /// A runtime for `config`. The engine need not run yet, but the background tasks need a Tokio runtime.
    #[must_use]
    pub fn new(config: DockerConfig) -> Self {
        let parts = Arc::new(Parts::new(config));
        let stop = CancellationToken::new();
        let (watched, token) = (Arc::clone(&parts), stop.clone());
        tokio::spawn(async move {
            let event_watch = events::follow(&watched.events, &watched.guard);
            let disk_watch = watched.disk_watch.run(watched.config.quota_interval, &watched.guard);
            tokio::select! {
                ((), ()) = async { tokio::join!(event_watch, disk_watch) } => {}
                () = token.cancelled() => {}
            }
        });
        Self { parts, _watches: Arc::new(stop.drop_guard()) }
    }
}

#[async_trait]
impl Runtime for DockerRuntime {
    fn owner(&self) -> &Owner {
        self.parts.config.vault.owner()
    }

    async fn apply(&self, workload: &Workload, endpoints: &dyn EndpointUpdater) -> Result<(), RuntimeError> {
        self.parts.leases.apply(workload, endpoints).await
    }

    async fn observe(&self) -> Result<Vec<ObservedLease>, RuntimeError> {
        self.parts.leases.observe().await
    }

    async fn remove(&self, lease: LeaseId) -> Result<(), RuntimeError> {
        self.parts.leases.remove(lease).await
    }

    async fn retire(&self) -> Result<(), RuntimeError> {
        self.parts.fetched_images.evict(0).await?;
        program_images::remove_all(&self.parts.engine).await?;
        self.parts.guard.uninstall().await
    }

    async fn import_program_with(&self, program: &Path, files: &[PathBuf]) -> Result<String, RuntimeError> {
        program_images::import(&self.parts.engine, program, files).await
    }

    /// Replicas keep their addresses, so the router needs no update.
    async fn restart(
        &self,
        lease: LeaseId,
        service: Option<&str>,
        _: &dyn EndpointUpdater,
    ) -> Result<(), RuntimeError> {
        self.parts.leases.restart(lease, service).await
    }

    async fn logs(
        &self,
        lease: LeaseId,
        service: Option<&str>,
        options: LogOptions,
    ) -> Result<LogStream, RuntimeError> {
        self.parts.logs.read(lease, service, options).await
    }

    async fn exec(&self, lease: LeaseId, request: ExecRequest) -> Result<ExecSession, RuntimeError> {
        exec::exec(&self.parts.engine, lease, request).await
    }

    async fn events(&self, lease: LeaseId) -> Result<EventStream, RuntimeError> {
        Ok(self.parts.events.log.subscribe(lease).boxed())
    }

    fn changes(&self) -> LeaseStream {
        self.parts.events.log.subscribe_all().map(|event| event.lease).boxed()
    }

    async fn copy_in(
        &self,
        lease: LeaseId,
        service: &str,
        replica: Option<u32>,
        path: &str,
        archive: ByteStream,
    ) -> Result<(), RuntimeError> {
        let Parts { engine, leases, .. } = &*self.parts;
        let container = engine.running_container(lease, service, replica).await?;
        copy::copy_in(engine, &container, leases.volume_bytes(lease, service), path, archive).await
    }

    async fn copy_out(
        &self,
        lease: LeaseId,
        service: &str,
        replica: Option<u32>,
        path: &str,
    ) -> Result<ByteStream, RuntimeError> {
        let container = self.parts.engine.running_container(lease, service, replica).await?;
        copy::copy_out(&self.parts.engine, &container, path).await
    }

    async fn store_manifest(&self, lease: LeaseId, sealed: &[u8]) -> Result<(), RuntimeError> {
        self.parts.manifests.store(lease, sealed).await
    }

    async fn load_manifest(&self, lease: LeaseId) -> Result<Option<Vec<u8>>, RuntimeError> {
        self.parts.manifests.load(lease).await
    }

    async fn machines(&self) -> Result<Option<Vec<Machine>>, RuntimeError> {
        Ok(None)
    }

    async fn rights(&self) -> Result<Vec<Right>, RuntimeError> {
        Ok(Vec::new())
    }

    async fn disks(&self) -> Result<Vec<Disk>, RuntimeError> {
        let Parts { config, volumes, fetched_images, image_space, disk_watch, .. } = &*self.parts;
        disks::disks(&config.data_dir, volumes, fetched_images, image_space, disk_watch.layer_bytes()).await
    }

    async fn check(&self) -> Result<Capabilities, RuntimeError> {
        let Parts { config, engine, guard, memory, .. } = &*self.parts;
        check::check(engine, guard, memory, config.quota_interval).await
    }

    async fn gpu_support(&self) -> Result<Enforcement, RuntimeError> {
        check::gpu_support(&self.parts.engine).await
    }
}
