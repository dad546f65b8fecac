//! Ends the orders and leases of spot checks. The client stores a record before it sends an order, so this also finds
//! those of a process that was killed. Other leases of the wallet stay.

use alloy::providers::Provider as _;
use anyhow::{Context as _, Result};
use iono_client::Client;
use iono_client::order::Unfinished;

/// Takes the next step for each record; returns whether all have ended.
pub(super) async fn close_leftovers(client: &Client) -> Result<bool> {
    let (mut have_ended, account) = (true, client.address().await?);
    let book = &client.chain().book;
    for record in client.store().deployments().await? {
        if (record.account, record.chain_id, record.order_book) != (account, book.chain_id, book.order_book) {
            continue;
        }
        let Some(state) = client.state_of(&record).await? else {
            client.store().remove_deployment(record.hash).await?;
            continue;
        };
        match state {
            Unfinished::Unmined => have_ended = false,
            Unfinished::Open { order, close_block } => {
                have_ended = false;
                let ended = if client.chain().rpc.get_block_number().await? < close_block {
                    client.order(order).cancel().await.map(drop)
                } else {
                    client.order(order).resolve().await.map(drop)
                };
                ended.with_context(|| format!("cannot end order {order} yet"))?;
            }
            // Its record stays until the next call, in case a re-org opens it again.
            Unfinished::Leased { lease, .. } => {
                client
                    .lease(lease)
                    .close()
                    .await
                    .with_context(|| format!("cannot close lease {lease} yet"))?;
            }
        }
    }
    Ok(have_ended)
}
