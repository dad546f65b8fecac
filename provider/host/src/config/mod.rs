//! The settings of a provider or a light node. Sources in order of increasing priority: one TOML file, environment
//! variables (`IONO_PROVIDER__SECTION__KEY`, `IONO_FIZZ__SECTION__KEY`), and `--set section.key=value`. Unknown
//! keys are refused.

mod acme;
mod engine;
mod functions;
mod light_node;
pub mod public;
mod rules;
pub mod template;
mod tokens;
mod traffic;
mod warnings;

use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};

use iono_chain::ChainConfig;
use iono_settings::SettingsError;
use iono_telemetry::TelemetryConfig;
use serde::{Deserialize, Serialize};

use crate::pricing::conversion::PRICE_UNIT;
use crate::pricing::{AnnouncedPrices, PriceTable, Pricing};
use crate::values::PortRange;
pub use acme::Acme;
pub use engine::{Egress, Engine, Kubernetes, Runtime};
pub use functions::Functions;
pub use light_node::{Gateway, Pause, Role, Subnet};
pub use public::{HostCertificate, Public};
pub use rules::{Bidding, Cap, Leases, Money, Reserve};
pub use tokens::{AcceptedTokens, MAX_TOKENS, TokenName};
pub use traffic::Traffic;

/// All settings of `provider run` and `fizz run`.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Config {
    /// Where the daemon keeps its database, its TLS key and its lock files.
    pub data_dir: PathBuf,
    /// The chain and the contracts.
    pub chain: ChainConfig,
    /// A provider's hot key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub keys: Option<Keys>,
    /// A light node's gateway.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub gateway: Option<Gateway>,
    /// A provider's gateway for light nodes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub subnet: Option<Subnet>,
    /// When a light node takes no new leases because its owner uses the machine.
    #[serde(default)]
    pub pause: Pause,
    /// Listening addresses.
    #[serde(default)]
    pub listen: Listen,
    /// What the registry publishes about this provider; a light node gets it from its gateway.
    #[serde(default)]
    pub public: Public,
    /// Certificates of tenants' own host names.
    #[serde(default, rename = "certificate", skip_serializing_if = "Vec::is_empty")]
    pub certificates: Vec<HostCertificate>,
    /// The ACME authority that issues certificates for all other host names.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub acme: Option<Acme>,
    /// The container engine.
    #[serde(default)]
    pub runtime: Runtime,
    /// Capacity that is kept for the owner.
    #[serde(default)]
    pub reserve: Reserve,
    /// The most that is offered, however large the machine is.
    #[serde(default)]
    pub offer: Cap,
    /// Prices in dollars an hour.
    pub prices: PriceTable,
    /// A script or an expression that sets prices instead of the table.
    #[serde(default)]
    pub pricing: Pricing,
    /// What the owner of this light node announced last on the chain; no setting.
    #[serde(skip)]
    pub announced_prices: Option<AnnouncedPrices>,
    /// Which orders are bid on.
    #[serde(default)]
    pub bidding: Bidding,
    /// Time limits of leases.
    #[serde(default)]
    pub leases: Leases,
    /// Limits on the traffic of leases, and the record of their connections.
    #[serde(default)]
    pub traffic: Traffic,
    /// Settlements and cash-outs.
    #[serde(default)]
    pub money: Money,
    /// The daemons that this provider offers besides leases.
    #[serde(default)]
    pub services: Services,
    /// Nodes of trusted functions.
    #[serde(default)]
    pub functions: Functions,
    /// The database.
    #[serde(default)]
    pub store: Store,
    /// Logs, metrics and health.
    #[serde(default)]
    pub telemetry: TelemetryConfig,
}

/// The hot key: it bids, confirms, settles and cashes out to the payout address, and cannot move money or stake.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Keys {
    /// Keystore file (Web3 secret storage), mode 0600.
    pub hot_key: PathBuf,
    /// File with the keystore's passphrase; a systemd credential named `hot-key-passphrase` when left out.
    #[serde(default)]
    pub passphrase_file: Option<PathBuf>,
}

/// Daemons of a provider that tenants find through it.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Services {
    /// The provider's `storage-node`, as `KEY@HOST:PORT`; `storage-node check` compares it.
    pub storage: Option<String>,
    /// The provider's `vpn-node`, as `KEY@HOST:PORT`.
    pub vpn: Option<String>,
}

/// Listening addresses.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Listen {
    /// Lease API (TLS).
    pub lease_api: SocketAddr,
    /// Tenants' services over HTTP.
    pub http: SocketAddr,
    /// Tenants' services over HTTPS.
    pub https: SocketAddr,
    /// Ports for tenants' TCP and UDP services.
    pub ports: PortRange,
}

/// The database.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Store {
    /// `postgres://…`; SQLite in the data directory when left out.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub url: Option<String>,
}

/// Why the settings cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum ConfigError {
    /// The file cannot be read.
    #[error("cannot read {path}: {cause}; write one with `{program} init --config {path}`")]
    Read {
        /// The program that reads it.
        program: &'static str,
        /// The path of the configuration file.
        path: PathBuf,
        /// The error of the read.
        cause: std::io::Error,
    },
    /// The file or an override cannot be parsed.
    #[error(transparent)]
    Settings(#[from] SettingsError),
    /// A value that cannot work.
    #[error("{key}: {why}")]
    Value {
        /// Dotted key.
        key: &'static str,
        /// Why the value cannot work, and what to write instead.
        why: String,
    },
}

impl Config {
    /// Reads `path`, applies overrides from the environment and then from the command line, and validates the
    /// result.
    ///
    /// # Errors
    /// [`ConfigError`] names the file, key or override that is wrong.
    pub fn load(role: Role, path: &Path, overrides: &[String]) -> Result<Self, ConfigError> {
        let program = role.program();
        let text = std::fs::read_to_string(path).map_err(|cause| ConfigError::Read {
            program,
            path: path.to_owned(),
            cause,
        })?;
        Self::parse(role, &path.display().to_string(), &text, std::env::vars(), overrides)
    }

    /// Like [`Config::load`], from a text and given variables.
    ///
    /// # Errors
    /// As [`Config::load`].
    pub fn parse(
        role: Role,
        place: &str,
        text: &str,
        environment: impl IntoIterator<Item = (String, String)>,
        overrides: &[String],
    ) -> Result<Self, ConfigError> {
        let config: Self = iono_settings::parse(place, text, role.prefix(), environment, overrides)?;
        config.validate(role)?;
        Ok(config)
    }

    fn validate(&self, role: Role) -> Result<(), ConfigError> {
        let wrong = |key, why: &str| Err(ConfigError::Value { key, why: why.to_owned() });
        if self.chain.rpc.is_empty() {
            return wrong("chain.rpc", "name at least one RPC address");
        }
        self.validate_role(role)?;
        self.certificates.iter().try_for_each(HostCertificate::validate)?;
        self.acme.iter().try_for_each(Acme::validate)?;
        self.runtime.validate()?;
        self.traffic.validate()?;
        if let Err(error) = self.runtime.addresses.parse::<iono_runtime_docker::Ipv4Network>() {
            return wrong("runtime.addresses", &error.to_string());
        }
        if self.pricing.script.is_some() && self.pricing.expression.is_some() {
            return wrong(
                "pricing.script",
                "name either this or pricing.expression; the other one would never count",
            );
        }
        if self.pricing.spon_price.is_some_and(|price| price < PRICE_UNIT) {
            return wrong("pricing.spon_price", "name at least 0.00000001 dollars, or leave it out");
        }
        if self.leases.reconcile_every.0.is_zero() || self.money.settle_every.0.is_zero() {
            return wrong("leases.reconcile_every", "this and money.settle_every must be above zero");
        }
        Ok(())
    }

    /// URL of the database.
    #[must_use]
    pub fn store_url(&self) -> String {
        let name = if self.gateway.is_some() { "fizz.db" } else { "provider.db" };
        let file = || format!("sqlite://{}", self.data_dir.join(name).display());
        self.store.url.clone().unwrap_or_else(file)
    }

    /// The prices of new leases: the table, raised to the announced prices if the settings ask for it.
    #[must_use]
    pub fn price_table(&self) -> PriceTable {
        match &self.announced_prices {
            Some(announced) if self.pricing.announced => self.prices.raised_to(announced),
            _ => self.prices.clone(),
        }
    }

    /// Whether only tenants on this machine can use the provider, as on a devnet. The ports of their services must
    /// not be open to others then. A provider behind a proxy also listens on the loopback, but has a public endpoint.
    #[must_use]
    pub fn is_for_this_machine_alone(&self) -> bool {
        let is_endpoint_local =
            self.public.endpoint_host().parse().is_ok_and(|host: IpAddr| host.is_loopback());
        is_endpoint_local && self.listen.lease_api.ip().is_loopback()
    }

    /// Directory of volumes and stored logs of leases.
    #[must_use]
    pub fn engine_dir(&self) -> PathBuf {
        self.runtime.data_dir.clone().unwrap_or_else(|| self.data_dir.join("engine"))
    }
}

impl Default for Listen {
    fn default() -> Self {
        let all = |port| SocketAddr::from(([0, 0, 0, 0], port));
        Self {
            lease_api: all(8443),
            http: all(80),
            https: all(443),
            ports: PortRange { first: 30_000, last: 32_767 },
        }
    }
}

#[cfg(test)]
mod tests;
