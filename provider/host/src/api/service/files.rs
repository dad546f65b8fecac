//! Copies that can be continued, and the volumes that are kept after a lease's end.
//!
//! A tenant copies files into and out of the replicas of a running lease. After the lease's end, its persistent volumes
//! are *kept*: they stay readable for the time that the offer states, unless the tenant deletes them. Errors with the
//! status 503 name the seconds after which the client may try again.

use std::path::Path;
use std::sync::Arc;

use futures::StreamExt as _;
use iono_lease_api::{
    ApiError, ByteStream, DownloadRequest, FilePath, FileUpload, SaltedManifest, UploadState,
};
use iono_primitives::{LeaseId, LeaseState};
use iono_runtime::upload::Upload;
use iono_runtime::{ReplicaShell, RuntimeError, VolumeKind, Workload, archive};
use iono_time::Timestamp;

use super::LeaseApiService;
use super::upload_attempts::Destination;
use crate::api::stream::{self, api_error};
use crate::lease::ending;
use crate::market::reader::ReadError;

impl LeaseApiService {
    /// Opens a shell in the replica, through which an upload is written or examined.
    async fn open_upload(
        &self,
        lease: LeaseId,
        file: FileUpload,
    ) -> Result<(Upload, Box<dyn ReplicaShell>), ApiError> {
        let FileUpload { service, replica, path, id, size, mode, modified, .. } = file;
        let shell =
            self.node.runtime.shell(lease, &service, replica).await.map_err(|error| api_error(&error))?;
        Ok((Upload { path, id, size, mode, modified }, shell))
    }

    /// How far an upload has come, so that the client can continue it.
    pub(super) async fn state_of_upload(
        &self,
        lease: LeaseId,
        file: FileUpload,
    ) -> Result<UploadState, ApiError> {
        let (upload, shell) = self.open_upload(lease, file).await?;
        let state = upload.state(&*shell).await.map_err(|error| api_error(&error))?;
        Ok(state.map_or_else(UploadState::default, |state| UploadState {
            offset: Some(state.offset),
            destination_matches: state.destination_matches,
            no_space: state.no_space,
        }))
    }

    /// Writes the bytes of an upload from its `offset` on.
    pub(super) async fn write_upload(
        &self,
        lease: LeaseId,
        file: FileUpload,
        bytes: ByteStream,
    ) -> Result<(), ApiError> {
        let offset = file.offset;
        let destination = Destination {
            lease,
            service: file.service.clone(),
            replica: file.replica.unwrap_or(0),
            path: file.path.clone(),
        };
        let (upload, shell) = self.open_upload(lease, file).await?;
        let attempt = self.upload_attempts.begin(destination).await;
        let bytes = attempt.until_superseded(stream::incoming(bytes));
        upload.write(&*shell, offset, bytes).await.map_err(|error| api_error(&error))
    }

    /// Reads a path of a running lease as an archive. A client that continues a download says in `request.known` how
    /// many bytes of each file it has, and those are left out.
    pub(super) async fn read_from_replica(
        &self,
        lease: LeaseId,
        source: FilePath,
        request: DownloadRequest,
    ) -> Result<ByteStream, ApiError> {
        let FilePath { service, replica, path } = source;
        let error = match self.node.runtime.copy_out(lease, &service, replica, &path).await {
            Ok(archive) => return Ok(stream::outgoing(archive::without_known(archive, request.known))),
            Err(error) => error,
        };
        // The tenant may know of the close before this provider has read it. Its files are then about to be kept.
        let is_missing = matches!(error, RuntimeError::NotFound(_));
        if is_missing && self.is_closed_on_chain(lease).await.unwrap_or(false) {
            return Err(being_stopped(lease));
        }
        Err(api_error(&error))
    }

    async fn is_closed_on_chain(&self, lease: LeaseId) -> Result<bool, ReadError> {
        let newest = self.node.reader.at_newest().await?;
        let words = newest.lease_words(lease).await?;
        Ok(words.lease_state() == Some(LeaseState::Closed))
    }

    /// Reads a path of a lease that has ended. Only paths within a persistent volume of the replica are still there.
    pub(super) async fn read_kept(
        &self,
        lease: LeaseId,
        source: FilePath,
        request: DownloadRequest,
    ) -> Result<ByteStream, ApiError> {
        let manifest = self.manifest_of_kept(lease).await?;
        let workload = Workload::from_manifest(lease, "", manifest.manifest());
        let replica = source.replica.unwrap_or(0);
        let service = workload
            .services
            .iter()
            .find(|service| service.name == source.service && replica < service.replicas);
        let volumes = service.iter().flat_map(|service| &service.volumes);
        let mounts: Vec<&str> = volumes
            .filter(|volume| volume.kind == VolumeKind::Persistent)
            .map(|volume| &*volume.path)
            .collect();
        let is_in_volume = mounts.iter().any(|mount| Path::new(&source.path).starts_with(mount));
        let Some(service) = service.filter(|_| is_in_volume) else {
            let kept =
                if mounts.is_empty() { "nothing".to_owned() } else { format!("only {}", mounts.join(", ")) };
            let message =
                format!("lease {lease} has ended, and of {}/{replica} {kept} is kept", source.service);
            return Err(ApiError::not_found(message, ""));
        };
        let archive = self.node.runtime.copy_out_kept(lease, service, replica, &source.path).await;
        let archive = archive::without_known(archive.map_err(|error| api_error(&error))?, request.known);
        Ok(self.while_kept(lease, archive))
    }

    /// The manifest of a lease that has ended; an error unless its volumes are kept.
    pub(super) async fn manifest_of_kept(&self, lease: LeaseId) -> Result<Arc<SaltedManifest>, ApiError> {
        let known = self.node.market().leases().get(&lease).cloned();
        let manifest = self.node.manifests.get(lease).await.map_err(|error| api_error(&error))?;
        let is_kept = known.as_ref().is_some_and(|known| ending::is_kept(known, Timestamp::now()));
        if let Some(manifest) = &manifest {
            if is_kept {
                return Ok(Arc::clone(manifest));
            }
            // The workload is not removed yet, and it is not recorded yet whether its volumes are kept.
            if known.is_some_and(|known| !known.removed && known.kept.is_none()) {
                return Err(being_stopped(lease));
            }
        }
        let hint = "persistent volumes are kept for the time that the offer states, unless you delete them with `iono close`";
        Err(ApiError::lease_closed(format!("lease {lease} has ended, and none of its files are kept"), hint))
    }

    /// Passes on an archive of kept volumes, and breaks it off when they are to be deleted.
    pub(super) fn while_kept(&self, lease: LeaseId, archive: iono_runtime::ByteStream) -> ByteStream {
        // An engine does not remove volumes while they are read, so a slow download would keep them beyond their time.
        let node = self.node.clone();
        let archive = archive
            .map(move |piece| {
                let is_kept = node
                    .market()
                    .leases()
                    .get(&lease)
                    .is_some_and(|known| ending::is_kept(known, Timestamp::now()));
                if is_kept {
                    piece
                } else {
                    Err(iono_runtime::RuntimeError::NotFound("the kept volumes are deleted".to_owned()))
                }
            })
            .boxed();
        stream::outgoing(archive)
    }

    /// Has the volumes of an ended lease deleted at its tenant's request, before their time is over.
    pub(super) async fn discard_kept(&self, lease: LeaseId) -> Result<(), ApiError> {
        let facts = self.read_facts(lease).await?;
        let is_closed = facts.words.lease_state() == Some(LeaseState::Closed);
        let has_ended = is_closed || ending::has_expired(&facts, self.node.view().head.time());
        if !has_ended {
            return Err(ApiError::conflict("lease_open", format!("lease {lease} has not ended"), "close it"));
        }
        if ending::persistent_mib(&facts) == 0 {
            return Err(ApiError::not_found(format!("lease {lease} has no persistent volumes"), ""));
        }
        self.node.market().change_lease(lease, |lease| lease.discards_volumes = true);
        self.node.save().await.map_err(|error| ApiError::internal(&error))?;
        self.reconciler.retry_now(lease);
        Ok(())
    }
}

/// The error for a lease between its end and the time from which its kept volumes can be read.
fn being_stopped(lease: LeaseId) -> ApiError {
    ApiError::unavailable("stopping", format!("lease {lease} has ended and is being stopped"), 2)
}
