//! The provider of release 0.4.0, and its upgrade to this build.

use anyhow::{Context as _, Result, ensure};
use iono_e2e::TestProvider;
use iono_testkit::TEST_TIMEOUT;

/// Has a provider that is not registered yet use the programs in the folder `OLD_PROGRAMS`.
pub(super) fn install(provider: &mut TestProvider) -> Result<()> {
    let programs = std::env::var("OLD_PROGRAMS").context("OLD_PROGRAMS is not set")?;
    provider.launch_script = Some(format!("shift; exec '{programs}/provider' \"$@\""));
    // That release cannot move its clock, which so falls a month behind the chain's.
    provider.reconfigure("bidding.max_clock_skew = '60d'")?;
    remove_newer_settings(provider)
}

/// The configuration was made from this build's file, and a program refuses keys that it does not know.
fn remove_newer_settings(provider: &TestProvider) -> Result<()> {
    let mut settings: toml::Table = toml::from_str(&std::fs::read_to_string(&provider.config)?)?;
    settings.remove("traffic");
    settings["bidding"].as_table_mut().context("[bidding] is no table")?.remove("max_lost_bids");
    Ok(std::fs::write(&provider.config, toml::to_string(&settings)?)?)
}

/// Upgrades as docs/reference/compatibility.md says. `lease` runs there, and has to keep its containers.
pub(super) async fn upgrade(provider: &mut TestProvider, lease: u64) -> Result<()> {
    let containers_before = provider.engine.containers(&provider.label, lease).await?;
    ensure!(!containers_before.is_empty(), "lease {lease} does not run at the old provider");

    provider.launch_script = None;
    provider.json(&["check"]).await?;
    provider.daemon()?.terminate(TEST_TIMEOUT).await?;
    provider.run().await?;

    let containers = provider.engine.containers(&provider.label, lease).await?;
    ensure!(containers == containers_before, "the upgrade has replaced the containers of lease {lease}");
    Ok(())
}
