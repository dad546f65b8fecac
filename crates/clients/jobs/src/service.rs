//! A service from a template: an ordinary lease, with a random secret.

use std::collections::BTreeMap;

use iono_client::order::Deployed;
use iono_client::{Client, ErrorContext as _, ErrorKind, Manifest, Result, U256};
use serde::{Deserialize, Serialize};
use serde_json::json;
use ts_rs::TS;

use crate::manifest;
use crate::placement::{listed_prices, no_price, order_options, usual_max_rate};
use crate::spec::{Size, Terms};

/// Notebooks save large files, and models answer slowly: bytes, and milliseconds.
const HTTP_LIMITS: (u32, u32) = (100 << 20, 600_000);

/// What a template says of its service.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct ServiceSection {
    /// For `/bin/sh`, in place of the image's entry point.
    pub(crate) script: Option<String>,
    pub(crate) env: BTreeMap<String, String>,
    /// The variable that gets the secret.
    pub(crate) secret: Option<String>,
    /// Gets a public URL.
    pub(crate) http_port: Option<u16>,
    /// What follows the URL; `SECRET` stands for the secret.
    pub(crate) url_path: Option<String>,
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
        env.extend(section.secret.clone().map(|name| (name, hex::encode(rand::random::<[u8; 16]>()))));
        let terms = Terms { duration: 3_600, ..Terms::default() };
        Self { image: image.to_owned(), env, size, terms, name: name.to_owned(), section }
    }

    pub(crate) fn secret(&self) -> Option<&str> {
        self.env.get(self.section.secret.as_ref()?).map(String::as_str)
    }

    fn url_path(&self) -> Option<String> {
        Some(self.section.url_path.as_ref()?.replace("SECRET", self.secret().unwrap_or_default()))
    }

    /// Its manifest in YAML.
    pub(crate) fn text(&self) -> Result<String> {
        let section = &self.section;
        let env: Vec<String> = self.env.iter().map(|(name, value)| format!("{name}={value}")).collect();
        let mut service = json!({"image": self.image, "env": env});
        if let Some(script) = &section.script {
            (service["init"], service["command"]) = (true.into(), json!(["/bin/sh", "-c", script]));
        }
        if let Some(port) = section.http_port {
            let options = json!({"max_body_size": HTTP_LIMITS.0, "read_timeout": HTTP_LIMITS.1});
            service["expose"] =
                json!([{"port": port, "as": 80, "http_options": options, "to": [{"global": true}]}]);
        }
        if let Some(path) = &section.ready_path {
            service["ready"] = json!({"path": path, "within": "30m"});
        }
        if let Some(mount) = &section.volume {
            service["params"] = json!({"storage": {"work": {"mount": mount}}});
        }
        let document = manifest::document(&self.name, (&self.name, service), 1, &self.size, &self.terms);
        let text =
            serde_saphyr::to_string(&document).or_fail(ErrorKind::Failed, "cannot write the manifest")?;
        manifest::parse(&Manifest::from_text(&text)).map(|_| text)
    }

    /// Its manifest and its usual price. Nothing is ordered.
    pub async fn prepare(&self, client: &Client) -> Result<ServiceManifest> {
        let (text, tokens) = (self.text()?, client.tokens().await?);
        let token = client.pick_token(&tokens, self.terms.token.as_deref())?;
        let listed =
            client.listed_prices(&Manifest::from_text(&text), &order_options(&self.terms, token)).await?;
        let (secret, connect) = (self.secret().map(str::to_owned), self.section.connect.clone());
        Ok(ServiceManifest {
            text,
            secret,
            url_path: self.url_path(),
            connect,
            max_rate: usual_max_rate(&listed, token),
        })
    }

    /// Orders it, and waits until it answers.
    pub async fn start(&self, client: &Client) -> Result<StartedService> {
        let (manifest, tokens) = (Manifest::from_text(self.text()?), client.tokens().await?);
        let token = client.pick_token(&tokens, self.terms.token.as_deref())?;
        let limit = self.terms.budget.as_ref().map_or(Ok(U256::MAX), |budget| token.parse(budget))?;
        let mut options = order_options(&self.terms, token);
        if options.price.max_rate.is_none() {
            let usual = usual_max_rate(&listed_prices(client, &manifest, &options).await?, token);
            options.price.max_rate = Some(usual.ok_or_else(|| no_price(options.needs))?);
        }
        options.timeout += manifest.ready_within();
        let deployed = client.place_order_within(&manifest, &options, limit).await?.wait().await?;
        let path = self.url_path();
        let url = deployed.urls.first().map(|url| {
            path.map_or_else(|| url.clone(), |path| format!("{}{path}", url.trim_end_matches('/')))
        });
        let connect =
            self.section.connect.as_ref().map(|line| line.replace("LEASE", &deployed.lease.to_string()));
        Ok(StartedService { deployed, url, secret: self.secret().map(str::to_owned), connect })
    }
}
