//! Sends a provider what it lacks of the images that the tenant uploads, its *own* images. An image consists of
//! *blobs*, its layers and its configuration, which are named by their digests.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::{Duration, Instant};

use futures::future::BoxFuture;
use futures::{StreamExt as _, TryStreamExt as _};
use iono_error::{Error, ErrorKind, Result};
use iono_lease_api::{BlobState, BlobStates, BlobUpload, ClientError, SaltedManifest};
use iono_manifest::BlobDigest;
use iono_primitives::size::format_bytes;

use super::own;
use crate::client::Client;
use crate::docker::Export;
use crate::event::Event;
use crate::remote::{RemoteContext as _, RemoteLease, is_behind};

/// How often an upload goes on after a break. The provider is paid meanwhile, so it must not be able to ask for blobs
/// for ever.
const MAX_ATTEMPTS: u32 = 10;
/// How long a provider may be away, or behind the chain.
const ABSENCE_TIMEOUT: Duration = Duration::from_secs(60);
const RETRY_DELAY: Duration = Duration::from_millis(500);
/// An upload is billed and has no time limit, so it has to move this much in every window.
const MIN_WINDOW_BYTES: u64 = 5 << 20;
const SPEED_WINDOW: Duration = Duration::from_secs(300);
const FAILURE: &str = "the provider did not take the image";

/// Returns when the provider has all own images of a manifest.
pub(crate) fn send_images<'a>(
    client: &'a Client,
    remote: &'a RemoteLease,
    manifest: &'a SaltedManifest,
) -> BoxFuture<'a, Result<()>> {
    Box::pin(async move {
        let images = own::used_by(manifest.manifest());
        if images.is_empty() {
            return Ok(());
        }
        // A running image needs no blobs, so its lease can also be updated from a computer that lacks it.
        let running = running_images(remote).await;
        let images = &images - &running;
        let needed_bytes = own::upload_bytes(client, &images).await?;
        let mut blobs = Vec::new();
        for image in images {
            blobs.extend(
                Upload { client, remote, image, needed_bytes, sent_bytes: Arc::default() }.run().await?,
            );
        }
        // Beside the uploads of other tenants, a later image may have pushed out an earlier one.
        if !blobs.is_empty() && !missing(&blobs, &ask(remote, &blobs).await?.blobs).is_empty() {
            return Err(refusal("it has no room for all images at once"));
        }
        Ok(())
    })
}

async fn running_images(remote: &RemoteLease) -> BTreeSet<BlobDigest> {
    let Ok(status) = remote.api.status(remote.lease).await else { return BTreeSet::new() };
    let replicas = status.services.iter().flat_map(|service| &service.replicas);
    replicas.filter_map(|replica| replica.image_digest.parse().ok()).collect()
}

/// A blob that the provider lacks from `offset` on.
#[derive(Debug, PartialEq, Eq)]
struct Missing {
    blob: BlobDigest,
    offset: u64,
}

/// What is left to send. The provider's answer can add no blob to those that it was asked about.
fn missing(asked: &[BlobDigest], states: &[BlobState]) -> Vec<Missing> {
    let lack_of = |&blob: &BlobDigest| match states.iter().find(|state| state.digest == blob) {
        Some(state) if state.complete => None,
        Some(state) => Some(Missing { blob, offset: state.bytes }),
        None => Some(Missing { blob, offset: 0 }),
    };
    asked.iter().filter_map(lack_of).collect()
}

struct Upload<'a> {
    client: &'a Client,
    remote: &'a RemoteLease,
    image: BlobDigest,
    /// The room that all images of the manifest need.
    needed_bytes: u64,
    /// The bytes that were sent in all attempts, before compression.
    sent_bytes: Arc<AtomicU64>,
}

impl Upload<'_> {
    /// Sends the image, and returns its blobs.
    async fn run(&self) -> Result<Vec<BlobDigest>> {
        let layers = own::configuration(self.client, self.image).await?.layers;
        let blobs: Vec<BlobDigest> = layers.iter().copied().chain([self.image]).collect();
        let sent = self.complete(&blobs).await?;
        self.client.emit(Event::ImageSent {
            sent_layers: sent.intersection(&layers).count(),
            layers: layers.len(),
            bytes: self.sent_bytes.load(Relaxed),
        });
        Ok(blobs)
    }

    /// Sends until the provider has all of these blobs. Returns those that it lacked.
    async fn complete(&self, blobs: &[BlobDigest]) -> Result<BTreeSet<BlobDigest>> {
        let mut sent = BTreeSet::new();
        let mut attempts = 0;
        loop {
            let states = ask(self.remote, blobs).await?;
            let missing = missing(blobs, &states.blobs);
            if missing.is_empty() {
                return Ok(sent);
            }
            if attempts == MAX_ATTEMPTS {
                return Err(refusal(&format!("it still lacks layers after {MAX_ATTEMPTS} attempts")));
            }
            attempts += 1;
            let export = own::export(self.client, self.image).await?;
            if self.needed_bytes > states.max_bytes {
                let size = format_bytes(self.needed_bytes);
                return Err(refusal(&format!(
                    "it has room for {}, and your images need {size}",
                    format_bytes(states.max_bytes)
                )));
            }
            sent.extend(missing.iter().map(|one| one.blob));
            let ended = tokio::select! {
                ended = self.send(&export, &missing) => ended,
                () = until_too_slow(|| self.sent_bytes.load(Relaxed), SPEED_WINDOW) => {
                    return Err(refusal("less than 1 MiB a minute has reached it"));
                }
            };
            match ended {
                Err(error) if error.is_transient() || error.code() == Some("blob_missing") => {
                    self.client.emit(Event::Reconnecting);
                    tokio::time::sleep(RETRY_DELAY * attempts).await;
                }
                ended => ended.or_remote(FAILURE)?,
            }
        }
    }

    async fn send(&self, export: &Export, missing: &[Missing]) -> Result<(), ClientError> {
        let bytes_left: u64 =
            missing.iter().map(|one| export.bytes_of(one.blob).saturating_sub(one.offset)).sum();
        let total = self.sent_bytes.load(Relaxed) + bytes_left;
        for &Missing { blob, offset } in missing {
            let client = self.client.clone();
            let sent_bytes = Arc::clone(&self.sent_bytes);
            let content = export.content(blob, offset).map_ok(move |chunk| {
                let bytes = sent_bytes.fetch_add(chunk.len() as u64, Relaxed);
                client.emit(Event::SendingImage { bytes, total });
                chunk
            });
            let upload = BlobUpload { digest: blob, size: export.bytes_of(blob), offset, gzip: true };
            self.remote.api.put_blob(self.remote.lease, &upload, content.boxed()).await?;
        }
        Ok(())
    }
}

async fn ask(remote: &RemoteLease, blobs: &[BlobDigest]) -> Result<BlobStates> {
    let started = Instant::now();
    loop {
        match remote.api.blob_states(remote.lease, blobs).await {
            Err(error) if is_behind(&error) && started.elapsed() < ABSENCE_TIMEOUT => {
                tokio::time::sleep(RETRY_DELAY).await;
            }
            answer => return answer.or_remote(FAILURE),
        }
    }
}

/// Returns after the first window in which too little was sent.
async fn until_too_slow(sent_bytes: impl Fn() -> u64, window: Duration) {
    loop {
        let bytes_before = sent_bytes();
        tokio::time::sleep(window).await;
        if sent_bytes() - bytes_before < MIN_WINDOW_BYTES {
            return;
        }
    }
}

fn refusal(why: &str) -> Error {
    Error::new(ErrorKind::Provider, format!("{FAILURE}: {why}"))
        .hint("use another provider, or push the image to a registry")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_fast_start_does_not_excuse_a_slow_window() {
        let readings = [0, 9 * MIN_WINDOW_BYTES, 9 * MIN_WINDOW_BYTES, 10 * MIN_WINDOW_BYTES - 1];
        let readings = std::cell::RefCell::new(readings.into_iter());
        until_too_slow(|| readings.borrow_mut().next().unwrap(), Duration::ZERO).await;
        assert_eq!(readings.into_inner().len(), 0);
    }

    #[test]
    fn only_what_the_provider_lacks_of_the_image_is_sent() {
        let [whole, begun, unmentioned, foreign] = [1, 2, 3, 4].map(|byte| BlobDigest([byte; 32]));
        let states = [
            BlobState { digest: foreign, bytes: 0, complete: false },
            BlobState { digest: begun, bytes: 7, complete: false },
            BlobState { digest: whole, bytes: 9, complete: true },
        ];
        assert_eq!(
            missing(&[whole, begun, unmentioned], &states),
            [Missing { blob: begun, offset: 7 }, Missing { blob: unmentioned, offset: 0 }]
        );
    }
}
