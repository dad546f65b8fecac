//! The settings of spot checks, as the configuration file has them.

use std::num::NonZeroU8;
use std::path::PathBuf;

use serde::Deserialize;

/// The `[spot_checks]` table.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct SpotCheckConfig {
    /// Whole tokens that the node may spend on spot checks in a day, such as "2.5". Without it there are no spot
    /// checks.
    pub(crate) daily_budget: Option<String>,
    /// Symbol, number or address of the payment token; by default the market's only one besides SPON.
    pub(crate) token: Option<String>,
    /// Checks in a day, which share the budget equally.
    pub(crate) per_day: NonZeroU8,
    /// The manifest that a spot check orders: one service that stays idle.
    pub(crate) manifest: Option<PathBuf>,
    /// Share of the service's memory and disk that the test uses.
    pub(crate) percent: u8,
    /// Keystore of the account that pays, and the file with its passphrase.
    pub(crate) key: Option<PathBuf>,
    pub(crate) passphrase_file: Option<PathBuf>,
}

impl Default for SpotCheckConfig {
    fn default() -> Self {
        let per_day = NonZeroU8::new(4).expect("not zero");
        Self {
            daily_budget: None,
            token: None,
            per_day,
            manifest: None,
            percent: 80,
            key: None,
            passphrase_file: None,
        }
    }
}
