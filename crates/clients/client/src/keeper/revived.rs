//! Ends orders that were void when they were replaced, and are not any more.
//!
//! A re-org that goes back into the bidding of a void order can give it a lease after all. Nobody would send that lease
//! its manifest, but it would be billed beside the one that has replaced it.

use std::time::Duration;

use iono_error::ErrorKind;
use iono_tasks::Backoff;

use crate::client::Client;
use crate::event::{Event, Unfinished};
use crate::store::DeploymentRecord;

/// After a re-org, a node's logs may be behind its state for some seconds.
const RPC_RETRY: Backoff = Backoff::constant(Duration::from_secs(1)).attempts(3);

impl Client {
    /// Ends the void orders of dropped [`Rental`](super::Rental)s to which a re-org has given a lease. A rental that
    /// runs to its end does so by itself, so call this after you have aborted one, or any work that rents.
    pub async fn end_revived_orders(&self) {
        let unchecked = std::mem::take(&mut *self.unchecked_void_orders.lock());
        for record in &unchecked {
            end_if_revived(self, record).await;
        }
    }
}

/// Ends the record's order unless it is still void. A failure is only reported, since a doubt about an earlier order
/// must not change the result of its rental.
pub(super) async fn end_if_revived(client: &Client, record: &DeploymentRecord) {
    let end = || Box::pin(client.end_deployment(record));
    match RPC_RETRY.retry(end, |error| error.kind == ErrorKind::Rpc).await {
        Ok(state) => {
            if let Some(order) = state.and_then(Unfinished::order) {
                client.emit(Event::OrderRevived { order });
            }
        }
        Err(error) => client.emit(Event::VoidOrderInDoubt { error }),
    }
}
