//! The client's side of blobs, for providers with [`crate::Hosting::BLOBS`].
//!
//! A *blob* is a file, such as an image's layer, that is named by its SHA-256. The provider caches it for the lease's
//! escrow account, so later leases need no second upload.

use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use bytes::Bytes;
use futures::{Stream, StreamExt as _};
use http::Method;
use iono_primitives::LeaseId;
use tokio::sync::Notify;

use super::{Client, ClientError};
use crate::{BlobDigest, BlobStates, BlobUpload, FilePath, gzip, query};

/// Timeout for a provider that accepts no bytes of an upload. Before an upload resumes, the provider reads the part
/// that it has.
const STALL_TIMEOUT: Duration = Duration::from_secs(300);

impl Client {
    /// Asks how much of these blobs the provider has from the lease's escrow account. That counts as their use.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn blob_states(
        &self,
        lease: LeaseId,
        digests: &[BlobDigest],
    ) -> Result<BlobStates, ClientError> {
        let mut blobs = Vec::new();
        loop {
            let rest = &digests[blobs.len()..];
            let asked = &rest[..rest.len().min(query::MAX_DIGESTS)];
            let path = format!("leases/{lease}/blobs?{}", query::write_digests(asked));
            let answer: BlobStates = self.get(&path).await?;
            if !answer.blobs.iter().map(|blob| &blob.digest).eq(asked) {
                return Err(ClientError::Malformed("it is about other blobs".to_owned()));
            }
            blobs.extend(answer.blobs);
            if blobs.len() == digests.len() {
                return Ok(BlobStates { blobs, max_bytes: answer.max_bytes });
            }
        }
    }

    /// Sends a blob, once. `bytes` are its plain bytes from the upload's offset on.
    ///
    /// # Errors
    /// [`ClientError`]. After a transient one or `blob_missing`, [`Client::blob_states`] says where to go on.
    pub async fn put_blob(
        &self,
        lease: LeaseId,
        upload: &BlobUpload,
        bytes: impl Stream<Item = std::io::Result<Bytes>> + Send + 'static,
    ) -> Result<(), ClientError> {
        let progress = Arc::new(Notify::new());
        let reporter = Arc::clone(&progress);
        let bytes = bytes.inspect(move |_| reporter.notify_one());
        let body =
            if upload.gzip { Body::from_stream(gzip::compress(bytes)) } else { Body::from_stream(bytes) };
        let path = format!("leases/{lease}/blobs?{}", query::write_blob_upload(upload));
        let stall = async { while tokio::time::timeout(STALL_TIMEOUT, progress.notified()).await.is_ok() {} };
        tokio::select! {
            sent = self.put(&path, "application/octet-stream", body) => sent,
            () = stall => Err(self.unreachable("the upload makes no progress")),
        }
    }

    /// [`Client::copy_in`] of an archive that the provider has as a blob.
    ///
    /// # Errors
    /// [`ClientError`]; `blob_missing` if it does not have it.
    pub async fn copy_in_blob(
        &self,
        lease: LeaseId,
        target: &FilePath,
        digest: BlobDigest,
    ) -> Result<(), ClientError> {
        let path = format!("leases/{lease}/blobs/unpack?digest={digest}&{}", query::write_file(target));
        self.send(self.request(Method::POST, &path).body(Body::empty())).await.map(drop)
    }
}
