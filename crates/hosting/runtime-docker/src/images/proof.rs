//! Keeps a tenant from using another tenant's private layers. The engine does not fetch a layer that it has, so a
//! tenant's own registry could get one just by listing its digest.
//!
//! Therefore a wallet (a tenant's escrow account) that pulls with a login *claims* the image's layers. Anybody else has
//! to *show* a claimed layer: their registry sends the bytes, which are hashed here. The module `layer_claims` keeps
//! the records.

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
    /// Claims the layers of an image that has a login. This happens before the pull, since the engine shares each layer
    /// with other pulls as soon as it arrives.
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

        // Finds the layers that others have claimed and that this tenant has yet to show.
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

        // Has the tenant's registry send them.
        let (max_bytes, _) = self.space.limit().await?;
        let named = Source::of(service);
        // The image is first asked for by its digest, since the tag may have moved after the engine's pull.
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

    /// Records the layers of a public image as shown for everybody. Otherwise a later claim on one of them would make
    /// all tenants download it again, and the image would fail while its registry is down.
    fn note_public(&self, image: &Image) {
        // Id and digest are equal in containerd's image store. That store can hold an image without having verified its
        // layers, so there the image does not show them.
        if image.id == image.digest {
            return;
        }
        for layer in with_configuration(&image.layers, &image.id) {
            if let Err(error) = self.claims.note_shown(layer, Reader::Public) {
                tracing::debug!(%error, "a public layer was not recorded");
            }
        }
    }

    /// Downloads each demanded layer from `source`, and checks its digest.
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

/// The service's wallet if it pulls with a login, and otherwise the public.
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
