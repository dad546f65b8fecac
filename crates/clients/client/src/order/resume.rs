//! Continues deployments whose process ended between the order and the running workload.
//!
//! Such an order can still become a lease, which is billed although its provider has no manifest. The client saves a
//! *record* with the manifest before it sends an order. This module finds the order of each unfinished record on the
//! chain, and goes on with it. A record is removed only when its order has ended or can no longer be mined.

use std::time::Duration;

use iono_error::Result;
use iono_primitives::{CloseReason, LeaseState, OrderState};
use iono_time::unix_now;
use iono_transactor::tx::ORDERING;

use super::pending::{Deployed, PendingOrder};
use crate::client::Client;
use crate::event::{Event, Unfinished};
use crate::lease::find_order::order_of;
use crate::lease::terms;
use crate::leases::{lease_words, order_words};
use crate::ruled_out::UNMINED_ORDER_TIMEOUT;
use crate::store::DeploymentRecord;

impl Client {
    /// Continues the account's interrupted deployments, each for at most `timeout`. Those of another running process
    /// are left to it; those of this process are not, so call it while no [`PendingOrder`] waits. If one fails, the
    /// others are still tried, and the last error is returned.
    pub async fn resume(&self, timeout: Duration) -> Result<Vec<Deployed>> {
        // A key that cannot sign is reported once, before any wait.
        self.account().await?;
        let deployed = self.resume_records(self.unfinished().await?, timeout).await?;
        if deployed.is_empty() {
            self.emit(Event::NothingToResume);
        }
        Ok(deployed)
    }

    /// Does what [`Client::resume`] does, for some of the [unfinished](Client::unfinished) deployments.
    pub async fn resume_records(
        &self,
        records: Vec<DeploymentRecord>,
        timeout: Duration,
    ) -> Result<Vec<Deployed>> {
        let mut deployed = Vec::new();
        let mut failed = None;
        for mut record in records {
            if record.is_in_progress() {
                self.emit(Event::SkippedInProgress);
                continue;
            }
            let found = match order_of(self.chain(), &record).await {
                Ok(found) => found,
                Err(error) => {
                    failed = Some(error);
                    continue;
                }
            };
            let Some(order) = found else {
                if self.may_be_mined(&record) {
                    self.emit(Event::SkippedUnmined);
                } else {
                    // It never reached a block, so nothing can be continued and nothing was paid.
                    self.store().remove_deployment(record.hash).await?;
                }
                continue;
            };
            if self.has_tenant_ended(order).await == Ok(true) {
                self.store().remove_deployment(record.hash).await?;
                continue;
            }
            record.order = Some(order);
            record.process = Some(std::process::id());
            // If the lease has another manifest's hash by now, the tenant has updated it. The provider would refuse the
            // record's manifest, so nothing is left to continue.
            let agreed = terms::load(self.chain(), order).await;
            record.done = agreed.is_ok_and(|terms| terms.manifest_hash != record.hash);
            self.store().save_deployment(&record).await?;
            if record.done {
                continue;
            }
            self.emit(Event::Resuming { order });
            // If the order was a user operation, the key's journal still has it as one of whose outcome nobody was
            // told, and the next order could be refused as its repetition. The user has learned of it now.
            self.sender().await?.acknowledge(ORDERING).await?;
            let mut pending = PendingOrder::new(self, record, timeout);
            pending.renewal_plan = self.store().renewal_plan(pending.record.hash).await?;
            match pending.wait().await {
                Ok(done) => deployed.push(done),
                Err(error) => {
                    self.emit(Event::ResumeFailed { order, error: error.clone() });
                    failed = Some(error);
                }
            }
        }
        failed.map_or(Ok(deployed), Err)
    }

    /// Whether the tenant has cancelled the order or closed its lease, so that its end is no failure to report.
    async fn has_tenant_ended(&self, order: u64) -> Result<bool> {
        let chain = self.chain();
        let (order, lease) = tokio::try_join!(order_words(chain, order), lease_words(chain, order))?;
        let is_cancelled = order.order_state() == Some(OrderState::Cancelled);
        Ok(is_cancelled || lease.close_reason() == Some(CloseReason::TenantClosed))
    }

    /// The account's stored deployments that have not finished, oldest first.
    pub async fn unfinished(&self) -> Result<Vec<DeploymentRecord>> {
        let account = self.address().await?;
        let mut records = self.records().await?;
        records.retain(|record| record.account == account && !record.done);
        Ok(records)
    }

    /// What remains of a deployment on the chain; `None` if its order was never mined, or has ended with its lease.
    pub async fn state_of(&self, record: &DeploymentRecord) -> Result<Option<Unfinished>> {
        let chain = self.chain();
        let Some(order) = order_of(chain, record).await? else {
            return Ok(self.may_be_mined(record).then_some(Unfinished::Unmined));
        };
        let words = order_words(chain, order).await?;
        Ok(match words.order_state() {
            Some(OrderState::Open) => Some(Unfinished::Open { order, close_block: words.close_block }),
            Some(OrderState::Matched) => match lease_words(chain, order).await?.lease_state() {
                Some(LeaseState::Closed) => None,
                state => {
                    Some(Unfinished::Leased { lease: order, is_billed: state == Some(LeaseState::Active) })
                }
            },
            _ => None,
        })
    }

    /// Reports earlier interrupted deployments. Records of ended ones are removed, since they may contain secrets.
    pub(super) async fn report_unfinished(&self) -> Result<()> {
        for record in self.unfinished().await? {
            if record.is_in_progress() {
                continue;
            }
            match self.state_of(&record).await {
                // An RPC without the logs of an old order can still take a new one.
                Ok(Some(Unfinished::Unmined)) | Err(_) => {}
                Ok(Some(deployment)) => self.emit(Event::FoundUnfinished { deployment }),
                Ok(None) => self.store().remove_deployment(record.hash).await?,
            }
        }
        Ok(())
    }

    /// Nodes drop an old transaction, but a user operation stays valid until its nonce is used.
    fn may_be_mined(&self, record: &DeploymentRecord) -> bool {
        if self.ruled_out.is_final(record.hash) {
            return false;
        }
        unix_now().saturating_sub(record.created) < UNMINED_ORDER_TIMEOUT
            || self.has_operations_in_doubt(record.account)
    }
}
