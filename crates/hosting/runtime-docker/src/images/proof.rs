//! Has a tenant's registry send the layers that the engine may have from another tenant's login. The module
//! `layer_claims` decides which these are.

use std::collections::BTreeSet;
use std::io;

use bollard::query_parameters::{InspectImageOptions, ListImagesOptionsBuilder};
use bytes::Bytes;
use iono_image_registry::{Download, Source};
use iono_runtime::blobs::{BlobDigest, blocking};
use iono_runtime::{RuntimeError, Service};
use tokio_util::io::{StreamReader, SyncIoBridge};

use super::blob_hasher::unpacked_digest;
use super::{Image, Images, layers_of};
use crate::engine::to_runtime_error;
use crate::layer_claims::{Demand, Reader};

impl Images {
    /// Claims the layers of an image with a login. The engine shares each of them as soon as it arrives.
    pub(super) async fn claim_before_pull(&self, service: &Service) -> Result<(), RuntimeError> {
        if let Err(error) = self.prune_claims().await {
            tracing::debug!(%error, "the claims of layers were not pruned");
        }
        let Reader::Wallet(wallet) = reader_of(service) else { return Ok(()) };
        // The engine may reach a registry that this daemon does not. Then the layers are claimed after the pull.
        let parts = self.registries.remote_image(&Source::of(service)).parts().await.unwrap_or_default();
        parts.iter().try_for_each(|part| self.claims.claim(part.content, wallet, Some(part.blob)))
    }

    /// Fails unless the tenant may use every layer of an image that the engine has.
    pub(super) async fn require_layers(&self, service: &Service, image: &Image) -> Result<(), RuntimeError> {
        if image.is_local {
            return Ok(());
        }
        let reader = reader_of(service);
        if let Reader::Wallet(wallet) = reader {
            image.layers.iter().try_for_each(|layer| self.claims.claim(*layer, wallet, None))?;
        }
        let mut demands = Vec::new();
        for layer in with_configuration(&image.layers, &image.id) {
            demands.extend(self.claims.demand(layer, reader)?);
        }
        if demands.is_empty() {
            if reader == Reader::Public {
                self.note_public(image);
            }
            return Ok(());
        }
        let (max_bytes, _) = self.space.limit().await?;
        let named = Source::of(service);
        // The tag may have moved since the engine has pulled it.
        let name = service.image.split('@').next().unwrap_or_default();
        let pinned = Source { image: format!("{name}@{}", image.digest), ..named.clone() };
        let shown = match self.show(&pinned, &demands, max_bytes).await {
            Ok(()) => Ok(()),
            // The engine's digest may be that of another registry with the same image.
            Err(_) => self.show(&named, &demands, max_bytes).await,
        };
        if let Err(why) = shown {
            let message = format!("its registry does not deliver all of its layers: {why}");
            return Err(self.registries.explain_failed_pull(&named, message).await);
        }
        demands.iter().try_for_each(|demand| self.claims.note_shown(demand.layer, reader))
    }

    /// Keeps later claims from making a public image depend on its registry again.
    fn note_public(&self, image: &Image) {
        // These are equal in containerd's store, which can hold an image without having verified its layers.
        if image.id == image.digest {
            return;
        }
        for layer in with_configuration(&image.layers, &image.id) {
            if let Err(error) = self.claims.note_shown(layer, Reader::Public) {
                tracing::debug!(%error, "a public layer was not recorded");
            }
        }
    }

    async fn show(&self, source: &Source, demands: &[Demand], max_bytes: u64) -> Result<(), String> {
        let remote = self.registries.remote_image(source);
        let parts = remote.parts().await?;
        for demand in demands {
            // The messages name no digest, since the tenant may not know it yet.
            let part = parts.iter().find(|part| part.content == demand.layer).ok_or("one is not listed")?;
            let download = remote.download(part.blob).await?;
            let digest = digest_of(download, max_bytes).await.map_err(|error| error.to_string())?;
            if !demand.is_met_by(digest) {
                return Err("one has other bytes, or another compression than gzip".to_owned());
            }
        }
        Ok(())
    }

    async fn prune_claims(&self) -> Result<(), RuntimeError> {
        if self.claims.stale().is_empty() {
            return Ok(());
        }
        let docker = self.engine.docker()?;
        let options = ListImagesOptionsBuilder::default().all(true).build();
        let mut on_engine = BTreeSet::new();
        for listed in docker.list_images(Some(options)).await.map_err(to_runtime_error)? {
            let image = docker
                .inspect_image(&listed.id, None::<InspectImageOptions>)
                .await
                .map_err(to_runtime_error)?;
            on_engine.extend(with_configuration(&layers_of(&image), &listed.id));
        }
        self.claims.prune(&on_engine);
        Ok(())
    }
}

fn reader_of(service: &Service) -> Reader {
    service.wallet.filter(|_| service.credentials.is_some()).map_or(Reader::Public, Reader::Wallet)
}

/// The digests of an image's layers and of its configuration. In Docker's classic image store, an image's id is the
/// digest of its configuration.
fn with_configuration(layers: &[BlobDigest], image_id: &str) -> BTreeSet<BlobDigest> {
    layers.iter().copied().chain(image_id.parse::<BlobDigest>().ok()).collect()
}

/// Downloads a blob and returns the digest of its unpacked bytes. The thread that hashes ends when this future is
/// dropped, so a slow registry holds none beyond its lease.
async fn digest_of(mut download: Download, max_bytes: u64) -> io::Result<BlobDigest> {
    let (sender, mut receiver) = tokio::sync::mpsc::channel::<io::Result<Bytes>>(1);
    let pieces = futures::stream::poll_fn(move |context| receiver.poll_recv(context));
    let blob = SyncIoBridge::new(StreamReader::new(pieces));
    let feeding = async move {
        while let Some(piece) = download.next_piece().await.map_err(io::Error::other)? {
            if sender.send(Ok(Bytes::from(piece))).await.is_err() {
                break;
            }
        }
        io::Result::Ok(())
    };
    let (fed, digest) = tokio::join!(feeding, blocking(move || unpacked_digest(blob, max_bytes)));
    fed.and(digest)
}
