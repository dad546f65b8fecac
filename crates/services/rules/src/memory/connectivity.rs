//! Partition detection: whether the controller can tell a failed replica from a cut link of its own.
//!
//! From the controller's side both look the same, and a controller that blamed the replicas would close leases that are
//! well. So it counts as partitioned while none of its replicas answers, none of their providers does, and no other
//! provider that it asks. Only time in which it is connected counts against a running replica.

use std::time::Duration;

use crate::observation::{Health, Replica};

/// Within this time after a start, or after the link has returned, every replica has been probed. It is this long
/// because a probe that was sent into the cut link first has to time out.
const PROBED_AFTER: Duration = Duration::from_secs(20);

/// Whether the controller reaches anybody, and for how long that has been so.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Connectivity {
    /// It has no lease to ask, or has not asked since its last interruption.
    #[default]
    Unknown,
    /// Some replica or provider answers.
    Connected { time: Duration },
    /// Nobody answers.
    Partitioned { time: Duration },
}

impl Connectivity {
    pub(crate) fn update(&mut self, replicas: &[Replica], reaches_providers: bool, watched: Duration) {
        let mut leases = replicas.iter().filter_map(Replica::lease).peekable();
        if leases.peek().is_none() {
            *self = Self::Unknown;
            return;
        }
        let is_partitioned = !reaches_providers && leases.all(|lease| lease.health == Health::Unreachable);
        *self = match (*self, is_partitioned) {
            (Self::Partitioned { time }, true) => Self::Partitioned { time: time + watched },
            (_, true) => Self::Partitioned { time: Duration::ZERO },
            (Self::Connected { time }, false) => Self::Connected { time: time + watched },
            (_, false) => Self::Connected { time: Duration::ZERO },
        };
    }

    pub(crate) fn is_partitioned(self) -> bool {
        matches!(self, Self::Partitioned { .. })
    }

    pub(crate) fn is_partitioned_for(self, min_time: Duration) -> bool {
        matches!(self, Self::Partitioned { time } if time >= min_time)
    }

    /// Whether a replica that does not answer now is really out of reach.
    pub(crate) fn is_clear(self) -> bool {
        matches!(self, Self::Connected { time } if time >= PROBED_AFTER)
    }

    /// The part of the last `watched` in which the controller was connected.
    pub(crate) fn connected_time(self, watched: Duration) -> Duration {
        match self {
            Self::Connected { time } => time.min(watched),
            Self::Unknown | Self::Partitioned { .. } => Duration::ZERO,
        }
    }
}
