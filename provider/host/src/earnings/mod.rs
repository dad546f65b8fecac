//! What a provider has earned by day, and what is left of it after gas and penalties. It follows from the daemon's own
//! records, so its cost does not depend on the number of the chain's blocks.

mod day;
mod published;
mod records;
mod statement;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use alloy::primitives::U256;
use anyhow::Result;
use iono_bindings::LeaseWords;
use iono_chain::GasSpent;
use iono_lease_api::ProviderEarnings;
use iono_time::unix_now;

pub use self::day::Day;
pub(crate) use self::published::PublishedEarnings;
pub use self::records::{KnownLeases, Records, Sources};
pub use self::statement::{Amounts, Prices, Statement};
use crate::node::HostNode;

/// The basis points of a whole. Fees are counted in basis points.
const BASIS_POINTS: u64 = 10_000;

/// What a lease has earned since its last settlement, less the market's fee.
#[must_use]
pub fn unsettled(words: &LeaseWords, now: u64) -> U256 {
    // The lease is not confirmed yet, so billing has not begun.
    if words.settled_to == 0 {
        return U256::ZERO;
    }
    let stopped = if words.stopped_at == 0 { words.end } else { words.stopped_at };
    let until = now.min(words.end).min(stopped);
    let seconds = until.saturating_sub(words.settled_to).saturating_sub(words.unbilled.into());
    let gross = words.rate().gross(seconds, words.decimals);
    gross * U256::from(BASIS_POINTS.saturating_sub(words.fee.into())) / U256::from(BASIS_POINTS)
}

/// The statement of all days up to the unix time `now`.
///
/// # Errors
/// When the store or the chain cannot be read.
pub async fn statement(sources: Sources<'_>, prices: &Prices, now: u64) -> Result<Statement> {
    let mut records = Records::read(sources).await?;
    for lease in sources.leases.values() {
        records.add_unsettled(lease, now);
    }
    Ok(Statement::new(&records, &GasSpent::by_day(sources.store).await?, prices))
}

fn sources_of<'a>(node: &'a HostNode, leases: &'a KnownLeases) -> Sources<'a> {
    Sources { store: &node.store, reader: &node.reader, provider: node.host_id.provider, leases }
}

/// Records the logs of the blocks before `end`, which have to be final.
pub(crate) async fn record_final_logs(node: &HostNode, end: u64) -> Result<()> {
    // The settlements and slashes that a light node sees are those of its gateway's provider.
    if node.is_light_node() {
        return Ok(());
    }
    let leases = node.market().leases().clone();
    Records::store_before(sources_of(node, &leases), end).await
}

/// The last days, as the lease API gives them.
pub(crate) async fn last_days(node: Arc<HostNode>) -> Result<ProviderEarnings> {
    let view = node.view();
    let prices = Prices::new(&node.config(), &view.tokens, &view.feeds);
    let leases = node.market().leases().clone();
    let now = unix_now().max(view.head.timestamp);
    let today = Day::of(now);
    let period = today.first_of_last(ProviderEarnings::PUBLISHED_DAYS)..=today;
    Ok(statement(sources_of(&node, &leases), &prices, now).await?.of_period(&period))
}
