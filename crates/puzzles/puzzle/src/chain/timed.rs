//! Works on a chain for some time, and asks Linux how much processor time the thread got.

use std::time::{Duration, Instant};

use nix::sys::resource::{UsageWho, getrusage};

use super::{Chain, Work, chain_salt, results};
use crate::hash::Hash;
use crate::tree::Tree;

impl Chain {
    /// Works until `end`, or until `goes_on` says no for the steps so far, in a thread of its own.
    pub(crate) fn work<W: Work>(
        work: &mut W,
        salt: &Hash,
        number: usize,
        end: Instant,
        goes_on: impl Fn(u64) -> bool,
    ) -> Self {
        let salt = chain_salt(salt, number);
        let mut segments = Tree::default();
        while Instant::now() < end
            && goes_on((segments.leaves().len() * W::STEPS) as u64)
            && let Some(results) = results(work, &segments.next_key(&salt))
        {
            segments.push(results.root());
        }
        Self { segments, busy: processor_time() }
    }
}

/// Time that the processor gave to this thread.
fn processor_time() -> Duration {
    getrusage(UsageWho::RUSAGE_THREAD).map_or(Duration::ZERO, |usage| {
        let time = usage.user_time() + usage.system_time();
        Duration::from_micros(time.tv_sec().unsigned_abs() * 1_000_000 + time.tv_usec().unsigned_abs())
    })
}
