//! Asks registries about a manifest's images. An image that cannot be inspected needs nothing: the provider may have it,
//! or reach a registry that the tenant does not.

use futures::future::join_all;
use iono_image_registry::{Environment, ImageSummary, builds_of};
use iono_manifest::{BlobDigest, Deployment, PullPolicy, Service, UNBUILT_IMAGE};
use iono_primitives::GpuModel;

use super::{ImageNeeds, ServiceNeeds, cuda};
use crate::client::Client;
use crate::event::Event;
use crate::images::{is_own, own, registry};
use crate::manifest::Manifest;

impl ImageNeeds {
    /// Inspects all images of a manifest at the same time.
    pub(crate) async fn of(client: &Client, manifest: &Manifest, deployment: &Deployment) -> Self {
        let services: Vec<Service> = match manifest.resolve(deployment) {
            Ok(with_secrets) => with_secrets.services,
            // A quote does not need the secrets.
            Err(_) => deployment.services.iter().map(|entry| entry.service.clone()).collect(),
        };
        let has_uploads =
            services.iter().any(|service| is_own(&service.image) || service.image == UNBUILT_IMAGE);
        let uploads =
            services.iter().filter_map(|service| BlobDigest::of_image_name(&service.image)).collect();
        let upload_bytes = Box::pin(own::upload_bytes(client, &uploads)).await.unwrap_or_default();
        let model = deployment.order().resources.gpu_model;
        let inspections: Vec<_> = services.iter().map(|service| needs_of(client, service, model)).collect();
        let services = join_all(inspections).await.into_iter().flatten().collect();
        Self { services, has_uploads, upload_bytes, ..Self::of_architecture(manifest.architecture()) }
    }
}

async fn needs_of(client: &Client, service: &Service, model: GpuModel) -> Option<ServiceNeeds> {
    if service.pull_policy == PullPolicy::Never || service.image == UNBUILT_IMAGE {
        return None;
    }
    let inspection = client.inspected_images().of(service);
    let summary = inspection.summary.get_or_init(|| Box::pin(read_summary(client, service))).await;
    let ImageSummary { builds, download_bytes } = summary.clone()?;
    Some(ServiceNeeds {
        image: service.image.clone(),
        download_bytes,
        gpu: service.resources.gpu.is_some().then_some(model),
        builds: builds.into_iter().map(|(name, of_image)| (name, requirements(service, of_image))).collect(),
    })
}

/// The toolkit sees only containers with GPUs, and in them the manifest's variables replace the image's.
fn requirements(service: &Service, mut environment: Environment) -> Vec<String> {
    if service.resources.gpu.is_none() {
        return Vec::new();
    }
    let of_toolkit =
        service.env.iter().filter(|(name, _)| name.starts_with("NVIDIA_") || *name == "CUDA_VERSION");
    environment.extend(of_toolkit.map(|(name, value)| (name.clone(), value.expose().to_owned())));
    cuda::requirements(&environment)
}

async fn read_summary(client: &Client, service: &Service) -> Option<ImageSummary> {
    if let Some(digest) = BlobDigest::of_image_name(&service.image) {
        let builds = builds_of(&own::configuration(client, digest).await.ok()?.document).ok()?;
        return Some(ImageSummary { builds, download_bytes: 0 });
    }
    let query = registry::query(client, &service.image, service.credentials.as_ref())?;
    match query.summary(service.resources.gpu.is_some()).await {
        Ok(summary) => Some(summary),
        Err(reason) => {
            client.emit(Event::ImageNotInspected { image: service.image.clone(), reason });
            None
        }
    }
}
