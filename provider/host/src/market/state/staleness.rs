//! Decides whether a lease's facts are current. Events are applied while a read of the chain is under way, so its answer may
//! be outdated when it arrives. No event follows a close: if an outdated answer counted, the workload would run on unpaid.

use iono_primitives::LeaseId;

use super::MarketState;
use crate::market::lease::{Lease, LeaseFacts};

/// The changes of a lease on chain that this daemon has learned of since its start.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct KnownChanges {
    count: u64,
    /// This block includes all of them.
    block: u64,
}

/// A read of a lease from the chain that has begun.
#[derive(Debug, Clone, Copy)]
pub struct LeaseRead {
    lease: LeaseId,
    changes_at_start: KnownChanges,
}

impl LeaseRead {
    /// The oldest block that may be read. A node that lags behind it has not seen the last change.
    #[must_use]
    pub fn oldest_block(self) -> u64 {
        self.changes_at_start.block
    }
}

impl MarketState {
    /// Has a lease read again although no change of it is known, for example after a refused transaction.
    pub fn mark_stale(&mut self, lease: LeaseId) {
        self.change_lease(lease, |lease| lease.stale = true);
    }

    /// Whether `facts` are those of the lease, and nothing suggests that it has changed since they were read.
    #[must_use]
    pub fn are_current(&self, lease: LeaseId, facts: &LeaseFacts) -> bool {
        self.leases.get(&lease).is_some_and(|lease| !lease.stale && lease.facts.as_ref() == Some(facts))
    }

    /// Begins a read. Call it before the block to read is chosen.
    #[must_use]
    pub fn begin_read(&self, lease: LeaseId) -> LeaseRead {
        LeaseRead { lease, changes_at_start: self.changes.get(&lease).copied().unwrap_or_default() }
    }

    /// Lets `record` store the answer of a read, unless the lease has changed since the read began.
    pub fn finish_read(&mut self, read: LeaseRead, record: impl FnOnce(&mut Lease)) {
        if !self.is_outdated(read) {
            self.change_lease(read.lease, record);
        }
    }

    /// Stores facts of a block that the follower may not have reached. If they differ from the known ones, the lease is read
    /// again: no re-org would be reported if that block were replaced before it is followed. Returns whether they differ.
    pub fn finish_read_ahead(&mut self, read: LeaseRead, block: u64, facts: &LeaseFacts) -> bool {
        let Some(known) = self.leases.get(&read.lease) else { return false };
        let is_news = known.facts.as_ref() != Some(facts) && !self.is_outdated(read);
        if is_news {
            self.change_lease(read.lease, |lease| {
                lease.terms_stale = false;
                lease.facts = Some(facts.clone());
            });
            self.note_change(read.lease, block);
        }
        is_news
    }

    /// Notes that a lease has changed by `block`. Returns whether this host knows the lease.
    pub(super) fn note_change(&mut self, lease: LeaseId, block: u64) -> bool {
        if !self.leases.contains_key(&lease) {
            return false;
        }
        let changes = self.changes.entry(lease).or_default();
        changes.count += 1;
        changes.block = changes.block.max(block);
        self.mark_stale(lease);
        true
    }

    /// Notes that a re-org may have removed the changes of a lease after `block`.
    pub(super) fn note_rollback(&mut self, lease: LeaseId, block: u64) {
        let changes = self.changes.entry(lease).or_default();
        changes.count += 1;
        changes.block = changes.block.min(block);
        self.mark_stale(lease);
        self.change_lease(lease, |lease| lease.terms_stale |= lease.terms_changed_in > block);
    }

    fn is_outdated(&self, read: LeaseRead) -> bool {
        self.changes.get(&read.lease).is_some_and(|changes| changes.count != read.changes_at_start.count)
    }
}

#[cfg(test)]
mod tests {
    use alloy::primitives::B256;
    use iono_bindings::LeaseWords;
    use iono_primitives::Resources;

    use super::super::tests::HOST;
    use super::*;
    use crate::market::events::MarketEvent;
    use crate::order::LeaseSpec;

    const LEASE: LeaseId = LeaseId(1);
    const OTHER_LEASE: LeaseId = LeaseId(2);

    fn ending_at(end: u64) -> LeaseFacts {
        let spec = LeaseSpec {
            resources: Resources::default(),
            groups: Vec::new(),
            manifest_hash: B256::ZERO,
            providers: Vec::new(),
        };
        LeaseFacts { words: LeaseWords { end, ..LeaseWords::default() }, spec, manifest_hash: B256::ZERO }
    }

    fn finish(market: &mut MarketState, read: LeaseRead, facts: LeaseFacts) {
        market.finish_read(read, |lease| {
            lease.stale = false;
            lease.terms_stale = false;
            lease.facts = Some(facts);
        });
    }

    /// A market whose leases began in block 4. `LEASE` was read, and ends at 100.
    fn market() -> MarketState {
        let mut market = MarketState::new(HOST);
        market.apply(4, MarketEvent::LeaseStarted { lease: LEASE, host: HOST });
        market.apply(4, MarketEvent::LeaseStarted { lease: OTHER_LEASE, host: HOST });
        let read = market.begin_read(LEASE);
        finish(&mut market, read, ending_at(100));
        market
    }

    /// Whether the answer of a read counts as current if `meanwhile` happens during it.
    fn answer_counts(meanwhile: impl FnOnce(&mut MarketState)) -> bool {
        let mut market = market();
        let read = market.begin_read(LEASE);
        meanwhile(&mut market);
        finish(&mut market, read, ending_at(100));
        market.are_current(LEASE, &ending_at(100))
    }

    #[test]
    fn a_change_during_a_read_has_the_lease_read_again() {
        assert!(!answer_counts(|market| _ = market.apply(6, MarketEvent::LeaseChanged(LEASE))));
        assert!(!answer_counts(|market| _ = market.rollback(4)));
        assert!(!answer_counts(|market| {
            let later_read = market.begin_read(LEASE);
            market.finish_read_ahead(later_read, 7, &ending_at(200));
        }));
    }

    #[test]
    fn nothing_but_a_change_of_its_own_keeps_a_lease_stale() {
        assert!(answer_counts(|market| _ = market.apply(6, MarketEvent::LeaseChanged(OTHER_LEASE))));
        assert!(answer_counts(|market| market.mark_stale(LEASE)));
        assert!(answer_counts(|market| {
            let later_read = market.begin_read(LEASE);
            market.finish_read_ahead(later_read, 7, &ending_at(100));
        }));
    }

    #[test]
    fn a_read_includes_the_last_change_that_is_still_on_chain() {
        let mut market = market();
        market.apply(6, MarketEvent::LeaseChanged(LEASE));
        assert_eq!(market.begin_read(LEASE).oldest_block(), 6);
        market.rollback(5);
        assert_eq!(market.begin_read(LEASE).oldest_block(), 5);
    }

    #[test]
    fn news_from_ahead_of_the_follower_are_stored_and_read_again() {
        let mut market = market();
        let read = market.begin_read(LEASE);
        assert!(market.finish_read_ahead(read, 7, &ending_at(200)));
        assert_eq!(market.leases[&LEASE].facts, Some(ending_at(200)));
        assert!(market.leases[&LEASE].stale);
        assert_eq!(market.begin_read(LEASE).oldest_block(), 7);
    }

    #[test]
    fn a_slow_read_ahead_does_not_bring_back_older_facts() {
        let mut market = market();
        let slow_read = market.begin_read(LEASE);
        market.apply(6, MarketEvent::LeaseChanged(LEASE));
        let read = market.begin_read(LEASE);
        finish(&mut market, read, ending_at(200));
        assert!(!market.finish_read_ahead(slow_read, 5, &ending_at(100)));
        assert!(market.are_current(LEASE, &ending_at(200)));
        assert!(!market.are_current(LEASE, &ending_at(100)));
    }

    #[test]
    fn an_event_replaces_the_terms_of_a_block_that_was_read_ahead_and_removed() {
        let mut market = market();
        let mut removed = ending_at(100);
        removed.words.manifest_version = 1;
        removed.manifest_hash = B256::repeat_byte(1);
        let read = market.begin_read(LEASE);
        market.finish_read_ahead(read, 7, &removed);
        let hash = B256::repeat_byte(2);
        market.apply(7, MarketEvent::ManifestChanged { lease: LEASE, version: 1, hash });
        assert_eq!(market.terms(LEASE).unwrap().manifest_hash, hash);
    }
}
