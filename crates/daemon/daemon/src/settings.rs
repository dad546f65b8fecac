//! The settings that all daemons have, and how a configuration is loaded.

use std::path::Path;

use anyhow::{Context as _, Result};
pub use iono_chain::ChainConfig;
use iono_database::{SharedStore, StoreError};
pub use iono_telemetry::TelemetryConfig;
use serde::de::DeserializeOwned;

use crate::keys::KeysConfig;

/// A daemon's whole configuration, as [`daemon_settings!`](crate::daemon_settings) declares it.
pub trait Settings: DeserializeOwned + Sync {
    /// Name of the program and of its store.
    const NAME: &str;
    /// Default path of the file.
    const FILE: &str;
    /// Environment variable with another path.
    const FILE_VARIABLE: &str;
    /// Prefix of environment variables that override settings.
    const VARIABLE_PREFIX: &str;

    /// The `[chain]` table.
    fn chain(&self) -> &ChainConfig;

    /// The `[keys]` table.
    fn keys(&self) -> &KeysConfig;

    /// The `[telemetry]` table.
    fn telemetry(&self) -> &TelemetryConfig;

    /// Folder for the daemon's files.
    fn data_dir(&self) -> &Path;

    /// URL of the store.
    fn store_url(&self) -> String;

    /// Opens the store, also while the daemon runs.
    fn open_store(&self) -> impl Future<Output = Result<SharedStore, StoreError>> {
        async { iono_database::connect(&self.store_url(), Self::NAME).await }
    }

    /// Loads the file and applies environment variables and `--set` overrides. The file may be absent, since every
    /// setting can come from the environment.
    ///
    /// # Errors
    /// When the file cannot be read, or a setting is wrong or missing.
    fn load(
        path: &Path,
        variables: impl IntoIterator<Item = (String, String)>,
        overrides: &[String],
    ) -> Result<Self> {
        let text = match std::fs::read_to_string(path) {
            Ok(text) => text,
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => String::new(),
            Err(error) => return Err(error).with_context(|| format!("cannot read {}", path.display())),
        };
        Self::parse(&path.display().to_string(), &text, variables, overrides)
    }

    /// Like [`Settings::load`], from a text. Errors call it `place`.
    ///
    /// # Errors
    /// When a setting is wrong or missing.
    fn parse(
        place: &str,
        text: &str,
        variables: impl IntoIterator<Item = (String, String)>,
        overrides: &[String],
    ) -> Result<Self> {
        Ok(iono_settings::parse(place, text, Self::VARIABLE_PREFIX, variables, overrides)?)
    }
}

/// Declares a daemon's [`Settings`]: the given tables, and `data_dir`, `store`, `[chain]`, `[keys]` and `[telemetry]`.
///
/// It is a macro because with `#[serde(flatten)]` errors name neither the line nor the known keys.
#[macro_export]
macro_rules! daemon_settings {
    (
        name: $name:literal,
        variables: $variables:literal,
        $(#[$meta:meta])*
        $vis:vis struct $config:ident { $($tables:tt)* }
    ) => {
        $(#[$meta])*
        #[derive(Debug, Clone, serde::Deserialize)]
        #[serde(deny_unknown_fields)]
        $vis struct $config {
            /// Folder of the database, unless `store` is set.
            data_dir: std::path::PathBuf,
            /// `sqlite:PATH` or `postgres://…`.
            #[serde(default)]
            store: Option<String>,
            /// Which chain and which contracts.
            chain: $crate::settings::ChainConfig,
            /// The key that pays for gas.
            keys: $crate::keys::KeysConfig,
            $($tables)*
            /// Logs, metrics and health.
            #[serde(default)]
            telemetry: $crate::settings::TelemetryConfig,
        }

        impl $crate::settings::Settings for $config {
            const NAME: &str = $name;
            const FILE: &str = concat!("/etc/ionosphere/", $name, ".toml");
            const FILE_VARIABLE: &str = concat!($variables, "_CONFIG");
            const VARIABLE_PREFIX: &str = concat!($variables, "__");

            fn chain(&self) -> &$crate::settings::ChainConfig {
                &self.chain
            }

            fn keys(&self) -> &$crate::keys::KeysConfig {
                &self.keys
            }

            fn telemetry(&self) -> &$crate::settings::TelemetryConfig {
                &self.telemetry
            }

            fn data_dir(&self) -> &std::path::Path {
                &self.data_dir
            }

            fn store_url(&self) -> String {
                let file = self.data_dir.join(concat!($name, ".db"));
                self.store.clone().unwrap_or_else(|| format!("sqlite:{}", file.display()))
            }
        }
    };
}
