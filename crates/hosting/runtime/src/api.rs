//! The [`Runtime`] trait: what a provider asks of a container engine.

use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use iono_primitives::LeaseId;

use crate::blobs::BlobStore;
use crate::traffic::{ConnectionQuery, Findings, TrafficPolicy, TrafficReport};
use crate::volumes::PersistentVolume;
use crate::{
    ByteStream, Capabilities, Connection, Disk, Enforcement, EventKind, EventStream, ExecRequest,
    ExecSession, LeaseStream, LogOptions, LogStream, Machine, ObservedLease, Owner, Problem, ReplicaShell,
    Right, RuntimeError, Service, Usage, Workload,
};

/// Sends requests to a lease's replicas: the provider's router. A runtime calls it whenever the replicas of a
/// service change, so that an update drops no request.
#[async_trait]
pub trait EndpointUpdater: Send + Sync {
    /// Routes requests for `service` to exactly these addresses from now on. Returns when no request to another
    /// address is in flight, or when `drain` is over.
    async fn route(&self, lease: LeaseId, service: &str, replicas: &[IpAddr], drain: Duration);
}

/// An [`EndpointUpdater`] for workloads without a router.
#[derive(Debug, Clone, Copy, Default)]
pub struct NoEndpointUpdater;

#[async_trait]
impl EndpointUpdater for NoEndpointUpdater {
    async fn route(&self, _: LeaseId, _: &str, _: &[IpAddr], _: Duration) {}
}

/// A container engine that runs the leases of one provider. All methods act only on objects with the owner's
/// labels.
///
/// Every method may fail with [`RuntimeError::Unreachable`], which says nothing about what runs.
#[async_trait]
pub trait Runtime: Send + Sync {
    /// The owner of these workloads.
    fn owner(&self) -> &Owner;

    /// Brings a lease to the state that `workload` describes and returns when all replicas accept connections.
    /// Idempotent. An update replaces replicas one by one; a service with a writable persistent volume stops
    /// first, since two writers would corrupt it. Images keep the digest of their first start, unless a new
    /// manifest always pulls. Calls for one lease run one after the other.
    ///
    /// # Errors
    /// [`RuntimeError::ImageUnavailable`], [`RuntimeError::NoSpace`], [`RuntimeError::Refused`] (nothing was
    /// changed), [`RuntimeError::NotReady`] (started, but not ready in time; in an update the old replicas keep
    /// running), [`RuntimeError::CannotStart`], [`RuntimeError::DataMissing`] (nothing was changed),
    /// [`RuntimeError::NotFound`] (a container was removed from outside while it started).
    async fn apply(&self, workload: &Workload, endpoints: &dyn EndpointUpdater) -> Result<(), RuntimeError>;

    /// Everything that this owner has on the engine, found without any state of this process.
    ///
    /// # Errors
    /// See the trait.
    async fn observe(&self) -> Result<Vec<ObservedLease>, RuntimeError>;

    /// Removes the lease's containers, network, volumes, secrets, logs and stored manifest; succeeds when there is
    /// nothing left to remove.
    ///
    /// # Errors
    /// See the trait; calling it again goes on where it stopped.
    async fn remove(&self, lease: LeaseId) -> Result<(), RuntimeError>;

    /// Asks the replicas of a service to stop, and returns when they have ended or were killed after their grace
    /// period. Their logs can still be read, and the next apply starts them again.
    ///
    /// # Errors
    /// See the trait.
    async fn stop(&self, lease: LeaseId, service: &str) -> Result<(), RuntimeError>;

    /// [`Runtime::remove`] that leaves the persistent volumes and the stored manifest.
    ///
    /// # Errors
    /// See the trait; calling it again goes on where it stopped.
    async fn remove_except_volumes(&self, lease: LeaseId) -> Result<(), RuntimeError>;

    /// [`Runtime::copy_out`] from the volumes that [`Runtime::remove_except_volumes`] has left. Nothing of the
    /// tenant's image runs for it.
    ///
    /// # Errors
    /// [`RuntimeError::NotFound`] (replica or path).
    async fn copy_out_kept(
        &self,
        lease: LeaseId,
        service: &Service,
        replica: u32,
        path: &str,
    ) -> Result<ByteStream, RuntimeError>;

    /// [`Runtime::copy_out`] of a whole persistent volume, whether its replica runs, is stopped or has ended.
    ///
    /// # Errors
    /// [`RuntimeError::NotFound`] if it was never made, [`RuntimeError::DataMissing`].
    async fn read_volume(&self, volume: &PersistentVolume) -> Result<ByteStream, RuntimeError>;

    /// Makes a persistent volume of a workload that has not been applied, with exactly the content of its part of a
    /// [snapshot](crate::volumes). Nothing of the tenant's images runs for it.
    ///
    /// # Errors
    /// [`RuntimeError::NoSpace`], [`RuntimeError::Refused`]; calling it again begins anew.
    async fn write_volume(
        &self,
        workload: &Workload,
        volume: &PersistentVolume,
        part: ByteStream,
    ) -> Result<(), RuntimeError>;

    /// Removes what belongs to no lease: fetched images, images of programs, firewall rules, and what the runtime
    /// has made in its folder. Other files there stay. For the moment when the owner leaves this engine.
    ///
    /// # Errors
    /// See the trait.
    async fn retire(&self) -> Result<(), RuntimeError> {
        Ok(())
    }

    /// Makes an image of a program that this machine has, with its shared libraries, and returns its name. The
    /// program is a command in it, and `/tmp` a folder for its files. An image of an older version with the same
    /// file name is removed.
    ///
    /// # Errors
    /// [`RuntimeError::Refused`] by an engine that takes images from registries only.
    async fn import_program(&self, program: &Path) -> Result<String, RuntimeError> {
        self.import_program_with(program, &[]).await
    }

    /// [`Runtime::import_program`] with further files at their own paths, such as libraries that the program loads
    /// at run time.
    ///
    /// # Errors
    /// As [`Runtime::import_program`].
    async fn import_program_with(&self, program: &Path, _files: &[PathBuf]) -> Result<String, RuntimeError> {
        let text = format!("this engine takes images from registries only, not {}", program.display());
        Err(RuntimeError::Refused(text))
    }

    /// Pulls a public image to every machine that lacks it, and returns its digest. An engine that removes unused images
    /// keeps this one until [`Runtime::release_image`]. Dropping the future ends the pull, as far as the engine allows.
    ///
    /// # Errors
    /// [`RuntimeError::ImageUnavailable`], [`RuntimeError::RegistryUnavailable`], [`RuntimeError::NoSpace`].
    async fn prefetch_image(&self, image: &str) -> Result<String, RuntimeError>;

    /// Lets an image of [`Runtime::prefetch_image`] be removed like any other.
    fn release_image(&self, _image: &str) {}

    /// The store from which [`Runtime::apply`] takes the images that tenants have uploaded.
    ///
    /// # Errors
    /// [`RuntimeError::DataMissing`]; [`RuntimeError::Refused`] by an engine that takes images from registries only.
    async fn blobs(&self) -> Result<Arc<BlobStore>, RuntimeError> {
        Err(RuntimeError::Refused("this engine takes images from registries only".to_owned()))
    }

    /// The most bytes that uploaded images may have now, if the engine takes any and can tell.
    async fn upload_room(&self) -> Option<u64> {
        None
    }

    /// Restarts the replicas of a service (of all with `None`) one after the other and returns when they are
    /// ready. Volumes keep their content. If an engine assigns new addresses, it passes them to `endpoints`.
    ///
    /// # Errors
    /// [`RuntimeError::NotFound`], [`RuntimeError::NotReady`].
    async fn restart(
        &self,
        lease: LeaseId,
        service: Option<&str>,
        endpoints: &dyn EndpointUpdater,
    ) -> Result<(), RuntimeError>;

    /// Log lines of a service's replicas (of all services with `None`). The saved last lines of replaced
    /// containers come first.
    ///
    /// # Errors
    /// [`RuntimeError::NotFound`].
    async fn logs(
        &self,
        lease: LeaseId,
        service: Option<&str>,
        options: LogOptions,
    ) -> Result<LogStream, RuntimeError>;

    /// The lines that replicas have begun and not ended, such as progress bars, whenever they change. Engines log
    /// them only at their end, when their text here becomes empty.
    ///
    /// # Errors
    /// [`RuntimeError::NotFound`].
    async fn unfinished_lines(
        &self,
        lease: LeaseId,
        service: Option<&str>,
    ) -> Result<LogStream, RuntimeError>;

    /// Connects to a TCP port of a replica, at its loopback address where the engine can.
    ///
    /// # Errors
    /// [`RuntimeError::NotFound`], [`RuntimeError::Refused`] when nothing listens there.
    async fn connect(
        &self,
        lease: LeaseId,
        service: &str,
        replica: Option<u32>,
        port: u16,
    ) -> Result<Connection, RuntimeError>;

    /// The file of a running replica's network namespace on this machine.
    ///
    /// # Errors
    /// [`RuntimeError::NotFound`], [`RuntimeError::Refused`] by an engine with machines of its own.
    async fn network_namespace(
        &self,
        _: LeaseId,
        _service: &str,
        _replica: u32,
    ) -> Result<PathBuf, RuntimeError> {
        Err(RuntimeError::Refused("the replicas of this engine run on other machines".to_owned()))
    }

    /// What the running replicas use, of the first [`crate::MAX_MEASURED_REPLICAS`].
    ///
    /// # Errors
    /// See the trait.
    async fn usage(&self, lease: LeaseId) -> Result<Vec<Usage>, RuntimeError>;

    /// States the limits on the traffic of all leases, in place of earlier ones, and has their connections recorded.
    /// Call it before a lease is applied. It is cheap if nothing has changed.
    ///
    /// # Errors
    /// When the firewall cannot be changed.
    async fn limit_traffic(&self, policy: &TrafficPolicy) -> Result<(), RuntimeError>;

    /// What the leases of [`Runtime::limit_traffic`] have sent and received, and what was dropped. It also sets missing
    /// rules, such as those of a new pod, so the daemon asks every few seconds.
    ///
    /// # Errors
    /// See the trait.
    async fn traffic(&self) -> Result<TrafficReport, RuntimeError>;

    /// Searches the record of connections. That needs no running daemon.
    ///
    /// # Errors
    /// When the record cannot be read; [`RuntimeError::Refused`] by a cluster that keeps none.
    async fn find_connections(&self, query: &ConnectionQuery) -> Result<Findings, RuntimeError>;

    /// Drops all packets between a lease and anything outside it. Its replicas keep running, and their logs and files
    /// can still be read. The cut lasts until [`Runtime::restore_network`] or the lease's removal. Idempotent.
    ///
    /// # Errors
    /// [`RuntimeError::Refused`] if the machine's owner manages the firewall.
    async fn cut_network(&self, lease: LeaseId) -> Result<(), RuntimeError>;

    /// Ends [`Runtime::cut_network`]; succeeds for a lease that is not cut.
    ///
    /// # Errors
    /// See the trait.
    async fn restore_network(&self, lease: LeaseId) -> Result<(), RuntimeError>;

    /// The shell of a running replica, for [`crate::upload`].
    ///
    /// # Errors
    /// [`RuntimeError::NotFound`].
    async fn shell(
        &self,
        lease: LeaseId,
        service: &str,
        replica: Option<u32>,
    ) -> Result<Box<dyn ReplicaShell>, RuntimeError>;

    /// Runs a command in a replica.
    ///
    /// # Errors
    /// [`RuntimeError::NotFound`], [`RuntimeError::Refused`] when the command cannot be started.
    async fn exec(&self, lease: LeaseId, request: ExecRequest) -> Result<ExecSession, RuntimeError>;

    /// The stored events of a lease, then new ones.
    ///
    /// # Errors
    /// See the trait.
    async fn events(&self, lease: LeaseId) -> Result<EventStream, RuntimeError>;

    /// Adds an event of the provider to those of a lease, unless it would only repeat one.
    fn report(&self, lease: LeaseId, kind: EventKind, message: String);

    /// Leases that changed (a container ended, restarted, became ready), to wake a reconciliation. Some changes
    /// may be missing.
    fn changes(&self) -> LeaseStream;

    /// Unpacks a tar archive below `path` in a replica. A file that is there is replaced only by a complete one.
    ///
    /// # Errors
    /// [`RuntimeError::NotFound`] (replica or path), [`RuntimeError::NoSpace`], [`RuntimeError::Refused`] when the
    /// archive is larger than the replica's disk.
    async fn copy_in(
        &self,
        lease: LeaseId,
        service: &str,
        replica: Option<u32>,
        path: &str,
        archive: ByteStream,
    ) -> Result<(), RuntimeError>;

    /// A file or directory of a replica as a tar archive.
    ///
    /// # Errors
    /// [`RuntimeError::NotFound`] (replica or path).
    async fn copy_out(
        &self,
        lease: LeaseId,
        service: &str,
        replica: Option<u32>,
        path: &str,
    ) -> Result<ByteStream, RuntimeError>;

    /// Stores the lease's sealed manifest (see [`crate::Vault`]) in the engine, in place of an older one.
    ///
    /// # Errors
    /// [`RuntimeError::Refused`] beyond [`MAX_SEALED_MANIFEST`].
    async fn store_manifest(&self, lease: LeaseId, sealed: &[u8]) -> Result<(), RuntimeError>;

    /// The lease's sealed manifest, if one was stored.
    ///
    /// # Errors
    /// See the trait.
    async fn load_manifest(&self, lease: LeaseId) -> Result<Option<Vec<u8>>, RuntimeError>;

    /// The machines that workloads run on and what is used of them; `None` for an engine that runs on this machine
    /// only.
    ///
    /// # Errors
    /// See the trait.
    async fn machines(&self) -> Result<Option<Vec<Machine>>, RuntimeError>;

    /// The disks of this machine that leases are written to; none for an engine with machines of its own.
    ///
    /// # Errors
    /// See the trait.
    async fn disks(&self) -> Result<Vec<Disk>, RuntimeError>;

    /// What the engine is and which limits are enforced on this node, tested where that is possible.
    ///
    /// # Errors
    /// See the trait.
    async fn check(&self) -> Result<Capabilities, RuntimeError>;

    /// Starts a container of the provider's own with these cards, and removes it again. Nothing in it comes from a
    /// tenant, so a failure is the provider's. An engine with several machines tries those of the lease `beside`.
    ///
    /// # Errors
    /// [`RuntimeError::CannotStart`] when it does not start, [`RuntimeError::Refused`] when no trial can be made.
    async fn try_container(&self, _gpus: &[String], _beside: Option<LeaseId>) -> Result<(), RuntimeError> {
        Err(RuntimeError::Refused("this engine starts no trial containers".to_owned()))
    }

    /// What is wrong now, [`Runtime::missing_data`] included. The daemon asks every few seconds. The runtime also
    /// notes which data is there, so that it can miss it later.
    ///
    /// # Errors
    /// See the trait.
    async fn problems(&self) -> Result<Vec<Problem>, RuntimeError> {
        Ok(self.missing_data().await?.into_iter().collect())
    }

    /// Whether the runtime's folder or persistent volumes are gone. This writes nothing.
    ///
    /// # Errors
    /// See the trait.
    async fn missing_data(&self) -> Result<Option<Problem>, RuntimeError> {
        Ok(None)
    }

    /// Gives up what [`Runtime::missing_data`] reports, and returns the leases that have lost a volume. Their
    /// containers and stored manifests are removed, so none starts empty before its tenant sends the manifest again.
    ///
    /// # Errors
    /// See the trait; calling it again goes on where it stopped.
    async fn accept_loss(&self) -> Result<Vec<LeaseId>, RuntimeError> {
        Ok(Vec::new())
    }

    /// Lets go of a lease's files on this machine, so that they can be copied: it stops the replicas and unmounts their
    /// volumes. The next apply starts them again, also those that run once and had not ended. An engine with
    /// machines of its own has nothing to do.
    ///
    /// # Errors
    /// See the trait; calling it again goes on where it stopped.
    async fn detach(&self, _: LeaseId) -> Result<(), RuntimeError> {
        Ok(())
    }

    /// The permissions that leases need, for an engine that grants them to accounts one by one; empty for others.
    ///
    /// # Errors
    /// See the trait.
    async fn rights(&self) -> Result<Vec<Right>, RuntimeError>;

    /// Whether the engine can assign NVIDIA GPUs to containers; AMD's need nothing of the engine.
    ///
    /// # Errors
    /// See the trait.
    async fn gpu_support(&self) -> Result<Enforcement, RuntimeError>;
}

/// Largest sealed manifest in bytes.
pub const MAX_SEALED_MANIFEST: usize = 1 << 20;
