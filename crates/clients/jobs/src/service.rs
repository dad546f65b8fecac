//! A service from a template: an ordinary lease, with a random secret.
//!
//! This is what `Template` makes of a template that runs until its lease ends, such as a notebook. It has one lease and
//! no controller, unlike the services of `iono service up`.

use std::collections::BTreeMap;

use iono_client::keeper::{LeaseKeeper, Workload};
use iono_client::order::{Deployed, Needs};
use iono_client::store::DeploymentRecord;
use iono_client::token::Token;
use iono_client::{Client, Error, ErrorKind, Manifest, OrderOptions, Result, U256};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::manifest_builder::{ManifestBuilder, Restart, validate};
use crate::offer::{no_price, order_options, require_gpu_on_market, wait_for_listed_prices};
use crate::spec::{DEFAULT_PAID_SECONDS, KEPT_OUTPUT_SECONDS, Size, Terms};
use crate::usual_rate::UsualRate;
use crate::waiting::Wait;
use crate::{billing, scripts};

const SECRET_BYTES: usize = 16;
/// The template whose server tells when it was last used.
const JUPYTER: &str = "jupyter";
/// A program's cache gets the rented memory divided by this. The AI model and its context need the rest.
const CACHE_DIVISOR: u32 = 8;
const MILLICORES_PER_CORE: u32 = 1_000;
/// A shorter time could end a notebook before its tenant has opened it.
const MIN_IDLE_SECONDS: u32 = 60;

/// What a template says of its service.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct ServiceSection {
    /// A script for `/bin/sh` that runs in place of the image's entry point.
    pub(crate) script: Option<String>,
    pub(crate) env: BTreeMap<String, String>,
    /// The variable that gets the number of whole cores, for a program that would count those of the host.
    pub(crate) threads_variable: Option<String>,
    /// The variable that gets the MiB for a cache, for a program whose cache could exceed the rented memory.
    pub(crate) cache_mib_variable: Option<String>,
    /// The variable that gets the secret.
    pub(crate) secret: Option<String>,
    /// Whether requests carry the secret as a bearer token, which a gateway can check instead.
    pub(crate) secret_is_api_key: bool,
    /// The port that gets a public URL.
    pub(crate) http_port: Option<u16>,
    /// What follows the URL; `SECRET` stands for the secret.
    pub(crate) url_path: Option<String>,
    /// The path that answers once the service is ready.
    pub(crate) ready_path: Option<String>,
    /// Where the service's persistent volume is.
    pub(crate) volume: Option<String>,
    /// Whether the volume holds only what the program can download again.
    pub(crate) volume_is_cache: bool,
    /// A command line; `LEASE` stands for the lease's number.
    pub(crate) connect: Option<String>,
}

/// A service that is not ordered yet. It has no `Debug`, since it has secrets.
pub struct Service {
    /// The image.
    pub image: String,
    /// Environment variables.
    pub env: BTreeMap<String, String>,
    /// The service's resources.
    pub size: Size,
    /// Price and providers. The lease ends after their duration.
    pub terms: Terms,
    /// For how many seconds the service waits while all providers are busy.
    pub wait_seconds: Option<u32>,
    /// The name of the service's lease, which at first is that of the template.
    pub lease_name: String,
    idle_seconds: Option<u32>,
    name: String,
    section: ServiceSection,
}

/// What another program needs to order a service.
#[derive(Serialize, JsonSchema)]
pub struct ServiceManifest {
    /// The manifest's text, with the secret. Its price is a placeholder.
    pub text: String,
    /// The password or token.
    pub secret: Option<String>,
    /// What follows the lease's URL.
    pub url_path: Option<String>,
    /// A command line in which `LEASE` stands for the lease's number.
    pub connect: Option<String>,
    /// The usual highest price in whole tokens an hour; `None` if no provider with room publishes one.
    pub max_rate: Option<String>,
}

/// A service that runs.
#[derive(Serialize)]
pub struct StartedService {
    /// The service's lease.
    #[serde(flatten)]
    pub deployed: Deployed,
    /// The page to open.
    pub url: Option<String>,
    /// The password or token.
    pub secret: Option<String>,
    /// A command line that reaches the service.
    pub connect: Option<String>,
}

impl Service {
    pub(crate) fn new(
        name: &str,
        image: &str,
        size: Size,
        mut env: BTreeMap<String, String>,
        section: ServiceSection,
    ) -> Self {
        env.extend(section.env.clone());
        if let Some(variable) = &section.secret {
            env.insert(variable.clone(), hex::encode(rand::random::<[u8; SECRET_BYTES]>()));
        }
        let terms = Terms { duration: DEFAULT_PAID_SECONDS, ..Terms::default() };
        Self {
            image: image.to_owned(),
            env,
            size,
            terms,
            wait_seconds: None,
            lease_name: name.to_owned(),
            idle_seconds: None,
            name: name.to_owned(),
            section,
        }
    }

    /// Lets a notebook end its lease when it was not used for this time. Its volume is then kept only for a while.
    pub fn end_when_idle(&mut self, seconds: u32) -> Result<()> {
        if self.name != JUPYTER {
            return Err(Error::new(
                ErrorKind::Usage,
                format!("the template {} cannot tell when it is idle", self.name),
            )
            .hint("--idle is for the template jupyter; --duration ends any service"));
        }
        if seconds < MIN_IDLE_SECONDS {
            return Err(Error::new(ErrorKind::Usage, "--idle needs at least a minute"));
        }
        self.idle_seconds = Some(seconds);
        Ok(())
    }

    /// Runs a line for the image's `/bin/sh`, in place of the template's program.
    pub fn run_script(&mut self, line: &str) {
        self.section.script = Some(line.to_owned());
    }

    /// Keeps this folder on a persistent volume of the disk's size, in place of the template's folder.
    pub fn keep_folder(&mut self, path: &str) {
        self.section.volume = Some(path.to_owned());
        self.section.volume_is_cache = false;
    }

    /// Whether visitors need an API key. After [`Service::behind_gateway`], the gateway has to ask for one.
    pub fn needs_api_key(&self) -> bool {
        self.section.secret_is_api_key
    }

    /// Makes it a replica that only a gateway reaches. It loses its API key, since the gateway checks keys of its own,
    /// and a volume that only caches, since a replica is replaced instead of updated. Any other volume stays.
    #[must_use]
    pub fn behind_gateway(mut self) -> Self {
        if self.section.secret_is_api_key
            && let Some(variable) = self.section.secret.take()
        {
            self.env.remove(&variable);
        }
        if self.section.volume_is_cache {
            self.section.volume = None;
        }
        self
    }

    /// A notebook that ends while its tenant is away needs a provider that keeps its files.
    pub(crate) fn needs(&self) -> Needs {
        let kept_volumes_seconds = if self.idle_seconds.is_some() { KEPT_OUTPUT_SECONDS } else { 0 };
        Needs { kept_volumes_seconds, ..Needs::default() }
    }

    /// The command that runs the template's script, beside the program that stops an idle notebook.
    fn command(&self, script: &str) -> Vec<String> {
        let Some(seconds) = self.idle_seconds else { return scripts::shell_command(script) };
        let port = self.section.http_port.unwrap_or_default();
        // The shell takes the two words after its script as `$0` and `$1`. So `$1` is the Python program, which runs in
        // the background.
        let mut words = scripts::shell_command(&format!("python3 -c \"$1\" {seconds} {port} & {script}"));
        words.extend([self.name.clone(), include_str!("jupyter_idle.py").to_owned()]);
        words
    }

    pub(crate) fn secret(&self) -> Option<&str> {
        self.env.get(self.section.secret.as_ref()?).map(String::as_str)
    }

    fn url_path(&self) -> Option<String> {
        Some(self.section.url_path.as_ref()?.replace("SECRET", self.secret().unwrap_or_default()))
    }

    /// The service's manifest in YAML. Fails if that is not valid.
    pub fn text(&self) -> Result<String> {
        let section = &self.section;
        let mut builder = ManifestBuilder::new(&self.name, &self.name, &self.image, &self.size);
        builder.on_light_nodes(self.terms.light_nodes);
        builder.variables(&self.env);
        if let Some(script) = &section.script {
            builder.command(self.command(script));
        }
        if self.idle_seconds.is_some() {
            builder.restart(Restart::Never);
        }
        if let Some(port) = section.http_port {
            builder.http_port(port);
        }
        if let Some(path) = &section.ready_path {
            builder.ready_path(path);
        }
        if let Some(mount) = &section.volume {
            builder.volume(mount);
        }
        // Parsing the manifest gives the size in millicores and MiB, from which the last variables follow.
        let deployment = validate(&Manifest::from_text(builder.readable_text()?))?;
        for entry in &deployment.services {
            let resources = &entry.service.resources;
            builder.variables(&self.sized_variables(resources.cpu, resources.memory));
        }
        builder.readable_text()
    }

    /// The variables that follow from the size, but for those that the tenant has set.
    fn sized_variables(&self, millicores: u32, memory_mib: u32) -> BTreeMap<String, String> {
        // Threads that wait for each other all stall when one is throttled, so a part of a core gets none.
        let threads = (millicores / MILLICORES_PER_CORE).max(1);
        let values = [
            (&self.section.threads_variable, threads),
            (&self.section.cache_mib_variable, memory_mib / CACHE_DIVISOR),
        ];
        let named = values.into_iter().filter_map(|(name, value)| Some((name.clone()?, value.to_string())));
        named.filter(|(name, _)| !self.env.contains_key(name)).collect()
    }

    /// Makes the service's manifest, and asks for its usual price. Nothing is ordered.
    pub async fn prepare(&self, client: &Client) -> Result<ServiceManifest> {
        let text = self.text()?;
        let tokens = client.tokens_at_feed_prices().await?;
        let token = client.pick_token(&tokens, self.terms.token.as_deref())?;
        let options = order_options(&self.terms, token);
        let listed = client.itemised_prices(&Manifest::from_text(&text), &options).await?;
        Ok(ServiceManifest {
            text,
            secret: self.secret().map(str::to_owned),
            url_path: self.url_path(),
            connect: self.section.connect.clone(),
            max_rate: UsualRate::new(&listed, token, self.terms.duration).map(UsualRate::hourly),
        })
    }

    /// Orders the service, and waits until it answers.
    pub async fn start(&self, client: &Client) -> Result<StartedService> {
        iono_client::lease::check_name(&self.lease_name)?;
        if self.idle_seconds.is_some() && !client.has_completion().await? {
            return Err(Error::new(
                ErrorKind::Usage,
                "this market bills a notebook also after it has stopped",
            )
            .hint("leave out --idle, and limit the time with --duration"));
        }
        let manifest = Manifest::from_text(self.text()?).named(&self.lease_name);
        let deployed = self.deploy(client, &manifest).await?;
        let lease = deployed.lease.to_string();
        Ok(StartedService {
            url: deployed.urls.first().map(|lease_url| self.page_url(lease_url)),
            secret: self.secret().map(str::to_owned),
            connect: self.section.connect.as_ref().map(|line| line.replace("LEASE", &lease)),
            deployed,
        })
    }

    /// Rents the lease. After a failure that has cost nothing it may wait for room at a provider, and order again.
    async fn deploy(&self, client: &Client, manifest: &Manifest) -> Result<Deployed> {
        let tokens = client.tokens_at_feed_prices().await?;
        let token = client.pick_token(&tokens, self.terms.token.as_deref())?;
        let mut options = OrderOptions { needs: self.needs(), ..order_options(&self.terms, token) };
        options.timeout += manifest.ready_within();
        let keeper = LeaseKeeper::new(client);
        let mut wait = Wait::new(self.wait_seconds);
        loop {
            let failure = match self.priced(client, manifest, options.clone(), token).await {
                Err(failure) => failure,
                Ok(workload) => {
                    let mut rental = keeper.rental(workload);
                    match rental.run(|_| Ok(())).await {
                        Ok(deployed) => return Ok(deployed),
                        Err(failure) if has_cost_nothing(client, rental.record()).await => failure,
                        // A lease has cost a fee, so another one could exceed the budget.
                        Err(failure) => return Err(failure),
                    }
                }
            };
            wait.for_room(client, manifest, &options, failure).await?;
        }
    }

    /// The service with its budget, and with the usual price of the moment unless the tenant has named one.
    async fn priced(
        &self,
        client: &Client,
        manifest: &Manifest,
        mut options: OrderOptions,
        token: &Token,
    ) -> Result<Workload> {
        let max_cost = match &self.terms.budget {
            Some(budget) => token.parse(budget)?,
            None => U256::MAX,
        };
        if options.price.max_rate.is_none() {
            let listed = wait_for_listed_prices(client, manifest, &options).await?;
            let Some(usual) = UsualRate::new(&listed, token, self.terms.duration) else {
                require_gpu_on_market(client, &self.size, &self.terms).await?;
                return Err(no_price(options.needs));
            };
            options.price.max_rate = Some(usual.hourly());
        }
        Ok(Workload::new(manifest.clone(), options).within(max_cost))
    }

    /// The page that the tenant opens.
    fn page_url(&self, lease_url: &str) -> String {
        match self.url_path() {
            Some(path) => format!("{}{path}", lease_url.trim_end_matches('/')),
            None => lease_url.to_owned(),
        }
    }
}

/// The warning for a service whose secret would travel without TLS.
pub fn warning_of_secret(url: Option<&str>, has_secret: bool) -> Option<&'static str> {
    let is_unencrypted = url.is_some_and(|url| url.starts_with("http:"));
    let warning =
        "the provider has no certificate, so others can read the secret at this URL: forward the port";
    (has_secret && is_unencrypted).then_some(warning)
}

/// Whether a failed attempt has placed no order, or one whose final bill is zero.
async fn has_cost_nothing(client: &Client, record: Option<&DeploymentRecord>) -> bool {
    let Some(order) = record.and_then(|record| record.order) else { return true };
    billing::bill(client, order).await.is_ok_and(|bill| bill.is_final && bill.cost.is_zero())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn service(name: &str) -> Service {
        let size =
            Size { cpus: "1".into(), memory: "1g".into(), disk: "1g".into(), gpus: 0, gpu_model: None };
        let section = ServiceSection {
            script: Some("exec jupyter lab".into()),
            http_port: Some(8_888),
            ..ServiceSection::default()
        };
        Service::new(name, "notebook:1", size, BTreeMap::new(), section)
    }

    #[test]
    fn an_idle_notebook_ends_its_lease_where_its_files_are_kept() {
        service("postgres").end_when_idle(1_800).unwrap_err();
        let mut notebook = service(JUPYTER);
        notebook.end_when_idle(59).unwrap_err();
        notebook.end_when_idle(1_800).unwrap();
        let deployment = Manifest::from_text(notebook.text().unwrap()).parse().unwrap();
        let ordered = &deployment.services[0].service;
        assert!(ordered.run_once);
        assert_eq!(ordered.command[2], r#"python3 -c "$1" 1800 8888 & exec jupyter lab"#);
        assert_eq!(ordered.command[4], include_str!("jupyter_idle.py"));
        assert_eq!(notebook.needs().kept_volumes_seconds, KEPT_OUTPUT_SECONDS);
    }
}
