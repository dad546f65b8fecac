//! Reads leases again that changed on chain.

use futures::StreamExt as _;
use iono_primitives::{CloseReason, LeaseId};
use tracing::Instrument as _;

use super::Reconciler;
use crate::market::lease::{Lease, LeaseFacts, MissedConfirmation};
use crate::market::reader::ReadError;
use crate::market::state::staleness::LeaseRead;
use crate::spans;

/// Limit of leases that are read from the chain at the same time.
const MAX_CONCURRENT_READS: usize = 8;

impl Reconciler {
    /// Reads leases again that changed on chain.
    pub(super) async fn refresh(&self) {
        let stale: Vec<Lease> =
            self.node.market().leases().values().filter(|lease| lease.stale).cloned().collect();
        futures::stream::iter(stale)
            .for_each_concurrent(MAX_CONCURRENT_READS, |lease| {
                let span = spans::lease(lease.id);
                self.refresh_one(lease).instrument(span)
            })
            .await;
    }

    async fn refresh_one(&self, lease: Lease) {
        let read = self.node.market().begin_read(lease.id);
        let head = self.node.view().head.number;
        match self.read_facts(lease.id, read).await {
            Ok(facts) => {
                // An event reported this lease, so it is expected until the event's block is final.
                let awaited = facts.is_none() && !self.is_final(lease.created);
                // The lease may have gone to another provider.
                let facts = facts.filter(|facts| self.node.host_id.includes(facts.host()));
                self.node.market().finish_read(read, |lease| {
                    // `sent_in` is the block of this host's own last change of the lease. Until that block is followed,
                    // the facts may lack the change, so the lease stays stale and is read again.
                    lease.sent_in = lease.sent_in.filter(|block| head < *block);
                    lease.stale = awaited || lease.sent_in.is_some();
                    lease.terms_stale = facts.is_none();
                    lease.facts = facts;
                });
                self.node.access_changed.send_modify(|count| *count += 1);
                self.report_missed_confirmation(lease.id, read.oldest_block()).await;
            }
            Err(error) => {
                tracing::warn!(lease = %lease.id, %error, "the lease cannot be read; trying again");
                self.node.market().mark_stale(lease.id);
            }
        }
    }

    /// Warns the owner once if the lease closed unconfirmed. `changed_in` is the block of its last event, or 0 if none was
    /// followed since the start.
    async fn report_missed_confirmation(&self, id: LeaseId, changed_in: u64) {
        let Some(lease) = self.node.market().leases().get(&id).cloned() else { return };
        let close_reason = lease.facts.as_ref().and_then(|facts| facts.words.close_reason());
        let has_penalty = lease.missed_confirmation.is_some_and(|missed| missed.penalty.is_some());
        if lease.stale || close_reason != Some(CloseReason::NotConfirmed) || has_penalty {
            return;
        }
        let penalty = match changed_in {
            0 => None,
            block => self.node.reader.penalty_of(id, block).await.unwrap_or_else(|error| {
                tracing::debug!(lease = %id, %error, "the penalty cannot be read");
                None
            }),
        };
        let missed = MissedConfirmation { penalty };
        if lease.missed_confirmation != Some(missed) {
            tracing::warn!(lease = %id, "{missed}; if `provider status` shows no bidding, run `provider stake`");
            self.node.market().change_lease(id, |lease| lease.missed_confirmation = Some(missed));
        }
    }

    async fn read_facts(&self, lease: LeaseId, read: LeaseRead) -> Result<Option<LeaseFacts>, ReadError> {
        let known = self.node.market().terms(lease);
        let reader = self.node.reader.not_before(read.oldest_block()).await?;
        reader.facts(lease, known).await
    }
}
