//! Asks registries about a manifest's images. Of an image that cannot be inspected, only its name and its service's
//! variables count: the provider may have it, or reach a registry that the tenant does not.

use futures::future::join_all;
use iono_error::{Error, ErrorKind, Result};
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
        let services = services_of(manifest, deployment);
        let has_uploads =
            services.iter().any(|service| is_own(&service.image) || service.image == UNBUILT_IMAGE);
        let uploads =
            services.iter().filter_map(|service| BlobDigest::of_image_name(&service.image)).collect();
        let upload_bytes = own::upload_bytes(client, &uploads).await.unwrap_or_default();
        let model = deployment.order().resources.gpu_model;
        let inspections: Vec<_> = services.iter().map(|service| needs_of(client, service, model)).collect();
        let services = join_all(inspections).await.into_iter().flatten().collect();
        Self { services, has_uploads, upload_bytes, ..Self::of_architecture(manifest.architecture()) }
    }

    /// Refuses an image that its registry does not have, since its lease would cost a fee and never run.
    pub(crate) async fn require_in_registries(
        &self,
        client: &Client,
        manifest: &Manifest,
        deployment: &Deployment,
    ) -> Result<()> {
        for service in services_of(manifest, deployment) {
            let image = &service.image;
            let is_inspected =
                self.services.iter().any(|needs| needs.image == *image && needs.builds.is_some());
            if !is_inspected
                && is_pulled(&service)
                && let Some(query) = registry::query(client, image, service.credentials.as_ref())
                && query.is_missing().await
            {
                return Err(Error::new(ErrorKind::Manifest, format!("the registry has no image {image}"))
                    .hint("nothing is paid for this order; check the image's name and tag, or name a provider that has it with --allow"));
            }
        }
        Ok(())
    }
}

fn services_of(manifest: &Manifest, deployment: &Deployment) -> Vec<Service> {
    match manifest.resolve(deployment) {
        Ok(with_secrets) => with_secrets.services,
        // A quote does not need the secrets.
        Err(_) => deployment.services.iter().map(|entry| entry.service.clone()).collect(),
    }
}

fn is_pulled(service: &Service) -> bool {
    service.pull_policy != PullPolicy::Never && service.image != UNBUILT_IMAGE
}

async fn needs_of(client: &Client, service: &Service, model: GpuModel) -> Option<ServiceNeeds> {
    if !is_pulled(service) {
        return None;
    }
    let inspection = client.inspected_images().of(service);
    let summary = inspection.summary.get_or_init(|| Box::pin(read_summary(client, service))).await;
    let has_gpus = service.resources.gpu.is_some();
    if summary.is_none() && !has_gpus {
        return None;
    }
    let requirements_by_build = |summary: &ImageSummary| {
        let builds = summary.builds.iter();
        builds.map(|(name, of_image)| (name.clone(), requirements(service, of_image.clone()))).collect()
    };
    Some(ServiceNeeds {
        image: service.image.clone(),
        download_bytes: summary.as_ref().map_or(0, |summary| summary.download_bytes),
        gpu: has_gpus.then_some(model),
        builds: summary.as_ref().map(requirements_by_build),
        own_requirements: requirements(service, Environment::new()),
    })
}

/// What a service requires of NVIDIA's driver; `environment` has its image's variables. NVIDIA's container toolkit sees
/// only containers with GPUs, and in them the manifest's variables replace the image's.
fn requirements(service: &Service, mut environment: Environment) -> Vec<String> {
    if service.resources.gpu.is_none() {
        return Vec::new();
    }
    let of_toolkit =
        service.env.iter().filter(|(name, _)| name.starts_with("NVIDIA_") || *name == "CUDA_VERSION");
    environment.extend(of_toolkit.map(|(name, value)| (name.clone(), value.expose().to_owned())));
    let mut requirements = cuda::requirements(&environment);
    requirements.extend(cuda::oldest_card(&service.image, &environment));
    requirements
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
