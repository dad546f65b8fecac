//! Makes the own images of a manifest, before anything is ordered or changed.
//!
//! An *own* image is one that the tenant uploads to its provider. That is the result of a build, or a *private* image,
//! which its registry would refuse the provider. This machine pulls a private image with its own login, so the provider
//! never gets that login.

use futures::future::{BoxFuture, join_all};
use iono_error::Result;
use iono_image_registry::Resolution;
use iono_manifest::{LeaseManifest, PullPolicy, Service};

use super::build::build;
use crate::client::Client;
use crate::event::Event;
use crate::manifest::Manifest;

/// The image of a service, which its registry would refuse a provider.
struct PrivateImage {
    service: String,
    image: String,
    /// The registry's message.
    reason: String,
}

/// A manifest whose builds are done, and whose private images are still to be pulled.
pub(crate) struct Preparation<'a> {
    client: &'a Client,
    manifest: Manifest,
    platform: Option<String>,
    private: Vec<PrivateImage>,
}

impl<'a> Preparation<'a> {
    /// Builds a manifest's images, and finds its private ones. A manifest from a text stays as it is, since it must
    /// read nothing of this machine.
    pub(crate) fn start(client: &'a Client, written: &'a Manifest) -> BoxFuture<'a, Result<Self>> {
        Box::pin(async move {
            let mut manifest = written.clone();
            let platform = written.architecture().map(|architecture| format!("linux/{architecture}"));
            if !written.is_from_file() || client.is_public_only() {
                return Ok(Self { client, manifest, platform, private: Vec::new() });
            }
            for wanted in written.builds()? {
                client.emit(Event::BuildingImage { name: wanted.service.clone() });
                let image = build(client, &wanted, platform.as_deref()).await?;
                manifest = manifest.with_image(&wanted.service, &image);
            }
            let services = manifest.parse()?.services;
            let asked: Vec<_> = services.iter().map(|entry| private_image(client, &entry.service)).collect();
            let private = join_all(asked).await.into_iter().flatten().collect();
            Ok(Self { client, manifest, platform, private })
        })
    }

    pub(crate) fn has_private_images(&self) -> bool {
        !self.private.is_empty()
    }

    /// Does not pull the private images that a lease's agreed manifest already names without a login. They keep their
    /// names, and the provider gets them as it did before.
    pub(crate) fn keep_names_of(&mut self, agreed: &LeaseManifest) {
        for service in agreed.services.iter().filter(|service| service.credentials.is_none()) {
            self.private.retain(|private| private.image != service.image);
        }
    }

    /// Pulls no private image, for a provider that takes no uploads. All keep their names, and the tenant is warned.
    pub(crate) fn keep_all_names(&mut self) {
        for PrivateImage { image, reason, .. } in self.private.drain(..) {
            self.client.emit(Event::ImageNotUploaded { image, reason });
        }
    }

    /// The manifest with an own image in place of each private one that this machine can pull.
    pub(crate) fn finish(self) -> BoxFuture<'a, Result<Manifest>> {
        Box::pin(async move {
            let Self { client, mut manifest, platform, private } = self;
            for PrivateImage { service, image, reason } in private {
                if let Err(error) = client.pull_image(&image, platform.as_deref()).await {
                    client.emit(Event::ImageRefused { reason, error });
                    continue;
                }
                let own = client.adopt_image_for(&image, platform.as_deref()).await?;
                manifest = manifest.with_image(&service, &own);
            }
            Ok(manifest)
        })
    }
}

async fn private_image(client: &Client, service: &Service) -> Option<PrivateImage> {
    // With `credentials` or a pull policy of `never`, the tenant has said how the provider gets the image.
    if service.credentials.is_some() || service.pull_policy == PullPolicy::Never {
        return None;
    }
    let Resolution::Refused(reason) = client.resolve_image(&service.image, None).await else { return None };
    Some(PrivateImage { service: service.name.clone(), image: service.image.clone(), reason })
}
