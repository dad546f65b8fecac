//! The times in a lease's words, with their types. The words themselves have plain seconds, as the contract stores them.

use std::time::Duration;

use iono_bindings::LeaseWords;
use iono_time::Timestamp;

/// The times of a lease, by the chain's clock.
pub trait LeaseTimes {
    /// When the paid time ends. For a pending lease, this is the deadline for its confirmation.
    fn end(&self) -> Timestamp;

    /// The paid time, extensions included.
    fn duration(&self) -> Duration;

    /// The time up to which the lease is settled; [`Timestamp::EPOCH`] while it is pending.
    fn settled_to(&self) -> Timestamp;

    /// When the lease was paused or closed; `None` if it is neither.
    fn stopped_at(&self) -> Option<Timestamp>;

    /// The time after [`Self::settled_to`] that pauses and refunds have given back.
    fn unbilled(&self) -> Duration;

    /// When the billing of a confirmed lease started.
    fn start(&self) -> Timestamp {
        self.end() - self.duration()
    }

    /// The time up to which the tenant owes nothing: all before it is settled or was given back.
    fn free_until(&self) -> Timestamp {
        self.settled_to() + self.unbilled()
    }

    /// When billing stops, unless the lease changes: at its pause or its close, or else at its end.
    fn billed_until(&self) -> Timestamp {
        self.stopped_at().unwrap_or(self.end())
    }
}

impl LeaseTimes for LeaseWords {
    fn end(&self) -> Timestamp {
        Timestamp::from_secs(self.end)
    }

    fn duration(&self) -> Duration {
        Duration::from_secs(self.duration.into())
    }

    fn settled_to(&self) -> Timestamp {
        Timestamp::from_secs(self.settled_to)
    }

    fn stopped_at(&self) -> Option<Timestamp> {
        (self.stopped_at != 0).then_some(Timestamp::from_secs(self.stopped_at))
    }

    fn unbilled(&self) -> Duration {
        Duration::from_secs(self.unbilled.into())
    }
}
