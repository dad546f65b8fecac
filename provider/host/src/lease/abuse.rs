//! What a provider's owner has decided against a lease, and what its tenant is told about that.

pub mod billing;

use iono_lease_api::Problem;
use iono_primitives::LeaseId;
use iono_time::Timestamp;

pub use crate::market::abuse_record::{AbuseRecord, Cut};
use crate::node::HostNode;
use crate::utc;

impl AbuseRecord {
    /// The record of a lease; an empty one if the lease is unknown.
    #[must_use]
    pub fn of(node: &HostNode, lease: LeaseId) -> Self {
        node.market().leases().get(&lease).map(|known| known.abuse.clone()).unwrap_or_default()
    }

    /// Whether the lease's network is cut.
    #[must_use]
    pub fn is_cut(&self) -> bool {
        self.cut.is_some()
    }

    /// Whether the lease may get neither more time nor other terms.
    #[must_use]
    pub fn is_restricted(&self) -> bool {
        self.is_cut() || self.denied_end.is_some()
    }

    /// What the tenant of a denied lease is told.
    #[must_use]
    pub fn denial_notice(&self) -> Option<Problem> {
        let message = format!(
            "the provider no longer serves this tenant: the lease ends at {}, and later time is refunded",
            utc::format(Timestamp::from_secs(self.denied_end?))
        );
        Some(Problem { code: Problem::DENIED.to_owned(), message })
    }
}

impl Cut {
    /// When the cut began, by this machine's clock.
    #[must_use]
    pub fn began_at(&self) -> Timestamp {
        Timestamp::from_secs(self.since)
    }

    /// What the tenant is told. `is_open` says that the lease has not closed yet.
    #[must_use]
    pub fn notice(&self, is_open: bool) -> Problem {
        let reason = &self.reason;
        let message = if is_open && !self.ends_lease {
            format!(
                "the provider has cut the lease's network, and says \"{reason}\". It is not billed, and ends within a \
                 day unless the provider restores it; `iono cp` still copies its files"
            )
        } else {
            format!("the provider has stopped the lease, and says \"{reason}\"")
        };
        Problem { code: Problem::ABUSE.to_owned(), message }
    }
}
