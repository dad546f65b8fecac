//! Leases: the requests that read and end them. The modules below order, change and use them.

mod changes;
mod order;
mod request;
mod workload;

use futures::stream::BoxStream;
use futures::{StreamExt as _, TryStreamExt as _};
use iono_client::lease::{Closed, LeaseEvent, LeaseSummary, LeaseUsage, LogLine, LogQuery, Status};
use iono_client::leases::{lease_words, order_words};
use iono_client::{Client, Error, ErrorKind, Result, U256};
use iono_primitives::{LeaseState, OrderState};
use schemars::JsonSchema;
use serde::Deserialize;

pub use self::changes::{ExtendRequest, RateRequest, Renewal, RestartRequest, UpdateRequest};
pub use self::order::Rented;
pub use self::request::{LeaseRequest, RenewalRequest};
pub use self::workload::{CopyRequest, ExecRequest, Executed, RemoteFile};
use crate::limit::Subject;
use crate::operations::Operations;

const DEFAULT_LINES_PER_REPLICA: u32 = 1_000;
/// Largest number of lines or events in one response. A provider could send them without end.
pub(crate) const MAX_ITEMS: usize = 10_000;

/// Which lines of a log are wanted.
#[derive(Debug, Default, Deserialize, JsonSchema)]
pub struct LogOptions {
    /// Only lines of this service of the manifest.
    pub service: Option<String>,
    /// Only this number of last lines of each replica; by default 1,000.
    pub tail: Option<u32>,
    /// Only lines from this time on, in Unix seconds.
    pub since: Option<u64>,
}

impl LogOptions {
    pub(crate) fn into_query(self) -> LogQuery {
        let tail = self.tail.unwrap_or(DEFAULT_LINES_PER_REPLICA);
        LogQuery { service: self.service, follow: false, tail: Some(tail), since: self.since }
    }
}

impl Operations {
    /// The key's leases and orders, by default only those that have not ended.
    pub async fn leases(&self, with_ended: bool) -> Result<Vec<LeaseSummary>> {
        Ok(self.client.leases(with_ended).await?.leases)
    }

    /// A lease's state, URLs and cost.
    pub async fn lease(&self, lease: u64) -> Result<Status> {
        self.client.lease(lease).status().await
    }

    /// What the containers have written so far.
    pub async fn lease_log(&self, lease: u64, options: LogOptions) -> Result<Vec<LogLine>> {
        first_items(self.client.lease(lease).logs(&options.into_query()).await?).await
    }

    /// The log, with new lines until the lease ends.
    pub async fn follow_lease_log(
        &self,
        lease: u64,
        options: LogOptions,
    ) -> Result<BoxStream<'static, Result<LogLine>>> {
        self.client.lease(lease).follow_logs(&options.into_query()).await
    }

    /// The events, with new ones until the lease ends.
    pub async fn follow_lease_events(&self, lease: u64) -> Result<BoxStream<'static, Result<LeaseEvent>>> {
        self.client.lease(lease).follow_events().await
    }

    /// Closes a lease, which deletes its data. What was taken from the spending limit for it and not spent goes back.
    pub async fn close_lease(&self, lease: u64) -> Result<Closed> {
        let closed = self.client.lease(lease).close().await?;
        self.note_end(lease, closed.cost.as_ref().map(|cost| cost.units));
        Ok(closed)
    }

    /// Ends an order or its lease, in whichever state it is.
    pub async fn give_up(&self, order: u64) -> Result<()> {
        let failure = match self.end_unless_over(order).await {
            Ok(()) => return Ok(()),
            Err(failure) => failure,
        };
        // Another request may have ended it at the same time.
        if self.end_unless_over(order).await.is_ok() {
            return Ok(());
        }
        let why = format!("lease {order} is not closed: {failure}");
        let hint = format!("it is billed until its paid time ends; `iono close {order}` tries again");
        Err(Error::new(failure.kind, why).hint(hint))
    }

    async fn end_unless_over(&self, order: u64) -> Result<()> {
        let lease_state = lease_words(self.client.chain(), order).await?.lease_state();
        if lease_state == Some(LeaseState::Closed) {
            self.note_end(order, None);
            return Ok(());
        }
        match self.client.order(order).end().await? {
            Some(closed) => self.note_end(order, closed.cost.map(|cost| cost.units)),
            None => self.note_end_without_lease(order).await,
        }
        Ok(())
    }

    async fn has_ended_unmatched(&self, order: u64) -> Result<bool> {
        let state = order_words(self.client.chain(), order).await?.order_state();
        Ok(matches!(state, Some(OrderState::Void | OrderState::Cancelled)))
    }

    async fn note_end_without_lease(&self, order: u64) {
        let forfeit = self.client.order(order).forfeit().await;
        self.note_end(order, forfeit.ok().map(|forfeit| forfeit.units));
    }

    /// Settles a lease that has ended with the limit. Without a known cost, all that was taken for the lease counts as
    /// spent.
    fn note_end(&self, lease: u64, cost: Option<U256>) {
        self.temporary_leases.lock().remove(&lease);
        if let Some(cost) = cost {
            self.limit.settle(&Subject::Lease(lease), cost);
        }
    }
}

/// The resources that a lease uses; `None` if its provider reports none.
pub async fn lease_usage(client: &Client, lease: u64) -> Result<Option<LeaseUsage>> {
    client.lease(lease).usage().await?.try_next().await
}

/// What has happened to a lease's containers so far.
pub async fn lease_events(client: &Client, lease: u64) -> Result<Vec<LeaseEvent>> {
    first_items(client.lease(lease).events().await?).await
}

pub(crate) async fn first_items<T>(items: BoxStream<'static, Result<T>>) -> Result<Vec<T>> {
    items.take(MAX_ITEMS).try_collect().await
}

/// Whether a failure of this kind comes before any transaction is sent, or from one that has had no effect.
fn has_paid_nothing(failure: &Error) -> bool {
    matches!(failure.kind, ErrorKind::Usage | ErrorKind::Manifest | ErrorKind::NoMatch | ErrorKind::Funds)
}
