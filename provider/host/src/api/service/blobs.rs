//! Uploads and reads blobs: image layers and inputs that a tenant sends, named by their digest. They belong to the
//! lease's wallet, its escrow account. The wallet is read from the chain and never from a request.

use std::sync::Arc;
use std::time::Duration;

use futures::{StreamExt as _, TryStreamExt as _};
use iono_lease_api::{ApiError, BlobDigest, BlobState, BlobStates, BlobUpload, ByteStream, FilePath};
use iono_primitives::LeaseId;
use iono_runtime::blobs::{BlobError, BlobStore, Stored};
use iono_runtime::{RuntimeError, shell_copy};
use iono_time::Timestamp;

use super::LeaseApiService;
use crate::api::stream::{api_error, incoming};
use crate::market::lease::WorkloadFailure;

/// The precision of a lease's `last_upload_at`, which avoids a write for every piece.
const UPLOAD_PRECISION: Duration = Duration::from_secs(5);

impl LeaseApiService {
    async fn blob_store(&self) -> Result<Arc<BlobStore>, ApiError> {
        if !self.node.config().runtime.takes_uploads() {
            return Err(ApiError::unsupported());
        }
        self.node.runtime.blobs().await.map_err(|error| api_error(&error))
    }

    pub(super) async fn states_of_blobs(
        &self,
        lease: LeaseId,
        digests: Vec<BlobDigest>,
    ) -> Result<BlobStates, ApiError> {
        let store = self.blob_store().await?;
        let wallet = self.facts(lease).await?.wallet();
        let max_bytes = store.max_bytes().await.map_err(blob_error)?;
        let mut blobs = Vec::new();
        for digest in digests {
            let Stored { bytes, complete } = store.state(wallet, digest).map_err(blob_error)?;
            blobs.push(BlobState { digest, bytes, complete });
        }
        Ok(BlobStates { blobs, max_bytes })
    }

    pub(super) async fn write_blob(
        &self,
        lease: LeaseId,
        upload: BlobUpload,
        mut bytes: ByteStream,
    ) -> Result<(), ApiError> {
        let store = self.blob_store().await?;
        let wallet = self.facts(lease).await?.wallet();
        let mut writer =
            store.writer(wallet, upload.digest, upload.size, upload.offset).await.map_err(blob_error)?;
        while let Some(piece) = bytes.try_next().await? {
            metrics::counter!("iono_host_uploaded_bytes_total").increment(piece.len() as u64);
            writer.write(piece).await.map_err(blob_error)?;
            self.note_upload(lease);
        }
        writer.finish().map_err(blob_error)?;
        if self.awaits_image(lease) {
            self.reconciler.retry_now(lease);
        }
        Ok(())
    }

    pub(super) async fn read_blob(&self, lease: LeaseId, digest: BlobDigest) -> Result<ByteStream, ApiError> {
        let store = self.blob_store().await?;
        let pieces = store.read(self.facts(lease).await?.wallet(), digest).map_err(blob_error)?;
        Ok(pieces.map_err(blob_error).boxed())
    }

    /// Unpacks a blob with the image's `tar`, which does less for each file than the engine. Returns `false` if the
    /// image has no `tar` or that `tar` fails, so that the caller can let the engine try.
    pub(super) async fn unpack_blob_by_image(
        &self,
        lease: LeaseId,
        target: &FilePath,
        digest: BlobDigest,
    ) -> Result<bool, ApiError> {
        let archive = incoming(self.read_blob(lease, digest).await?);
        let shell = self.node.runtime.shell(lease, &target.service, target.replica).await;
        let shell = shell.map_err(|error| api_error(&error))?;
        match shell_copy::unpack_in_place(&*shell, &target.path, archive).await {
            Ok(()) => Ok(true),
            Err(RuntimeError::Refused(_)) => Ok(false),
            Err(error) => Err(api_error(&error)),
        }
    }

    fn note_upload(&self, lease: LeaseId) {
        let now = Timestamp::now();
        let mut market = self.node.market();
        let noted_at = market.leases().get(&lease).map_or(now, |known| known.last_upload_at);
        if now >= noted_at + UPLOAD_PRECISION {
            market.change_lease(lease, |known| known.last_upload_at = now);
        }
    }

    fn awaits_image(&self, lease: LeaseId) -> bool {
        let market = self.node.market();
        let failure = market.leases().get(&lease).and_then(|known| known.failure.as_ref());
        failure.is_some_and(WorkloadFailure::is_of_uploaded_image)
    }
}

fn blob_error(error: BlobError) -> ApiError {
    let message = error.to_string();
    match error {
        BlobError::Missing(_) => {
            ApiError::conflict("blob_missing", message, "ask for its state, and send the rest")
        }
        BlobError::Mismatch(_) => {
            ApiError::unprocessable("digest_mismatch", message, "send it again from its start")
        }
        BlobError::NoSpace { .. } => {
            ApiError::unprocessable("no_space", message, "use a registry, or another provider")
        }
        BlobError::Disk(_) => ApiError::internal(&message),
    }
}
