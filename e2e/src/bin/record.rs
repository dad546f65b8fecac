//! Records the present programs' interfaces and the markets that they made. `tools/record NAME` runs this for a
//! release.
#![allow(clippy::print_stderr)]

use anyhow::{Context, Result, ensure};
use iono_e2e::released::{
    self, commands, contracts, manifests, public_items, saved_market, services, settings,
};

#[tokio::main]
async fn main() -> Result<()> {
    let name = std::env::args().nth(1).context("name the release, such as its commit")?;
    ensure!(name.chars().all(|c| c.is_ascii_alphanumeric() || c == '.'), "`{name}` is no name of a release");
    let folder = released::folder()?.join(&name);
    std::fs::create_dir_all(&folder)?;
    eprintln!("manifests, commands, settings, contracts and public items");
    manifests::record(&folder.join("manifests"))?;
    commands::read()?.save(&folder.join("commands.txt"))?;
    settings::read()?.save(&folder.join("settings.txt"))?;
    contracts::read()?.save(&folder.join("contracts.txt"))?;
    public_items::read()?.save(&folder.join("public-items.txt"))?;
    eprintln!("a market with running leases, and one with a vault, a job, a function, a service and a pass");
    let leases_file = folder.join(saved_market::FILE);
    let services_file = folder.join(services::FILE);
    let (leases, services) =
        tokio::join!(saved_market::record(&leases_file), services::record(&services_file));
    leases.context("the market with leases")?;
    services.context("the market with a vault")?;
    eprintln!("what their programs write and answer");
    let observed = released::replay(&folder).await?;
    observed.documents.save(&folder.join("documents.txt"))?;
    observed.requests.save(&folder.join("requests.txt"))?;
    eprintln!("recorded in {}", folder.display());
    Ok(())
}
