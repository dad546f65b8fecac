//! Ends the orders and leases of spot checks. The client stores a record before it sends an order, so this also finds
//! those of a process that was killed. Other leases of the wallet stay.

use anyhow::{Context as _, Result};
use iono_client::Client;
use iono_client::order::Unfinished;

/// Ends the orders and leases that earlier spot checks have left, and returns whether all have ended. An order that is
/// in no block yet is left for a later call.
pub(super) async fn close_leftovers(client: &Client) -> Result<bool> {
    let account = client.address().await?;
    let book = &client.chain().book;
    let mut have_ended = true;
    for record in client.store().deployments().await? {
        if (record.account, record.chain_id, record.order_book) != (account, book.chain_id, book.order_book) {
            continue;
        }
        match client.end_deployment(&record).await.context("cannot end the order of a spot check yet")? {
            None => client.store().remove_deployment(record.hash).await?,
            Some(Unfinished::Unmined) => have_ended = false,
            // Its record stays until the next call, in case a re-org opens it again.
            Some(Unfinished::Open { .. } | Unfinished::Leased { .. }) => {}
        }
    }
    Ok(have_ended)
}
