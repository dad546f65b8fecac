//! A request for a lease, and the order that it describes.

use std::collections::BTreeMap;
use std::path::PathBuf;

use iono_client::order::{Price, ProviderFilter};
use iono_client::spending_keys::RenewalPlan;
use iono_client::{Client, Error, ErrorKind, Manifest, OrderOptions, Result};
use iono_jobs::{GpuChoice, Service, ServiceManifest, Template, TemplateKind, Terms, Workload};
use iono_primitives::Region;
use iono_snapshots::Origin;
use schemars::JsonSchema;
use serde::Deserialize;

use crate::gpus::gpu_models;
use crate::local_access::LocalAccess;
use crate::manifest_input::{ManifestInput, given_manifest};
use crate::vaults::DEFAULT_VAULT;

/// The template that gives a port of any image a URL.
const WEB_TEMPLATE: &str = "web";
/// The template that keeps any image running, for commands and copies.
const MACHINE_TEMPLATE: &str = "ssh";

/// Containers that run until their lease ends. Times are in seconds, and amounts in whole tokens.
#[derive(Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct LeaseRequest {
    /// What runs, as a manifest.
    pub manifest: Option<ManifestInput>,
    /// The path of a manifest or a Compose file on this machine, in place of `manifest`.
    pub file: Option<PathBuf>,
    /// An image in place of a manifest. With `port` it runs its own command. Without, it only waits for commands.
    pub image: Option<String>,
    /// The port on which `image` serves HTTP, which gets a public URL.
    pub port: Option<u16>,
    /// A template in place of a manifest.
    pub template: Option<String>,
    /// The template's parameters.
    #[serde(default)]
    pub parameters: BTreeMap<String, String>,
    /// Environment variables of the image or the template.
    #[serde(default)]
    pub env: BTreeMap<String, String>,
    /// Cores for the image or the template.
    pub cpus: Option<f64>,
    /// Memory for the image or the template, such as `512m`.
    pub memory: Option<String>,
    /// Disk for the image or the template, such as `2g`.
    pub disk: Option<String>,
    /// A GPU model such as `h100`, several with commas between them, or `any`.
    pub gpu: Option<String>,
    /// The number of GPUs.
    pub gpus: Option<u32>,

    /// A snapshot that fills the volumes before the first start: `NAME/NUMBER`, or `NAME` for the latest. The lease is
    /// closed if it does not start.
    pub snapshot: Option<String>,
    /// The vault that has the snapshot; by default `default`.
    pub vault: Option<String>,

    /// The lease's name.
    pub name: Option<String>,
    /// Whether the lease is closed when the server ends, and at once if its workload does not start.
    #[serde(default)]
    pub temporary: bool,
    /// The highest price for an hour; by default the manifest's, or twice the usual one.
    pub max_rate: Option<String>,
    /// The time that is paid for; by default the manifest's, or 3600 without one. With `renew` it is one period.
    pub duration: Option<u32>,
    /// Lets the provider renew the lease.
    pub renew: Option<RenewalRequest>,
    /// Only providers of this region.
    #[schemars(with = "Option<String>")]
    pub region: Option<Region>,
    /// The only providers that may bid.
    #[serde(default)]
    pub allow: Vec<u32>,
    /// Providers that may not bid.
    #[serde(default)]
    pub deny: Vec<u32>,
    /// Only providers whose hardware was checked.
    #[serde(default)]
    pub verified: bool,
    /// Only attested providers.
    #[serde(default)]
    pub attested: bool,
    /// Whether to rent light nodes in place of providers' machines.
    #[serde(default)]
    pub light_nodes: bool,
}

/// A renewal by the provider, which needs no program of the tenant.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RenewalRequest {
    /// The most that all renewals cost, in whole tokens. All of it counts against the server's limit.
    pub budget: String,
    /// For how many seconds from now the lease is kept; by default 30 days.
    pub seconds: Option<u32>,
}

impl RenewalRequest {
    pub(super) fn plan(&self) -> RenewalPlan {
        let seconds = self.seconds.map_or(RenewalPlan::default().seconds, u64::from);
        RenewalPlan { seconds, budget: Some(self.budget.clone()) }
    }
}

/// All that an order needs.
pub(super) struct Order {
    pub(super) manifest: Manifest,
    pub(super) options: OrderOptions,
    /// The template's URL path and secret, if the manifest is from a template.
    pub(super) template: Option<ServiceManifest>,
}

impl LeaseRequest {
    /// Turns the request into an order. Asks providers for their prices if the request has an image or a template.
    /// Nothing is ordered.
    pub(super) async fn into_order(
        mut self,
        client: &Client,
        token: u16,
        access: &LocalAccess,
    ) -> Result<Order> {
        let mut price = Price {
            token: Some(token.to_string()),
            max_rate: self.max_rate.clone(),
            duration: self.duration,
        };
        let mut template = None;
        let mut manifest = match given_manifest(self.manifest.take(), self.file.as_deref(), access)? {
            Some(manifest) => {
                self.refuse_fields_of_templates()?;
                if self.light_nodes { manifest.on_light_nodes() } else { manifest }
            }
            None => {
                let service = self.service(client, &price).await?;
                let prepared = template.insert(service.prepare(client).await?);
                price.duration = Some(service.terms.duration);
                price.max_rate = Some(price.max_rate.or(prepared.max_rate.clone()).ok_or_else(no_price)?);
                Manifest::from_text(&prepared.text)
            }
        };
        if let Some(name) = &self.name {
            iono_client::lease::check_name(name)?;
            manifest = manifest.named(name);
        }
        let options = OrderOptions {
            price,
            providers: self.providers()?,
            region: self.region,
            verified: self.verified,
            timeout: OrderOptions::default().timeout + manifest.ready_within(),
            ..OrderOptions::default()
        };
        Ok(Order { manifest, options, template })
    }

    /// The snapshot from which the lease starts, if any.
    pub(super) fn origin(&self) -> Result<Option<Origin>> {
        let Some(snapshot) = &self.snapshot else { return Ok(None) };
        let snapshot =
            snapshot.parse().map_err(|why| Error::new(ErrorKind::Usage, format!("`snapshot`: {why}")))?;
        Ok(Some(Origin { snapshot, vault: self.vault.as_deref().unwrap_or(DEFAULT_VAULT).to_owned() }))
    }

    fn providers(&self) -> Result<ProviderFilter> {
        match (self.allow.as_slice(), self.deny.as_slice()) {
            ([], []) => Ok(ProviderFilter::Anyone),
            ([], denied) => Ok(ProviderFilter::Denied(denied.to_vec())),
            (allowed, []) => Ok(ProviderFilter::Allowed(allowed.to_vec())),
            _ => Err(Error::new(ErrorKind::Usage, "`allow` and `deny` exclude each other")),
        }
    }

    fn refuse_fields_of_templates(&self) -> Result<()> {
        let fields = [
            ("image", self.image.is_some()),
            ("port", self.port.is_some()),
            ("template", self.template.is_some()),
            ("parameters", !self.parameters.is_empty()),
            ("env", !self.env.is_empty()),
            ("cpus", self.cpus.is_some()),
            ("memory", self.memory.is_some()),
            ("disk", self.disk.is_some()),
            ("gpu", self.gpu.is_some()),
            ("gpus", self.gpus.is_some()),
        ];
        let Some((field, _)) = fields.into_iter().find(|(_, is_given)| *is_given) else { return Ok(()) };
        Err(Error::new(ErrorKind::Usage, format!("a manifest excludes `{field}`"))
            .hint("write it into the manifest"))
    }

    async fn service(&self, client: &Client, price: &Price) -> Result<Service> {
        let mut service = self.filled_template()?;
        if let Some(image) = &self.image {
            service.image.clone_from(image);
        }
        service.env.extend(self.env.clone());
        let cpus = self.cpus.map(|cpus| cpus.to_string());
        service.size.set(cpus, self.memory.clone(), self.disk.clone(), None, self.gpus);
        service.terms = Terms {
            token: price.token.clone(),
            max_rate: price.max_rate.clone(),
            duration: price.duration.unwrap_or(service.terms.duration),
            budget: None,
            allow: self.allow.clone(),
            deny: self.deny.clone(),
            region: self.region,
            verified: self.verified,
            light_nodes: self.light_nodes,
        };
        if self.gpu.is_some() && self.gpus != Some(0) {
            let mut choice = GpuChoice::default();
            choice.models = gpu_models(self.gpu.as_deref())?;
            choice.sizes_cpus = self.cpus.is_none();
            choice.sizes_memory = self.memory.is_none();
            choice.sizes_disk = self.disk.is_none();
            choice.apply_to_service(client, &mut service).await?;
        }
        Ok(service)
    }

    fn filled_template(&self) -> Result<Service> {
        let name = match (&self.template, &self.image, self.port) {
            (Some(name), ..) => name,
            (None, Some(_), Some(_)) => WEB_TEMPLATE,
            (None, Some(_), None) => MACHINE_TEMPLATE,
            (None, None, _) => {
                let why = "a lease needs one of `manifest`, `file`, `image` and `template`";
                return Err(Error::new(ErrorKind::Usage, why));
            }
        };
        let mut values = self.parameters.clone();
        values.extend(self.port.map(|port| ("port".to_owned(), port.to_string())));
        let template = Template::find(name)?;
        // A job's template would look for the files that its parameters name.
        if template.kind == TemplateKind::Service
            && let Workload::Service(service) = template.fill(&values, Vec::new())?
        {
            return Ok(*service);
        }
        let why = format!("the template {} ends by itself", template.name);
        Err(Error::new(ErrorKind::Usage, why).hint("run it as a job"))
    }
}

fn no_price() -> Error {
    Error::new(ErrorKind::NoMatch, "no provider with room for this publishes a price")
        .hint("nothing is paid; take a smaller machine, or name `max_rate`")
}
