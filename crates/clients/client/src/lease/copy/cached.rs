//! Uploads through the provider's store of blobs, where a later lease of the same wallet finds the files again. The
//! store is only a cache: whatever it refuses or loses is left for a plain upload.

use futures::{StreamExt as _, stream};
use iono_error::Result;
use iono_lease_api::{BlobDigest, BlobUpload, ClientError, FilePath};
use tokio::sync::mpsc;

use super::blob::{Blob, Hashed};
use super::packs;
use super::source::{self, Entry};
use super::transfer::Transfer;
use super::upload::REFUSED;

/// How many stored blobs may wait to be unpacked. Their sizes differ widely, so with fewer one side would often idle.
const MAX_WAITING_BLOBS: usize = 4;

/// What the cache has done for an upload.
#[derive(Default)]
pub(super) struct Outcome {
    /// The size of the files that did not have to be sent.
    pub(super) reused_bytes: u64,
    /// The entries that have not arrived.
    pub(super) left: Vec<Entry>,
}

/// What became of a blob that was offered to the provider's store.
#[derive(Clone, Copy)]
enum Stored {
    /// The provider had it already.
    Earlier(BlobDigest),
    /// It was sent in this upload.
    Now(BlobDigest),
    /// A file cannot be read, or has changed since it was hashed.
    Refused,
    /// Further blobs are not worth offering.
    NoRoom,
}

/// Unpacks blobs into a remote folder. The provider unpacks each one while the next is sent.
pub(super) async fn run(transfer: &mut Transfer<'_>, blobs: &[Blob], folder: &FilePath) -> Result<Outcome> {
    let lease = transfer.lease;
    let total_bytes: u64 = blobs.iter().map(|blob| packs::archive_bytes(&blob.pack)).sum();
    let (to_unpack, mut offered) = mpsc::channel(MAX_WAITING_BLOBS);
    let storing = async move {
        let mut has_room = transfer.has_cache;
        for blob in blobs {
            let stored = if has_room { store(transfer, blob, total_bytes).await? } else { Stored::NoRoom };
            has_room = !matches!(stored, Stored::NoRoom);
            // The receiver ends early only with an error, which ends this loop too.
            to_unpack.send(stored).await.ok();
        }
        Result::<()>::Ok(())
    };
    let unpacking = async {
        let mut transfer = Transfer::start(lease, None).await?;
        let mut outcome = Outcome::default();
        for blob in blobs {
            let stored = offered.recv().await.unwrap_or(Stored::Refused);
            let has_arrived = match stored {
                Stored::Earlier(digest) | Stored::Now(digest) => {
                    unpack(&mut transfer, digest, folder).await?
                }
                Stored::Refused | Stored::NoRoom => false,
            };
            if !has_arrived {
                outcome.left.extend_from_slice(&blob.pack);
            } else if matches!(stored, Stored::Earlier(_)) {
                outcome.reused_bytes += source::file_bytes(&blob.pack);
            }
        }
        Result::<Outcome>::Ok(outcome)
    };
    let ((), outcome) = tokio::try_join!(storing, unpacking)?;
    Ok(outcome)
}

async fn store(transfer: &mut Transfer<'_>, blob: &Blob, total_bytes: u64) -> Result<Stored> {
    // The plain upload names the file that cannot be read.
    let Some(hashed) = blob.hashed().await else { return Ok(Stored::Refused) };
    let start = transfer.position.get();
    loop {
        transfer.position.set(start);
        match transfer.report(store_once(transfer, blob, hashed, total_bytes)).await {
            Ok(stored) => {
                transfer.position.set(start + source::file_bytes(&blob.pack));
                return Ok(stored);
            }
            Err(error) if error.code() == Some("no_space") => return Ok(Stored::NoRoom),
            Err(error) if error.is_transient() => transfer.retry(REFUSED, error).await?,
            Err(_) => return Ok(Stored::Refused),
        }
    }
}

async fn store_once(
    transfer: &Transfer<'_>,
    blob: &Blob,
    Hashed { digest, size }: Hashed,
    total_bytes: u64,
) -> Result<Stored, ClientError> {
    let remote = &transfer.remote;
    let states = remote.api.blob_states(remote.lease, &[digest]).await?;
    let Some(state) = states.blobs.first() else { return Ok(Stored::Refused) };
    if state.complete {
        return Ok(Stored::Earlier(digest));
    }
    // If the store cannot hold all blobs, the last ones would push out the first, and the next lease would find none.
    if total_bytes > states.max_bytes {
        return Ok(Stored::NoRoom);
    }

    let offset = state.bytes.min(size);
    let mut pieces = blob.read_from(offset, size, transfer.position.clone());
    // It can take minutes to read up to the offset, and the provider would not wait that long for a request's body.
    let first_piece = pieces.next().await;
    let upload = BlobUpload { digest, size, offset, gzip: false };
    remote.api.put_blob(remote.lease, &upload, stream::iter(first_piece).chain(pieces)).await?;
    Ok(Stored::Now(digest))
}

/// Returns `false` if the provider no longer has the blob.
async fn unpack(transfer: &mut Transfer<'_>, digest: BlobDigest, folder: &FilePath) -> Result<bool> {
    // Each blob is progress, after which the transfer gets all its attempts again.
    transfer.position.add(1);
    loop {
        match transfer.remote.api.copy_in_blob(transfer.remote.lease, folder, digest).await {
            Ok(()) => return Ok(true),
            Err(error) if error.code() == Some("blob_missing") => return Ok(false),
            Err(error) => transfer.retry(REFUSED, error).await?,
        }
    }
}
