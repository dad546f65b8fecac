//! Whether vaults name the indexer by its present key and address. After a change of either, their owners cannot write.

use std::time::Duration;

use anyhow::{Result, bail};
use iono_tasks::Periodic;
use iono_telemetry::Check;
use iono_vault::Endpoint;
use sqlx::AnyPool;

use crate::node::read_descriptors;

const PAUSE: Duration = Duration::from_secs(60);

/// One vault that names the indexer is enough, since others may have left it or use another name for its machine.
fn require_named(own: &Endpoint, named: &[Endpoint]) -> Result<()> {
    if named.is_empty() || named.contains(own) {
        return Ok(());
    }
    let changed = if named.iter().any(|endpoint| endpoint.key == own.key) { "address" } else { "key" };
    bail!(
        "no vault names this indexer's {changed}: restore the former one, or have each owner run \
         `iono storage init --indexer {own}`"
    )
}

pub(crate) async fn verify(own: &Endpoint, database: &AnyPool) -> Result<()> {
    let mut named = Vec::new();
    for signed in read_descriptors(database).await? {
        named.push(signed.descriptor.indexer.endpoint);
        named.extend(signed.descriptor.standby.map(|standby| standby.endpoint));
    }
    require_named(own, &named)
}

/// Keeps the health check up to date until its future is dropped.
pub(crate) async fn watch(own: Endpoint, database: AnyPool, check: Check) {
    let mut rounds = Periodic::starting_now(PAUSE);
    while rounds.next().await {
        match verify(&own, &database).await {
            Ok(()) => check.ok(),
            Err(error) => check.fail(error.to_string()),
        }
    }
}

#[cfg(test)]
mod tests;
