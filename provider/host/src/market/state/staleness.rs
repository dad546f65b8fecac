//! Keeps track of the leases that have to be read from the chain again. Events are applied while a read is under way, so
//! its answer may be outdated when it arrives.

use iono_primitives::LeaseId;

use super::MarketState;
use crate::market::lease::Lease;

/// A read of a lease from the chain that has begun.
#[derive(Debug, Clone, Copy)]
pub struct LeaseRead {
    lease: LeaseId,
    stale_marks_at_start: u64,
}

impl MarketState {
    /// Marks a lease to be read again, if it is known.
    pub fn mark_stale(&mut self, lease: LeaseId) {
        if self.leases.contains_key(&lease) {
            *self.stale_marks.entry(lease).or_default() += 1;
            self.change_lease(lease, |lease| lease.stale = true);
        }
    }

    /// Begins a read. Call it before the block to read is chosen.
    #[must_use]
    pub fn begin_read(&self, lease: LeaseId) -> LeaseRead {
        LeaseRead { lease, stale_marks_at_start: self.stale_marks_of(lease) }
    }

    /// Lets `record` store the answer of a read. A lease that was marked meanwhile stays stale: no event follows its close,
    /// so its workload would run on unpaid.
    pub fn finish_read(&mut self, read: LeaseRead, record: impl FnOnce(&mut Lease)) {
        let is_overtaken = self.stale_marks_of(read.lease) != read.stale_marks_at_start;
        self.change_lease(read.lease, |lease| {
            let had_stale_terms = lease.terms_stale;
            record(lease);
            if is_overtaken {
                lease.stale = true;
                lease.terms_stale |= had_stale_terms;
            }
        });
    }

    fn stale_marks_of(&self, lease: LeaseId) -> u64 {
        self.stale_marks.get(&lease).copied().unwrap_or(0)
    }
}

#[cfg(test)]
mod tests {
    use super::super::tests::HOST;
    use super::*;
    use crate::market::events::MarketEvent;

    const LEASE: LeaseId = LeaseId(1);

    /// The lease after a read during which `meanwhile` happened. Its terms changed last in block 5.
    fn after_read(meanwhile: impl FnOnce(&mut MarketState)) -> Lease {
        let mut market = MarketState::new(HOST);
        market.apply(4, MarketEvent::LeaseStarted { lease: LEASE, host: HOST });
        market.apply(4, MarketEvent::LeaseStarted { lease: LeaseId(2), host: HOST });
        market.change_lease(LEASE, |lease| {
            lease.terms_stale = false;
            lease.terms_changed_in = 5;
        });
        let read = market.begin_read(LEASE);
        meanwhile(&mut market);
        market.finish_read(read, |lease| {
            lease.stale = false;
            lease.terms_stale = false;
        });
        market.leases[&LEASE].clone()
    }

    #[test]
    fn an_event_of_another_lease_does_not_outdate_a_read() {
        let lease = after_read(|market| _ = market.apply(6, MarketEvent::LeaseChanged(LeaseId(2))));
        assert!(!lease.stale);
    }

    #[test]
    fn a_lease_that_changes_during_its_read_is_read_again() {
        let lease = after_read(|market| _ = market.apply(6, MarketEvent::LeaseChanged(LEASE)));
        assert!(lease.stale);
        assert!(!lease.terms_stale);
    }

    #[test]
    fn a_reorg_during_a_read_has_the_lease_and_its_removed_terms_read_again() {
        let lease = after_read(|market| _ = market.rollback(4));
        assert!(lease.stale);
        assert!(lease.terms_stale);
    }
}
