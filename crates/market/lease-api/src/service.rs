//! The operations that a provider implements. Access was checked before any of them is called.

use async_trait::async_trait;
use bytes::Bytes;
use futures::stream::BoxStream;
use iono_primitives::{LeaseId, OrderId};

use crate::port_connection::PortConnection;
use crate::{
    ApiError, BidAnswer, BlobDigest, BlobStates, BlobUpload, DownloadRequest, EventQuery, FilePath,
    FileUpload, LeaseEvent, LeaseStats, LeaseStatus, LogLine, LogQuery, ManifestReceipt, NetworkRequest,
    NetworkStatus, ProviderEarnings, ProviderInfo, QuoteRequest, ReplicaPort, ReplicaVolume, RestartRequest,
    SaltedManifest, ShellRequest, ShellSession, SignedQuote, UploadState,
};

/// The data of a tar archive.
pub type ByteStream = BoxStream<'static, Result<Bytes, ApiError>>;
/// A stream of a lease's log lines.
pub type LogStream = BoxStream<'static, Result<LogLine, ApiError>>;
/// A stream of a lease's events.
pub type EventStream = BoxStream<'static, Result<LeaseEvent, ApiError>>;

/// The operations of a provider. Every method may fail with [`ApiError::unavailable`] when the chain or the
/// runtime does not respond. Methods with a default belong to [`crate::Hosting::features`].
#[async_trait]
pub trait LeaseService: Send + Sync + 'static {
    /// Public: the provider's offer and state.
    ///
    /// # Errors
    /// See the trait.
    async fn provider_info(&self) -> Result<ProviderInfo, ApiError>;

    /// Public: the provider's decision about an order.
    ///
    /// # Errors
    /// See the trait.
    async fn why_no_bid(&self, order: OrderId) -> Result<BidAnswer, ApiError>;

    /// Stores the manifest and starts its services without waiting for them. Idempotent.
    ///
    /// # Errors
    /// `manifest_mismatch` when its hash is not the one on chain; `exceeds_order` when it asks for more than is
    /// paid.
    async fn put_manifest(
        &self,
        lease: LeaseId,
        manifest: SaltedManifest,
    ) -> Result<ManifestReceipt, ApiError>;

    /// The stored manifest.
    ///
    /// # Errors
    /// `not_found` when none was sent.
    async fn get_manifest(&self, lease: LeaseId) -> Result<SaltedManifest, ApiError>;

    /// The current status of the lease.
    ///
    /// # Errors
    /// See the trait.
    async fn status(&self, lease: LeaseId) -> Result<LeaseStatus, ApiError>;

    /// Log lines, oldest first. Ends after the last one unless `follow` is set.
    ///
    /// # Errors
    /// `not_found` for an unknown service.
    async fn logs(&self, lease: LeaseId, query: LogQuery) -> Result<LogStream, ApiError>;

    /// Events, oldest first. Ends after the last one unless `follow` is set.
    ///
    /// # Errors
    /// See the trait.
    async fn events(&self, lease: LeaseId, query: EventQuery) -> Result<EventStream, ApiError>;

    /// Runs a command in a replica. Dropping the session ends the command.
    ///
    /// # Errors
    /// `not_found` for an unknown service or replica.
    async fn shell(&self, lease: LeaseId, request: ShellRequest) -> Result<ShellSession<ApiError>, ApiError>;

    /// A signed price for new terms.
    ///
    /// # Errors
    /// `no_quote` when the provider refuses, with the resource that is short.
    async fn quote(&self, lease: LeaseId, request: QuoteRequest) -> Result<SignedQuote, ApiError>;

    /// Restarts replicas one after the other and returns when they are ready again.
    ///
    /// # Errors
    /// `not_found` for an unknown service.
    async fn restart(&self, lease: LeaseId, request: RestartRequest) -> Result<(), ApiError>;

    /// Unpacks a tar archive below a directory of a replica.
    ///
    /// # Errors
    /// `not_found` for an unknown service, replica or directory; the archive's own errors pass through.
    async fn copy_in(&self, lease: LeaseId, target: FilePath, archive: ByteStream) -> Result<(), ApiError>;

    /// A file or directory of a replica as a tar archive.
    ///
    /// # Errors
    /// `not_found` for an unknown service, replica or path.
    async fn copy_out(&self, lease: LeaseId, source: FilePath) -> Result<ByteStream, ApiError>;

    /// [`LeaseService::copy_out`] that continues an interrupted copy: it leaves out the bytes that the client has.
    ///
    /// # Errors
    /// As there.
    async fn download(
        &self,
        lease: LeaseId,
        source: FilePath,
        request: DownloadRequest,
    ) -> Result<ByteStream, ApiError> {
        if request.known.is_empty() {
            self.copy_out(lease, source).await
        } else {
            Err(ApiError::unsupported())
        }
    }

    /// [`LeaseService::download`] from the volumes of a lease that has ended.
    ///
    /// # Errors
    /// `lease_closed` when none are kept, `not_found` for a path outside of them.
    async fn download_kept(
        &self,
        lease: LeaseId,
        _: FilePath,
        _: DownloadRequest,
    ) -> Result<ByteStream, ApiError> {
        Err(iono_identity::Refusal::LeaseClosed(lease).into())
    }

    /// Deletes the volumes of a lease that has ended, soon. Idempotent.
    ///
    /// # Errors
    /// `lease_open` before its end.
    async fn delete_kept(&self, _: LeaseId) -> Result<(), ApiError> {
        Err(ApiError::unsupported())
    }

    /// All persistent volumes as one tar archive. With `stop`, the workload stands still until the archive is dropped.
    ///
    /// # Errors
    /// `awaiting_restore`; `runs_once` for a stop that would end the workload.
    async fn snapshot(&self, _: LeaseId, _stop: bool) -> Result<ByteStream, ApiError> {
        Err(ApiError::unsupported())
    }

    /// [`LeaseService::snapshot`] of the volumes of a lease that has ended.
    ///
    /// # Errors
    /// `lease_closed` when none are kept.
    async fn snapshot_kept(&self, _: LeaseId) -> Result<ByteStream, ApiError> {
        Err(ApiError::unsupported())
    }

    /// Replaces a volume's content with its part of a snapshot.
    ///
    /// # Errors
    /// `started` unless the lease waits for its restore.
    async fn restore_volume(&self, _: LeaseId, _: ReplicaVolume, _: ByteStream) -> Result<(), ApiError> {
        Err(ApiError::unsupported())
    }

    /// Lets a lease start that waits for its restore.
    ///
    /// # Errors
    /// As [`LeaseService::restore_volume`].
    async fn finish_restore(&self, _: LeaseId) -> Result<(), ApiError> {
        Err(ApiError::unsupported())
    }

    /// Where the upload of a file continues.
    ///
    /// # Errors
    /// `not_found` for an unknown service, replica or directory.
    async fn upload_state(&self, _: LeaseId, _: FileUpload) -> Result<UploadState, ApiError> {
        Err(ApiError::unsupported())
    }

    /// Writes the bytes of a file from the upload's offset on, and puts it in its place if it is complete.
    ///
    /// # Errors
    /// As [`LeaseService::upload_state`]; `no_space`.
    async fn upload(&self, _: LeaseId, _: FileUpload, _: ByteStream) -> Result<(), ApiError> {
        Err(ApiError::unsupported())
    }

    /// How much of these blobs the lease's escrow account has sent. A blob is a layer of an image or an archive of
    /// inputs, which the provider keeps under its digest.
    ///
    /// # Errors
    /// See the trait.
    async fn blob_states(&self, _: LeaseId, _: Vec<BlobDigest>) -> Result<BlobStates, ApiError> {
        Err(ApiError::unsupported())
    }

    /// Stores the plain bytes of a blob from the upload's offset on, and verifies it.
    ///
    /// # Errors
    /// `digest_mismatch`, `no_space`; `blob_missing` when bytes before or after these are missing.
    async fn put_blob(&self, _: LeaseId, _: BlobUpload, _: ByteStream) -> Result<(), ApiError> {
        Err(ApiError::unsupported())
    }

    /// [`LeaseService::copy_in`] of an archive that [`LeaseService::put_blob`] has stored.
    ///
    /// # Errors
    /// As there; `blob_missing`.
    async fn copy_in_blob(&self, _: LeaseId, _: FilePath, _: BlobDigest) -> Result<(), ApiError> {
        Err(ApiError::unsupported())
    }

    /// [`LeaseService::shell`] as another user.
    ///
    /// # Errors
    /// As there.
    async fn shell_as(
        &self,
        _: LeaseId,
        _: ShellRequest,
        _user: String,
    ) -> Result<ShellSession<ApiError>, ApiError> {
        Err(ApiError::unsupported())
    }

    /// Connects to a port of a replica.
    ///
    /// # Errors
    /// `not_found` for an unknown service or replica, `refused` when nothing listens.
    async fn open_port(&self, _: LeaseId, _: ReplicaPort) -> Result<PortConnection, ApiError> {
        Err(ApiError::unsupported())
    }

    /// Carries a connection of [`Self::open_port`] in the frames of a shell. An empty output frame marks the end of
    /// what the port sends.
    /// The exit frame marks the end of both directions.
    ///
    /// # Errors
    /// Those of [`Self::open_port`].
    async fn forward(&self, lease: LeaseId, to: ReplicaPort) -> Result<ShellSession<ApiError>, ApiError> {
        self.open_port(lease, to).await.map(crate::forward_frames::session)
    }

    /// Public: what the provider has earned and spent in its last days.
    ///
    /// # Errors
    /// See the trait.
    async fn earnings(&self) -> Result<ProviderEarnings, ApiError> {
        Err(ApiError::unsupported())
    }

    /// What the replicas use.
    ///
    /// # Errors
    /// See the trait.
    async fn stats(&self, _: LeaseId) -> Result<LeaseStats, ApiError> {
        Err(ApiError::unsupported())
    }

    /// Joins a private network, or replaces the peers. Idempotent.
    ///
    /// # Errors
    /// `bad_network` for peers that cannot be used.
    async fn join_network(&self, _: LeaseId, _: NetworkRequest) -> Result<NetworkStatus, ApiError> {
        Err(ApiError::unsupported())
    }

    /// The lease's state in its private network.
    ///
    /// # Errors
    /// `not_found` if it is in none.
    async fn network(&self, _: LeaseId) -> Result<NetworkStatus, ApiError> {
        Err(ApiError::unsupported())
    }

    /// Leaves the private network. Idempotent.
    ///
    /// # Errors
    /// When that cannot be stored.
    async fn leave_network(&self, _: LeaseId) -> Result<(), ApiError> {
        Err(ApiError::unsupported())
    }

    /// The log lines that have no line end yet, such as progress bars, of one service or of all, whenever they change.
    ///
    /// # Errors
    /// `not_found` for an unknown service.
    async fn unfinished_lines(&self, _: LeaseId, _service: Option<String>) -> Result<LogStream, ApiError> {
        Err(ApiError::unsupported())
    }
}
