//! The gallery: templates with their prices, and the manifest of a service that the page then orders.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::routing::{get, post};
use axum::{Json, Router};
use iono_client::offers::{self, ProviderOffer};
use iono_client::providers::Provider;
use iono_client::{Error, ErrorKind, Manifest, Result};
use iono_jobs::{Service, ServiceManifest, Template, TemplateKind, Workload};
use iono_primitives::{Region, Resources};
use rand::seq::SliceRandom as _;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::portal::{Portal, Reader};
use crate::handler_error::Answered;

/// The template that keeps any image running. It stands in for a job where only a size matters.
const MACHINE_TEMPLATE: &str = "web";
/// In a larger market, the prices of templates are those of a random sample.
const MAX_ASKED_PROVIDERS: usize = 100;

pub(super) fn routes() -> Router<Arc<Portal>> {
    Router::new()
        .route("/api/templates", get(list))
        .route("/api/templates/prices", get(prices))
        .route("/api/templates/manifest", post(manifest))
}

/// A template with all that its price depends on.
#[derive(Serialize, JsonSchema)]
pub(super) struct SizedTemplate {
    #[serde(flatten)]
    template: Template,
    gpus: u32,
    nodes: u32,
}

async fn list() -> Json<Vec<SizedTemplate>> {
    let sized =
        |template: Template| SizedTemplate { gpus: template.gpus(), nodes: template.nodes(), template };
    Json(Template::all().into_iter().map(sized).collect())
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Form {
    template: String,
    image: Option<String>,
    cpus: Option<String>,
    memory: Option<String>,
    disk: Option<String>,
    gpu: Option<String>,
    gpus: Option<u32>,
    token: Option<String>,
    /// The seconds over which the usual price spreads the gas.
    duration: Option<u32>,
    #[serde(default)]
    values: BTreeMap<String, String>,
    #[serde(default)]
    env: BTreeMap<String, String>,
    /// A line for the image's `sh`.
    command: Option<String>,
    /// The folder that is kept on a persistent volume.
    volume: Option<String>,
    region: Option<Region>,
}

async fn manifest(Reader(client): Reader, Json(form): Json<Form>) -> Answered<ServiceManifest> {
    let mut service = fill(&Template::find(&form.template)?, &form.values)?;
    service.image = form.image.unwrap_or(service.image);
    service.env.extend(form.env);
    if let Some(line) = &form.command {
        service.run_script(line);
    }
    if let Some(folder) = &form.volume {
        service.keep_folder(folder);
    }
    service.size.set(form.cpus, form.memory, form.disk, form.gpu, form.gpus);
    service.terms.token = form.token;
    service.terms.region = form.region;
    service.terms.duration = form.duration.unwrap_or(service.terms.duration);
    Ok(Json(service.prepare(&client).await?))
}

fn fill(template: &Template, values: &BTreeMap<String, String>) -> Result<Service> {
    // A job's parameters name files of this machine, so its template is not even filled in.
    if template.kind == TemplateKind::Service
        && let Workload::Service(service) = template.fill(values, Vec::new())?
    {
        return Ok(*service);
    }
    Err(Error::new(ErrorKind::Usage, "this template is a job").hint("start it as one"))
}

/// The offer of the provider with the lowest listed rent.
#[derive(Serialize, JsonSchema)]
pub(super) struct TemplatePrice {
    dollars_per_hour: f64,
    /// What the provider adds to a whole lease for its gas, in dollars.
    gas_dollars: f64,
}

/// The price of each template that a provider has room for.
async fn prices(Reader(client): Reader) -> Answered<BTreeMap<String, TemplatePrice>> {
    let mut providers = Provider::all(client.chain()).await?;
    providers.retain(|provider| provider.state() == "open");
    providers.shuffle(&mut rand::rng());
    providers.truncate(MAX_ASKED_PROVIDERS);
    let answers = offers::fetch(&providers, offers::ANSWER_TIMEOUT).await;
    let mut prices = BTreeMap::new();
    for template in Template::all() {
        let resources = resources_of(&template)?;
        let nodes = f64::from(template.nodes());
        let price_of = |offer: &ProviderOffer| {
            let dollars_per_hour = offer.estimate(&resources)? * nodes;
            Some(TemplatePrice { dollars_per_hour, gas_dollars: offer.gas_dollars() })
        };
        let listed = answers.values().flatten().filter_map(price_of);
        let lowest = listed.min_by(|a, b| a.dollars_per_hour.total_cmp(&b.dollars_per_hour));
        prices.extend(lowest.map(|price| (template.name, price)));
    }
    Ok(Json(prices))
}

/// What one container of a template takes, unless its tenant changes that.
fn resources_of(template: &Template) -> Result<Resources> {
    let service = if template.kind == TemplateKind::Service {
        // No parameter changes the size, so any value does for one that has to be set.
        let required = template.parameters.iter().filter(|parameter| parameter.default.is_none());
        fill(template, &required.map(|parameter| (parameter.name.clone(), "1".to_owned())).collect())?
    } else {
        let mut machine = fill(&Template::find(MACHINE_TEMPLATE)?, &BTreeMap::new())?;
        let Template { cpus, memory, disk, .. } = template;
        machine.size.set(Some(cpus.clone()), Some(memory.clone()), Some(disk.clone()), None, None);
        machine
    };
    Ok(Manifest::from_text(service.text()?).parse()?.order().resources)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_template_has_a_size_to_price() {
        for template in Template::all() {
            let resources = resources_of(&template).unwrap();
            let cores: f64 = template.cpus.parse().unwrap();
            assert_eq!(f64::from(resources.cpu), cores * 1_000.0, "{}", template.name);
        }
        assert_eq!(resources_of(&Template::find("vllm").unwrap()).unwrap().gpus, 1);
    }
}
