//! A service from a template: an ordinary lease, with a random secret.

use std::collections::BTreeMap;

use iono_client::order::Deployed;
use iono_client::{Client, Manifest, Result, U256};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::manifest_builder::{ManifestBuilder, validate};
use crate::offer::{no_price, order_options, require_gpu_on_market, wait_for_listed_prices};
use crate::scripts;
use crate::spec::{DEFAULT_PAID_SECONDS, Size, Terms};
use crate::usual_rate::UsualRate;

const SECRET_BYTES: usize = 16;

/// What a template says of its service.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct ServiceSection {
    /// A script for `/bin/sh` that runs in place of the image's entry point.
    pub(crate) script: Option<String>,
    pub(crate) env: BTreeMap<String, String>,
    /// The variable that gets the secret.
    pub(crate) secret: Option<String>,
    /// The port that gets a public URL.
    pub(crate) http_port: Option<u16>,
    /// What follows the URL; `SECRET` stands for the secret.
    pub(crate) url_path: Option<String>,
    /// The path that answers once the service is ready.
    pub(crate) ready_path: Option<String>,
    /// Where its persistent volume is.
    pub(crate) volume: Option<String>,
    /// A command line; `LEASE` stands for the lease's number.
    pub(crate) connect: Option<String>,
}

/// A service that is not ordered yet. It has no `Debug`, since it has secrets.
pub struct Service {
    /// The image.
    pub image: String,
    /// Environment variables.
    pub env: BTreeMap<String, String>,
    /// Its resources.
    pub size: Size,
    /// Price and providers. The lease ends after their duration.
    pub terms: Terms,
    name: String,
    section: ServiceSection,
}

/// What another program needs to order a service.
#[derive(Serialize, TS)]
pub struct ServiceManifest {
    /// With the secret. Its price is a placeholder.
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
    /// Its lease.
    #[serde(flatten)]
    pub deployed: Deployed,
    /// The page to open.
    pub url: Option<String>,
    /// The password or token.
    pub secret: Option<String>,
    /// A command line that reaches it.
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
        Self { image: image.to_owned(), env, size, terms, name: name.to_owned(), section }
    }

    pub(crate) fn secret(&self) -> Option<&str> {
        self.env.get(self.section.secret.as_ref()?).map(String::as_str)
    }

    fn url_path(&self) -> Option<String> {
        Some(self.section.url_path.as_ref()?.replace("SECRET", self.secret().unwrap_or_default()))
    }

    /// Its manifest in YAML. Fails if that is not valid.
    pub(crate) fn text(&self) -> Result<String> {
        let section = &self.section;
        let mut builder = ManifestBuilder::new(&self.name, &self.name, &self.image, &self.size);
        builder.on_light_nodes(self.terms.light_nodes);
        builder.variables(&self.env);
        if let Some(script) = &section.script {
            builder.command(scripts::shell_command(script));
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
        let text = builder.readable_text()?;
        validate(&Manifest::from_text(&text))?;
        Ok(text)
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
        let manifest = Manifest::from_text(self.text()?);
        let tokens = client.tokens_at_feed_prices().await?;
        let token = client.pick_token(&tokens, self.terms.token.as_deref())?;
        let max_cost = match &self.terms.budget {
            Some(budget) => token.parse(budget)?,
            None => U256::MAX,
        };
        let mut options = order_options(&self.terms, token);
        if options.price.max_rate.is_none() {
            let listed = wait_for_listed_prices(client, &manifest, &options).await?;
            let Some(usual) = UsualRate::new(&listed, token, self.terms.duration) else {
                require_gpu_on_market(client, &self.size, &self.terms).await?;
                return Err(no_price(options.needs));
            };
            options.price.max_rate = Some(usual.hourly());
        }
        options.timeout += manifest.ready_within();

        let order = client.place_order_within(&manifest, &options, max_cost).await?;
        let deployed = order.wait().await?;
        let lease = deployed.lease.to_string();
        Ok(StartedService {
            url: deployed.urls.first().map(|lease_url| self.page_url(lease_url)),
            secret: self.secret().map(str::to_owned),
            connect: self.section.connect.as_ref().map(|line| line.replace("LEASE", &lease)),
            deployed,
        })
    }

    /// The page that the tenant opens.
    fn page_url(&self, lease_url: &str) -> String {
        match self.url_path() {
            Some(path) => format!("{}{path}", lease_url.trim_end_matches('/')),
            None => lease_url.to_owned(),
        }
    }
}
