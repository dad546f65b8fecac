//! Renting in the portal against `iono deploy`, and the time until its first page can be used.

use std::time::Instant;

use anyhow::Result;
use iono_e2e::cli::number;
use iono_e2e::portal::PortalUser;
use iono_e2e::{Market, Network, ProviderPlan, hello};

use crate::figure::Figure;
use crate::stats::{median, seconds};

const RUNS: usize = 5;

pub(crate) async fn measure() -> Result<Vec<Figure>> {
    let mut market = Market::open_on(Network::with_default_terms().await?, ProviderPlan::new("fair")).await?;
    let user = PortalUser::new(&mut market.network).await?;
    let manifest = hello::manifest(market.network.dir(), "from-the-terminal", 1)?;
    let (mut by_command, mut by_click, mut to_page) = (Vec::new(), Vec::new(), Vec::new());
    for _ in 0..RUNS {
        let start = Instant::now();
        let deployed = market.tenant.json(&["deploy", &manifest]).await?;
        by_command.push(seconds(start));
        market.close(number(&deployed, "/lease")?).await?;
        market.tenant.json(&["withdraw", "all"]).await?;
        let rental = user.rent().await?;
        market.until_removed(rental.lease).await?;
        by_click.push(rental.seconds);
        to_page.push(rental.seconds_to_page);
    }
    let ratio = median(&by_click) / median(&by_command);
    Ok(vec![
        Figure::new("portal_deploy_ratio", "deploying in the portal ÷ `iono deploy`", ratio, "times")
            .at_most(1.2),
        Figure::new("portal_page_seconds", "time to the portal's first page", median(&to_page), "s")
            .at_most(0.5)
            .runs(&to_page),
    ])
}
