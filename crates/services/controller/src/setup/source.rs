//! Makes a service's workload from a file or a template.
//!
//! The *workload* is what each replica runs: a manifest, the *target* to which the gateway sends requests and health
//! checks, and the providers that may bid. `iono service up` prepares it before anything is paid, if the owner names a
//! source. The controller later orders every replica from it.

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
    /// Whether a template asks that visitors show an API key.
    pub(super) needs_api_key: bool,
}

/// Checks the source, and then builds its images and reads its secrets. `previous` is the version before it,
/// and `token` the id of the token in which the service pays.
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
    // `Fizz` is the mode of a manifest that asks for light nodes.
    if deployment.mode == Mode::Fizz {
        return Err(Error::new(ErrorKind::Manifest, "a service cannot run on light nodes")
            .hint("the controller chooses providers by their room, which light nodes do not publish"));
    }
    let services: Vec<Service> = deployment.services.into_iter().map(|entry| entry.service).collect();
    // A replica can be closed and ordered anew at any time, so persistent volumes need snapshots.
    require_replaceable(&services, has_snapshots)?;

    // An update keeps the previous health path unless the owner names another or takes it back. Without that path, a
    // version that answers it with an error would pass for healthy.
    let health_path = options.target.health_path.as_ref().or(previous.and_then(Workload::named_health_path));
    let health_path = health_path.filter(|path| *path != NO_HEALTH_PATH).cloned();
    let target = TargetOptions { health_path, ..options.target.clone() };
    let target = Target::choose(&services, &target)?;

    // The providers that may bid are those of the options, or else those that the manifest names. Empty means all.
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

    // Builds the images and reads the secrets. The options' demands on providers are added to the manifest's.
    let price = Price { token: Some(token.to_string()), ..Price::default() };
    let order =
        OrderOptions { price, region: wanted.region, verified: wanted.verified, ..OrderOptions::default() };
    let mut prepared = client.prepare_manifest(&manifest, &order).await?;
    prepared.placement.verified |= wanted.verified;
    if let Some(region) = wanted.region {
        prepared.placement.region = region;
        prepared.placement.strict_region = region != Region::ANY;
    }
    let workload = Workload::new(prepared, target, allowed, wanted.denied.clone());
    // `Workload::new` has removed the public ports and added a variable with the version. This parse only checks that
    // the manifest is still valid.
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
    // This removes the template's own API key, since the gateway checks keys, and any volume that only caches.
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
