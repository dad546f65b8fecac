//! A lease's persistent volumes as tar archives. `iono-snapshots` keeps these in a vault.

use std::sync::Arc;

use bytes::Bytes;
use futures::stream::BoxStream;
use futures::{StreamExt as _, TryStreamExt as _};
use iono_error::{ErrorKind, Result};
use iono_lease_api::{Hosting, Problem, ReplicaVolume, SaltedManifest, ServiceStatus};
use iono_primitives::Group;

use super::{Lease, terms};
use crate::client::Client;
use crate::remote::{Permission, RemoteContext as _, RemoteLease};
use crate::restorer::Restorer;

/// The way to a lease's persistent volumes.
pub struct Volumes {
    remote: RemoteLease,
}

impl Client {
    /// A clone whose deployments use this restorer. Without one, they wait until something else restores them.
    #[must_use]
    pub fn restoring_with(&self, restorer: Arc<dyn Restorer>) -> Self {
        let mut client = self.clone();
        client.restorer = Some(restorer);
        client
    }
}

impl Lease {
    /// The lease's persistent volumes. It is an error if its provider's release has no snapshots.
    pub async fn volumes(&self) -> Result<Volumes> {
        let remote = self.connect(Permission::Write).await?;
        remote.require(Hosting::SNAPSHOTS, "snapshots of volumes").await?;
        Ok(Volumes { remote })
    }

    /// The manifest that names the lease's volumes, which is the agreed one if that can be had. A machine that is lost
    /// in the middle of an update takes the only copy of that with it, and the data must not be lost too. The
    /// provider's manifest then stands in, if it has as much persistent disk as the chain says.
    pub async fn manifest_of_volumes(&self) -> Result<SaltedManifest> {
        let failure = match self.manifest().await {
            Err(failure) if failure.kind == ErrorKind::Provider => failure,
            agreed => return Ok(agreed?.manifest),
        };
        let remote = self.connect(Permission::Write).await?;
        let Ok(running) = remote.api.get_manifest(remote.lease).await else { return Err(failure) };
        let terms = terms::load(self.client.chain(), self.id).await?;
        let rented = Group::decode(&terms.spec.groups).unwrap_or_default();
        if persistent_mib(&running.manifest().groups()) != persistent_mib(&rented) {
            return Err(failure);
        }
        Ok(running)
    }
}

fn persistent_mib(groups: &[Group]) -> u64 {
    groups.iter().map(|group| u64::from(group.persistent) * u64::from(group.count)).sum()
}

impl Volumes {
    /// Reads all volumes as one archive, which nothing has checked or limited. With `stop`, the workload stands still
    /// until the archive has ended or is dropped.
    pub async fn read(&self, stop: bool) -> Result<BoxStream<'static, Result<Bytes>>> {
        let archive = self.remote.api.snapshot(self.remote.lease, stop).await;
        let archive = archive.or_remote("the provider does not give the volumes")?;
        Ok(archive.map(|piece| piece.or_remote("the copy of the volumes broke off")).boxed())
    }

    /// Replaces the content of one volume with its part of an archive of all volumes, while the lease waits for that.
    pub async fn write(&self, volume: &ReplicaVolume, part: BoxStream<'static, Result<Bytes>>) -> Result<()> {
        let part = part.map_err(std::io::Error::other);
        let written = self.remote.api.restore_volume(self.remote.lease, volume, part).await;
        written.or_remote(&format!("the volume {volume} was not restored"))
    }

    /// Lets the lease start. Volumes that were not written are empty.
    pub async fn finish_restore(&self) -> Result<()> {
        self.remote
            .api
            .finish_restore(self.remote.lease)
            .await
            .or_remote("the provider does not start the lease")
    }
}

/// Whether a lease with these services waits for its volumes.
pub fn awaits_restore(services: &[ServiceStatus]) -> bool {
    let mut problems = services.iter().filter_map(|service| service.problem.as_ref());
    problems.any(|problem| problem.code == Problem::AWAITING_RESTORE)
}
