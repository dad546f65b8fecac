//! `provider init` and `provider hardware`.

use anyhow::Result;
use serde_json::json;

use super::as_text;
use crate::cli::Common;
use crate::machine;
use iono_host::config::{Config, template::TEMPLATE};
use iono_host::machine::MachineInspection;
use iono_host::program::output;
use iono_host::startup;

/// Writes the commented configuration.
///
/// # Errors
/// When the file is there already or cannot be written.
pub fn run(common: &Common, force: bool) -> Result<()> {
    let path = &common.config;
    startup::write_template(path, TEMPLATE, force)?;
    output::result(common.json, &json!({ "config": path }), |_| {
        format!("wrote {}; `provider setup` completes it and registers", path.display())
    })?;
    Ok(())
}

/// Shows the hardware that was found, the part that is offered, the GPUs that are withheld and why, and the tiers
/// for the registry.
///
/// # Errors
/// When the machine cannot be measured.
pub async fn hardware(common: &Common, config: &Config) -> Result<()> {
    let MachineInspection { local: this, offer, gpu_support_error: unknown } =
        machine::inspect(config).await?;
    if let Some(why) = unknown {
        output::message(&format!("whether GPUs can be offered is not known: {why}"));
    }
    let tiers = offer.attributes(&config.public);
    let shown = json!({ "machine": this, "offered": offer, "tiers": tiers });
    output::result(common.json, &shown, as_text::lines)?;
    Ok(())
}
