//! Leases whose data is missing, lost, or about to be copied.
//!
//! To *apply* a workload is to make the lease's containers match it: see [`iono_runtime::Runtime::apply`].

use futures::future::try_join_all;
use iono_primitives::LeaseId;
use iono_runtime::{PullPolicy, RestartPolicy, RuntimeError, VolumeKind, Workload};

use super::Leases;
use crate::engine::labels::Container;
use crate::volumes::{is_used_by, leases_of};

fn has_volume(workload: &Workload, kind: VolumeKind) -> bool {
    workload.services.iter().flat_map(|service| &service.volumes).any(|volume| volume.kind == kind)
}

/// Whether applying the workload may fetch an image. That needs the data folder, which has the list of fetched images.
fn may_fetch(workload: &Workload, existing: &[Container]) -> bool {
    let is_manifest_unchanged =
        existing.iter().any(|container| container.manifest_hash == workload.manifest_hash);
    workload.services.iter().any(|service| {
        let has_image = existing.iter().any(|old| old.service == service.name && old.image == service.image);
        let reuses_image = is_manifest_unchanged && has_image;
        service.pull != PullPolicy::Never && !reuses_image
    })
}

impl Leases {
    /// Fails with [`RuntimeError::DataMissing`] if the workload needs something that is gone. A lease that keeps
    /// nothing in the data folder goes on without it.
    pub(super) async fn verify_data(
        &self,
        workload: &Workload,
        existing: &[Container],
    ) -> Result<(), RuntimeError> {
        let has_persistent = has_volume(workload, VolumeKind::Persistent);
        if has_persistent || has_volume(workload, VolumeKind::Ephemeral) || may_fetch(workload, existing) {
            self.volumes.folder.verify().await?;
        }
        if has_persistent {
            self.volumes.verify(workload.lease, |volume| is_used_by(volume, workload)).await?;
        }
        Ok(())
    }

    /// Gives up the volumes that are missing, and returns their leases. Their containers and stored manifests are
    /// removed, so that none starts empty before its tenant sends the manifest again. The volumes' records go last, so
    /// that after a crash the volumes still count as missing. See [`iono_runtime::Runtime::accept_loss`].
    pub(crate) async fn accept_loss(&self) -> Result<Vec<LeaseId>, RuntimeError> {
        let missing = self.volumes.missing(None).await?;
        // The data folder has a marker file, whose absence means that its disk is missing. Writing the marker again
        // accepts the folder as it is now.
        self.volumes.folder.mark()?;
        let leases = leases_of(&missing);
        for &lease in &leases {
            let _lock = self.lease_locks.lock_for_removal(lease).await;
            self.manifests.remove(lease).await?;
            // Its other volumes may be whole, so their processes get the time to save.
            let containers = self.engine.containers(Some(lease)).await?;
            try_join_all(containers.iter().map(|container| self.stop_and_discard(container))).await?;
            self.forget(lease);
        }
        for volume in &missing {
            self.volumes.give_up(volume).await?;
        }
        Ok(leases)
    }

    /// Stops a lease's containers and unmounts its volumes, so that they can be copied. Applying its workload
    /// starts them again. See [`iono_runtime::Runtime::detach`].
    pub(crate) async fn detach(&self, lease: LeaseId) -> Result<(), RuntimeError> {
        let _lock = self.lease_locks.lock(lease).await;
        let containers = self.engine.containers(Some(lease)).await?;
        try_join_all(containers.iter().map(|container| self.interrupt(container))).await?;
        self.remove_readers(lease).await?;
        self.volumes.unmount_lease(lease).await
    }

    async fn interrupt(&self, container: &Container) -> Result<(), RuntimeError> {
        // A container that is meant to run to an end is removed, and applying the workload creates it anew. If it
        // were only stopped, its exit would count as the end of its work.
        if container.restart != RestartPolicy::Always && !self.has_ended(container).await? {
            return self.remove_for_renewal(container).await;
        }
        self.stop_process(container).await
    }
}
