//! Counts visitors' requests, so that the controller can scale by them.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

/// The requests of admitted visitors. Probes and repeated attempts do not count.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct Load {
    /// Requests that replicas work on now. Streams and WebSockets count while they are open.
    pub in_flight: usize,
    /// Requests that wait for a replica now.
    pub waiting: usize,
    /// The mean number of requests in flight or waiting, since the load was last taken.
    pub mean: f64,
    /// The highest number of requests in flight or waiting, since the load was last taken.
    pub peak: usize,
    /// The time since the last request ended, or since the start. It is zero while there is one.
    pub idle_for: Duration,
    /// The number of requests since the gateway's start.
    pub requests: u64,
}

#[derive(Debug)]
struct Counts {
    /// The number of requests that are in flight or waiting.
    present: usize,
    waiting: usize,
    requests: u64,
    changed_at: Instant,
    period: Period,
}

/// The time since the load was last taken.
#[derive(Debug)]
struct Period {
    began: Instant,
    peak: usize,
    /// The sum of the time that requests were present, up to `summed_until`.
    request_seconds: f64,
    summed_until: Instant,
}

impl Period {
    fn begin(present: usize, now: Instant) -> Self {
        Self { began: now, peak: present, request_seconds: 0.0, summed_until: now }
    }

    fn sum_until(&mut self, present: usize, now: Instant) {
        self.request_seconds += present as f64 * (now - self.summed_until).as_secs_f64();
        // Another thread may have read the clock later, and got the lock sooner.
        self.summed_until = now.max(self.summed_until);
    }
}

impl Counts {
    fn new(now: Instant) -> Self {
        Self { present: 0, waiting: 0, requests: 0, changed_at: now, period: Period::begin(0, now) }
    }

    fn set_present(&mut self, present: usize, now: Instant) {
        self.period.sum_until(self.present, now);
        self.period.peak = present.max(self.period.peak);
        self.present = present;
        self.changed_at = now;
    }

    fn arrive(&mut self, now: Instant) {
        self.requests += 1;
        self.set_present(self.present + 1, now);
    }

    fn leave(&mut self, now: Instant) {
        self.set_present(self.present - 1, now);
    }

    fn load(&mut self, now: Instant) -> Load {
        self.period.sum_until(self.present, now);
        let seconds = (now - self.period.began).as_secs_f64();
        Load {
            in_flight: self.present - self.waiting,
            waiting: self.waiting,
            mean: if seconds > 0.0 { self.period.request_seconds / seconds } else { self.present as f64 },
            peak: self.period.peak,
            idle_for: if self.present == 0 { now - self.changed_at } else { Duration::ZERO },
            requests: self.requests,
        }
    }

    fn take(&mut self, now: Instant) -> Load {
        let load = self.load(now);
        self.period = Period::begin(self.present, now);
        load
    }
}

/// The counts of one gateway. Its clones share them.
#[derive(Debug, Clone)]
pub(crate) struct LoadMeter(Arc<Mutex<Counts>>);

impl LoadMeter {
    pub(crate) fn new() -> Self {
        Self(Arc::new(Mutex::new(Counts::new(Instant::now()))))
    }

    pub(crate) fn begin_visit(&self, now: Instant) -> Visit {
        self.0.lock().arrive(now);
        Visit(self.clone())
    }

    /// Reads the load without beginning a new period.
    pub(crate) fn peek(&self) -> Load {
        self.0.lock().load(Instant::now())
    }

    pub(crate) fn take(&self) -> Load {
        self.0.lock().take(Instant::now())
    }
}

/// A request. It counts until this is dropped.
#[derive(Debug)]
pub(crate) struct Visit(LoadMeter);

impl Visit {
    /// Counts the request as waiting, unless `max_waiting` others do.
    pub(crate) fn begin_waiting(&self, max_waiting: usize) -> Option<Waiting<'_>> {
        let LoadMeter(counts) = &self.0;
        let mut locked = counts.lock();
        if locked.waiting >= max_waiting {
            return None;
        }
        locked.waiting += 1;
        Some(Waiting { counts, is_first: locked.waiting == 1 })
    }
}

impl Drop for Visit {
    fn drop(&mut self) {
        let now = Instant::now();
        let LoadMeter(counts) = &self.0;
        counts.lock().leave(now);
    }
}

/// A request counts as waiting until this is dropped.
#[derive(Debug)]
pub(crate) struct Waiting<'a> {
    counts: &'a Mutex<Counts>,
    /// Whether no other request was waiting when this one began to.
    pub(crate) is_first: bool,
}

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        self.counts.lock().waiting -= 1;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requests_between_two_looks_are_not_missed() {
        let start = Instant::now();
        let at = |second| start + Duration::from_secs(second);
        let mut counts = Counts::new(start);
        counts.arrive(at(1));
        counts.arrive(at(2));
        counts.leave(at(3));
        counts.leave(at(5));
        let idle_for = Duration::from_secs(5);
        assert_eq!(
            counts.take(at(10)),
            Load { mean: 0.5, peak: 2, idle_for, requests: 2, ..Load::default() }
        );

        counts.arrive(at(15));
        let one = Load { in_flight: 1, peak: 1, requests: 3, ..Load::default() };
        assert_eq!(counts.take(at(20)), Load { mean: 0.5, ..one });
        assert_eq!(counts.take(at(30)), Load { mean: 1.0, ..one });
    }
}
