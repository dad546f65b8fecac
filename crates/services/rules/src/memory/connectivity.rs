//! Partition detection: whether the controller can tell a failed replica from a cut link of its own.
//!
//! From the controller's side both look the same, and a controller that blamed the replicas would close leases that are
//! well. So it counts as partitioned while none of its replicas answers, none of their providers does, and no other
//! provider that it asks. Only time in which it is connected counts against a running replica.

use crate::observation::{Health, Replica};

/// The probes of all replicas are in this long after a start, or after the link has returned. A probe that was sent
/// into the cut link first has to time out.
const PROBED_AFTER_SECS: u64 = 20;

/// Whether the controller reaches anybody, and for how many seconds that has been so.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Connectivity {
    /// It has no lease to ask, or has not asked since its last interruption.
    #[default]
    Unknown,
    /// Some replica or provider answers.
    Connected { secs: u64 },
    /// Nobody answers.
    Partitioned { secs: u64 },
}

impl Connectivity {
    pub(crate) fn update(&mut self, replicas: &[Replica], reaches_providers: bool, watched_secs: u64) {
        let mut leases = replicas.iter().filter_map(Replica::lease).peekable();
        if leases.peek().is_none() {
            *self = Self::Unknown;
            return;
        }
        let is_partitioned = !reaches_providers && leases.all(|lease| lease.health == Health::Unreachable);
        *self = match (*self, is_partitioned) {
            (Self::Partitioned { secs }, true) => Self::Partitioned { secs: secs + watched_secs },
            (_, true) => Self::Partitioned { secs: 0 },
            (Self::Connected { secs }, false) => Self::Connected { secs: secs + watched_secs },
            (_, false) => Self::Connected { secs: 0 },
        };
    }

    pub(crate) fn is_partitioned(self) -> bool {
        matches!(self, Self::Partitioned { .. })
    }

    pub(crate) fn is_partitioned_for(self, min_secs: u64) -> bool {
        matches!(self, Self::Partitioned { secs } if secs >= min_secs)
    }

    /// Whether a replica that does not answer now is really out of reach.
    pub(crate) fn is_clear(self) -> bool {
        matches!(self, Self::Connected { secs } if secs >= PROBED_AFTER_SECS)
    }

    /// The part of the last `watched_secs` in which the controller was connected.
    pub(crate) fn connected_secs(self, watched_secs: u64) -> u64 {
        match self {
            Self::Connected { secs } => secs.min(watched_secs),
            Self::Unknown | Self::Partitioned { .. } => 0,
        }
    }
}
