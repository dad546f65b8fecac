//! Makes a service's workload from a file or a template.

use iono_client::order::Price;
use iono_client::{Client, Error, ErrorKind, Manifest, OrderOptions, Result, providers};
use iono_jobs::Template;
use iono_manifest::{FileKind, Mode, Service};
use iono_primitives::Region;

use super::request::{Source, TemplateOptions, WorkloadOptions};
use crate::workload::{Target, TargetOptions, Workload, require_replaceable};

/// The value by which the owner takes a health path back.
const NO_HEALTH_PATH: &str = "none";

/// A workload, and what its source says beside it.
pub(super) struct Prepared {
    pub(super) workload: Workload,
    /// The file, if it states a price.
    pub(super) priced_file: Option<Manifest>,
    pub(super) needs_api_key: bool,
}

/// Checks the source, and then builds its images and reads its secrets. `previous` is the version before it.
pub(super) async fn prepare(
    client: &Client,
    options: &WorkloadOptions,
    previous: Option<&Workload>,
    token: u16,
    has_snapshots: bool,
) -> Result<Prepared> {
    let (manifest, needs_api_key) = match &options.source {
        Source::Manifest(manifest) => (Manifest::clone(manifest), false),
        Source::Template(template) => from_template(template)?,
    };
    let deployment = manifest.parse()?;
    if deployment.mode == Mode::Fizz {
        return Err(Error::new(ErrorKind::Manifest, "a service cannot run on light nodes")
            .hint("the controller chooses providers by their room, which light nodes do not publish"));
    }
    let services: Vec<Service> = deployment.services.into_iter().map(|entry| entry.service).collect();
    require_replaceable(&services, has_snapshots)?;
    // Without its health path, a version that answers it with an error would pass for healthy.
    let health_path = options.target.health_path.as_ref().or(previous.and_then(Workload::named_health_path));
    let health_path = health_path.filter(|path| *path != NO_HEALTH_PATH).cloned();
    let target = TargetOptions { health_path, ..options.target.clone() };
    let target = Target::choose(&services, &target)?;

    let wanted = &options.providers;
    let mut allowed = wanted.allowed.clone();
    if allowed.is_empty() {
        for name in &deployment.providers {
            allowed.push(providers::find(client.chain(), name).await?);
        }
    }
    if !allowed.is_empty() && !wanted.denied.is_empty() {
        return Err(Error::new(ErrorKind::Usage, "the manifest names its providers, so --deny cannot apply")
            .hint("take the provider out of the manifest"));
    }

    let price = Price { token: Some(token.to_string()), ..Price::default() };
    let order =
        OrderOptions { price, region: wanted.region, verified: wanted.verified, ..OrderOptions::default() };
    let mut prepared = Box::pin(client.prepare_manifest(&manifest, &order)).await?;
    prepared.placement.verified |= wanted.verified;
    if let Some(region) = wanted.region {
        prepared.placement.region = region;
        prepared.placement.strict_region = region != Region::ANY;
    }
    let workload = Workload::new(prepared, target, allowed, wanted.denied.clone());
    // The manifest has lost its public ports and has got a variable, and still has to be valid.
    workload.manifest.manifest().parse()?;

    let states_price = matches!(options.source, Source::Manifest(_)) && manifest.kind() == FileKind::Manifest;
    Ok(Prepared { workload, priced_file: states_price.then_some(manifest), needs_api_key })
}

/// The template's manifest, and whether its visitors need an API key.
fn from_template(options: &TemplateOptions) -> Result<(Manifest, bool)> {
    let template = Template::find(&options.name)?;
    let is_job = || {
        Error::new(ErrorKind::Usage, format!("the template {} is a job, which ends", template.name))
            .hint(format!("`iono run --template {}` runs it", template.name))
    };
    if template.kind == iono_jobs::TemplateKind::Job {
        return Err(is_job());
    }
    let iono_jobs::Workload::Service(service) = template.fill(&options.values, Vec::new())? else {
        return Err(is_job());
    };
    let mut service = service.behind_gateway();
    if let Some(image) = &options.image {
        service.image.clone_from(image);
    }
    service.env.extend(options.env.clone());
    service.size.set(
        options.cpus.clone(),
        options.memory.clone(),
        options.disk.clone(),
        options.gpu_model.clone(),
        options.gpus,
    );
    Ok((Manifest::from_text(service.text()?), service.needs_api_key()))
}
