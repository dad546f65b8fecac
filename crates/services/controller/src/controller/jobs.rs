//! Runs slow steps beside a loop, at most one for each key.

use std::collections::HashMap;
use std::hash::Hash;
use std::time::{Duration, Instant};

use tokio::task::{AbortHandle, JoinSet};
use tracing::{Instrument as _, Span};

/// Names a job.
pub(super) trait JobKey: Copy + Eq + Hash + Send + 'static {
    /// The span in which the job runs.
    fn span(self) -> Span;
}

/// The steps that run, and when each has ended last. Dropping it ends them.
pub(super) struct Jobs<Key, Outcome> {
    tasks: JoinSet<(Key, Outcome)>,
    running: HashMap<Key, AbortHandle>,
    ended: HashMap<Key, Instant>,
}

impl<Key, Outcome> Default for Jobs<Key, Outcome> {
    fn default() -> Self {
        Self { tasks: JoinSet::new(), running: HashMap::new(), ended: HashMap::new() }
    }
}

impl<Key: JobKey, Outcome: Send + 'static> Jobs<Key, Outcome> {
    /// Whether a job neither runs, nor has ended within the pause.
    pub(super) fn is_due(&self, key: Key, pause: Duration) -> bool {
        !self.is_running(key) && self.ended.get(&key).is_none_or(|at| at.elapsed() >= pause)
    }

    pub(super) fn is_running(&self, key: Key) -> bool {
        self.running.contains_key(&key)
    }

    /// Starts a job that [is due](Self::is_due).
    pub(super) fn start(&mut self, key: Key, work: impl Future<Output = Outcome> + Send + 'static) {
        // The box keeps the large future of a job from being copied on the stack while it is wrapped and spawned.
        let work = Box::pin(work);
        let task = self.tasks.spawn(async move { (key, work.await) }.instrument(key.span()));
        self.running.insert(key, task);
    }

    /// Ends and forgets the jobs that are not wanted any more.
    pub(super) fn retain(&mut self, is_wanted: impl Fn(Key) -> bool) {
        for (_, task) in self.running.extract_if(|key, _| !is_wanted(*key)) {
            task.abort();
        }
        self.ended.retain(|key, _| is_wanted(*key));
    }

    /// Waits for the next outcome. This can be cancelled without losing one.
    pub(super) async fn next(&mut self) -> Outcome {
        loop {
            match self.tasks.join_next().await {
                None => return std::future::pending().await,
                Some(Ok((key, outcome))) => {
                    if self.running.remove(&key).is_some() {
                        self.ended.insert(key, Instant::now());
                        return outcome;
                    }
                }
                // Otherwise the job would count as running for ever.
                Some(Err(error)) if error.is_panic() => std::panic::resume_unwind(error.into_panic()),
                Some(Err(_)) => {}
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    impl JobKey for &'static str {
        fn span(self) -> Span {
            Span::none()
        }
    }

    #[tokio::test]
    async fn a_job_that_hangs_holds_up_no_other() {
        let day = iono_time::days(1);
        let mut jobs = Jobs::default();
        jobs.start("hangs", std::future::pending());
        jobs.start("ends", async { 7 });
        assert_eq!(jobs.next().await, 7);
        assert!(!jobs.is_due("hangs", Duration::ZERO));
        assert!(jobs.is_due("ends", Duration::ZERO));
        assert!(!jobs.is_due("ends", day));

        jobs.retain(|_| false);
        assert!(jobs.is_due("hangs", day));
        assert!(jobs.is_due("ends", day));
    }
}
