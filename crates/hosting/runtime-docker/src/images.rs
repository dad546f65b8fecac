//! Decides which image a service gets, and whether one that is on the node may be used. A container is created from
//! the engine's image id, never from a tag that may move. A tenant can use an image from a registry only if that
//! registry would serve it to the tenant.
//!
//! An image is *pinned* by the id that a service's existing container has: the service keeps that image although its
//! tag moves. In this file the *owner* is the machine's owner, whose own images every tenant may use.

mod blob_hasher;
mod load;
mod prefetch;
mod proof;
mod pull;
mod room;

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use bollard::models::ImageInspect;
use bollard::query_parameters::InspectImageOptions;
use iono_image_registry::{DigestLookup, Registries, Source};
use iono_primitives::LeaseId;
use iono_runtime::blobs::BlobDigest;
use iono_runtime::{LeaseLocks, PullPolicy, RuntimeError, Service};
use parking_lot::Mutex;

use crate::engine::labels::UPLOADED_IMAGE;
use crate::engine::{Engine, http_status, to_runtime_error};
use crate::events::Events;
use crate::fetched_images::{FetchedImages, Hold};
use crate::image_space::ImageSpace;
use crate::layer_claims::LayerClaims;
use crate::oversized_images::OversizedImages;
use crate::uploaded::{Upload, UploadedImages};

/// How long an image counts as public after its registry served it without a login.
const PUBLIC_CHECK_TTL: Duration = Duration::from_secs(3_600);

/// An image on the node.
#[derive(Debug, Clone)]
pub(crate) struct Image {
    pub(crate) id: String,
    /// The registry's digest, that of an uploaded configuration, or else the image id.
    pub(crate) digest: String,
    /// Built or loaded on this machine by its owner.
    is_local: bool,
    /// Whether a tenant has uploaded it, to any provider on this engine.
    is_uploaded: bool,
    /// The user that its process runs as; empty for root.
    pub(crate) user: String,
    /// Names of the environment variables that it sets.
    pub(crate) variables: Vec<String>,
    /// Directories that it declares as volumes, in order.
    pub(crate) volumes: Vec<String>,
    layers: Vec<BlobDigest>,
    bytes: u64,
    /// Keeps the image from being evicted while this value exists.
    _hold: Hold,
}

impl Image {
    fn new(image: ImageInspect, hold: impl FnOnce(&str) -> Hold) -> Self {
        let layers = layers_of(&image);
        let id = image.id.unwrap_or_default();
        let repo = image.repo_digests.unwrap_or_default().into_iter().next();
        // With containerd's image store all images have digests; `identity` tells which ones were pulled.
        let was_pulled = image.identity.map(|identity| identity.pull.is_some_and(|pull| !pull.is_empty()));
        let digest = repo.and_then(|repo| repo.split_once('@').map(|(_, digest)| digest.to_owned()));
        let config = image.config.unwrap_or_default();
        let mut volumes = config.volumes.unwrap_or_default();
        volumes.sort();
        Self {
            is_local: digest.is_none() || was_pulled == Some(false),
            is_uploaded: config.labels.is_some_and(|labels| labels.contains_key(UPLOADED_IMAGE)),
            digest: digest.unwrap_or_else(|| id.clone()),
            user: config.user.unwrap_or_default(),
            variables: config
                .env
                .iter()
                .flatten()
                .filter_map(|line| Some(line.split_once('=')?.0.to_owned()))
                .collect(),
            volumes,
            layers,
            bytes: image.size.and_then(|size| u64::try_from(size).ok()).unwrap_or(0),
            _hold: hold(&id),
            id,
        }
    }
}

fn layers_of(image: &ImageInspect) -> Vec<BlobDigest> {
    let layers = image.root_fs.as_ref().and_then(|root| root.layers.as_ref());
    layers.into_iter().flatten().filter_map(|layer| layer.parse().ok()).collect()
}

/// Why an image is wanted.
#[derive(Clone, Copy)]
enum Purpose {
    Lease(LeaseId),
    /// The owner keeps it ready for leases to come.
    Prefetch,
}

impl Purpose {
    fn lease(self) -> Option<LeaseId> {
        match self {
            Self::Lease(lease) => Some(lease),
            Self::Prefetch => None,
        }
    }
}

/// Finds and fetches images.
#[derive(Debug)]
pub(crate) struct Images {
    engine: Arc<Engine>,
    events: Arc<Events>,
    lease_locks: Arc<LeaseLocks>,
    fetched: Arc<FetchedImages>,
    space: Arc<ImageSpace>,
    uploaded: UploadedImages,
    registries: Registries,
    oversized: OversizedImages,
    /// Which layers came with which tenant's login. Another tenant's registry has to deliver such a layer itself.
    claims: LayerClaims,
    /// The images that the owner keeps ready, by name. Each holds itself against eviction.
    prefetched: Mutex<HashMap<String, Image>>,
}

impl Images {
    pub(crate) fn new(
        engine: Arc<Engine>,
        events: Arc<Events>,
        lease_locks: Arc<LeaseLocks>,
        fetched: Arc<FetchedImages>,
        space: Arc<ImageSpace>,
        uploaded: UploadedImages,
        registries: Registries,
    ) -> Self {
        Self {
            claims: LayerClaims::new(fetched.claims_dir()),
            engine,
            events,
            lease_locks,
            fetched,
            space,
            uploaded,
            registries,
            oversized: OversizedImages::default(),
            prefetched: Mutex::default(),
        }
    }

    /// The image of a service: the pinned one if it still exists, otherwise the one on the node or at the
    /// registry, depending on the pull policy. `manifest_changed` when the manifest is not the one that was
    /// applied before.
    pub(crate) async fn get(
        &self,
        lease: LeaseId,
        service: &Service,
        pinned: Option<&str>,
        manifest_changed: bool,
    ) -> Result<Image, RuntimeError> {
        if let Some(upload) = Upload::of(service) {
            return self.get_uploaded(lease, service, upload, pinned).await;
        }
        let is_pin_overridden = service.pull == PullPolicy::Always && manifest_changed;
        if !is_pin_overridden
            && let Some(id) = pinned
            && let Some(image) = self.inspect(id).await?
        {
            return Ok(image);
        }
        tokio::select! {
            image = self.permitted_image(Purpose::Lease(lease), service) => image,
            () = self.lease_locks.wait_for_removal(lease) => {
                let reason = "the lease is being removed".to_owned();
                Err(RuntimeError::ImageUnavailable { image: service.image.clone(), reason })
            }
        }
    }

    /// Finds or fetches the image of a service, and checks that the service may have its layers. The future is boxed,
    /// since it holds the state of a whole pull.
    fn permitted_image(
        &self,
        purpose: Purpose,
        service: &Service,
    ) -> impl Future<Output = Result<Image, RuntimeError>> {
        Box::pin(async move {
            let image = self.find_or_fetch(purpose, service).await?;
            // The engine does not fetch a layer that it has, and that may be another tenant's private one.
            self.require_layers(service, &image).await?;
            Ok(image)
        })
    }

    /// The image on the node if this tenant may use it and its pull policy allows that, or else a fetched one.
    async fn find_or_fetch(&self, purpose: Purpose, service: &Service) -> Result<Image, RuntimeError> {
        let always_pull = service.pull == PullPolicy::Always;
        let local = self.inspect_named(&service.image).await?;
        if let Some(image) = local.clone().filter(|image| !always_pull && self.needs_no_lookup(image)) {
            return Ok(image);
        }
        let unavailable =
            |reason: String| RuntimeError::ImageUnavailable { image: service.image.clone(), reason };
        if local.is_none() && service.pull == PullPolicy::Never {
            return Err(unavailable("it is not on the node and the pull policy is `never`".to_owned()));
        }

        // An image on the node may have come with another tenant's login. So the registry is asked whether this tenant
        // may have it.
        let found = self.registries.look_up(&Source::of(service)).await?;
        if let Some(image) = local
            && self.may_reuse(service, &image, &found)?
        {
            return Ok(image);
        }
        self.fetch(purpose, service, &found).await
    }

    /// Whether a service may use the image on the node, given what its registry has answered to this tenant. If not,
    /// the image has to be fetched. An answer without a login also renews the image's record as public.
    fn may_reuse(
        &self,
        service: &Service,
        image: &Image,
        found: &DigestLookup,
    ) -> Result<bool, RuntimeError> {
        let always_pull = service.pull == PullPolicy::Always;
        match found {
            DigestLookup::Digest(digest) => {
                let has_tag_moved = *digest != image.digest;
                if always_pull && has_tag_moved {
                    return Ok(false);
                }
                let is_public = service.credentials.is_none();
                if is_public && self.fetched.contains(&image.id) {
                    self.fetched.add(&image.id, is_public)?;
                }
                Ok(true)
            }
            DigestLookup::Unknown(why) => {
                // While the registry is unreachable, images that it once served without a login can still be used.
                let was_public = self.fetched.public_check_age(&image.id).is_some();
                if was_public && !always_pull {
                    return Ok(true);
                }
                if service.pull == PullPolicy::Never {
                    let reason = format!("its registry does not say who may have it: {why}");
                    return Err(RuntimeError::ImageUnavailable { image: service.image.clone(), reason });
                }
                Ok(false)
            }
        }
    }

    /// Whether an image on the node can be used without asking its registry.
    fn needs_no_lookup(&self, image: &Image) -> bool {
        image.is_local
            || self.fetched.public_check_age(&image.id).is_some_and(|since| since < PUBLIC_CHECK_TTL)
    }

    /// The image that a tenant names, unless it is an uploaded one. The engine also finds an image by the first digits
    /// of its id, so a tenant could name another tenant's upload, which would pass for an image of the machine's owner.
    async fn inspect_named(&self, name: &str) -> Result<Option<Image>, RuntimeError> {
        Ok(self.inspect(name).await?.filter(|image| !image.is_uploaded))
    }

    async fn inspect(&self, name: &str) -> Result<Option<Image>, RuntimeError> {
        match self.engine.docker()?.inspect_image(name, None::<InspectImageOptions>).await {
            Ok(image) => Ok(Some(Image::new(image, |id| self.fetched.hold(id)))),
            Err(error) if http_status(&error) == Some(404) => Ok(None),
            Err(error) => Err(to_runtime_error(error)),
        }
    }
}
