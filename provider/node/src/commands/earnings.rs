//! `provider earnings` for a period: each day's rent against its gas and penalties, as a table, JSON or CSV.

use anyhow::{Result, ensure};
use iono_host::config::Config;
use iono_host::earnings::{self, Day, Prices, Sources};
use iono_host::market::host_id::HostId;
use iono_host::program::{output, sources};
use iono_lease_api::{ProfitAndLoss, ProviderEarnings};
use iono_time::unix_now;

use super::{as_text, money};
use crate::cli::{Common, EarningsArgs};
use crate::registration;

const COLUMNS: [&str; 6] = ["day", "rent", "lost bids", "other gas", "penalties", "left"];

/// Shows the days of a period if an option asks for them, and otherwise the sums by token.
pub(super) async fn run(common: &Common, config: &Config, args: &EarningsArgs) -> Result<()> {
    let EarningsArgs { daily, since, until, csv } = *args;
    if !daily && !csv && since.is_none() && until.is_none() {
        return money::earnings(common, config).await;
    }
    let reader = sources::chain(config)?;
    let now = unix_now().max(reader.head().await?.timestamp);
    let until = until.unwrap_or(Day::of(now));
    let since = since.unwrap_or(until.first_of_last(ProviderEarnings::PUBLISHED_DAYS));
    ensure!(since <= until, "the period would begin on {since} and end on {until}; name an earlier --since");

    let store = iono_database::connect(&config.store_url(), "provider").await?;
    let provider = registration::own_id(config, &store, &reader).await?;
    let market = sources::leases(&store, HostId::provider(provider)).await?;
    let prices = Prices::new(config, &reader.all_tokens().await?, &reader.price_feeds().await?);
    let recorded = Sources { store: &store, reader: &reader, provider, leases: market.leases() };
    let period = earnings::statement(recorded, &prices, now).await?.of_period(&(since..=until));
    if csv {
        output::text(&as_csv(&period));
        return Ok(());
    }
    output::result(common.json, &period, |period| {
        let days = period.days.iter().map(|day| row(&day.day, &day.dollars));
        let table = as_text::table(COLUMNS, days.chain([row("total", &period.total)]));
        format!("dollars from {since} to {until}, at today's prices\n{table}")
    })?;
    Ok(())
}

/// Formats the days as CSV. The cells are dates and numbers, so none needs quotes.
fn as_csv(period: &ProviderEarnings) -> String {
    let header = COLUMNS.join(",").replace(' ', "_") + "\n";
    let days = period.days.iter().map(|day| row(&day.day, &day.dollars).join(",") + "\n");
    std::iter::once(header).chain(days).collect()
}

fn row(name: &str, dollars: &ProfitAndLoss) -> [String; 6] {
    let ProfitAndLoss { rent, lost_bids, other_gas, penalties, left } = dollars.clone();
    [name.to_owned(), rent, lost_bids, other_gas, penalties, left]
}
