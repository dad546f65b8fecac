//! Settles the leases of providers that were down, once the holdback is over. That returns the price of the slot to the
//! tenants, who need not do anything. The operators take turns, so that one of them sends the transaction.

use std::sync::Arc;
use std::time::Duration;

use alloy::primitives::U256;
use alloy::sol_types::SolCall as _;
use anyhow::Result;
use iono_bindings::ILeaseBook;
use iono_primitives::LeaseId;
use iono_tasks::Periodic;
use iono_telemetry::fail_point;
use tokio_util::sync::CancellationToken;

use crate::calendar::now;
use crate::node::Node;

const CHECK_INTERVAL: Duration = Duration::from_secs(10);
/// Leases in one transaction.
const MAX_LEASES: usize = 50;

/// Runs until the token is cancelled.
pub(crate) async fn run(node: Arc<Node>, token: CancellationToken) {
    let mut rounds = Periodic::starting_now(CHECK_INTERVAL).until(&token);
    while rounds.next().await {
        let Some(settled) = token.run_until_cancelled(settle_due(&node)).await else { return };
        if let Err(error) = settled {
            tracing::warn!(error = format!("{error:#}"), "leases cannot be settled now; trying again");
        }
    }
}

async fn settle_due(node: &Node) -> Result<()> {
    let Some(operator) = node.current_number().await else { return Ok(()) };
    let calendar = node.calendar();
    let turns = node.turns_in(calendar.era_at(now()));
    let Some(place) = turns.iter().position(|other| *other == operator) else { return Ok(()) };
    // Each operator waits a turn longer than the one before it.
    let delay = node.deployment.holdback + calendar.turn_length() * place as u32;
    let leases = node.state.borrow().ledger.leases_to_settle(now() - delay);
    for batch in leases.chunks(MAX_LEASES) {
        settle(node, batch).await?;
    }
    Ok(())
}

async fn settle(node: &Node, leases: &[LeaseId]) -> Result<()> {
    let ids = leases.iter().map(|lease| U256::from(lease.0)).collect();
    let call = ILeaseBook::settleManyCall { leases: ids }.abi_encode();
    fail_point("slark.before_settle");
    let key = format!("settle:{}:{}", leases.first().map_or(0, |lease| lease.0), leases.len());
    let mined = node.sender.submit_again(&key, node.deployment.lease_book, call.into()).await?;
    fail_point("slark.after_settle");
    metrics::counter!("iono_slark_leases_settled_total").increment(leases.len() as u64);
    tracing::info!(leases = leases.len(), block = mined.block, "settled leases of providers that were down");
    Ok(())
}
