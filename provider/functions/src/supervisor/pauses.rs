//! Pauses for functions and versions that cannot be read, so that they hold up no other.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use alloy::primitives::B256;
use anyhow::Result;

const FIRST_PAUSE: Duration = Duration::from_millis(500);
/// Longest pause after failures. Each failure doubles the pause up to this length.
const MAX_PAUSE: Duration = Duration::from_secs(60);
/// A failure is forgotten after this time, so the next one has the first pause again.
const FAILURE_MEMORY: Duration = Duration::from_secs(120);

#[derive(Default)]
pub(super) struct Pauses {
    by_id: HashMap<B256, Pause>,
}

#[derive(Clone, Copy)]
struct Pause {
    since: Instant,
    length: Duration,
}

impl Pauses {
    /// Reads a function or a version, unless its id has a pause. `None` during a pause, and after a failure.
    pub(super) async fn attempt<T>(&mut self, id: B256, read: impl Future<Output = Result<T>>) -> Option<T> {
        self.by_id.retain(|_, pause| pause.since.elapsed() < FAILURE_MEMORY);
        let last = self.by_id.get(&id).copied();
        if last.is_some_and(|pause| pause.since.elapsed() < pause.length) {
            return None;
        }
        match read.await {
            Ok(value) => Some(value),
            Err(error) => {
                tracing::debug!(%id, error = format!("{error:#}"), "a function cannot be read yet");
                let length = last.map_or(FIRST_PAUSE, |pause| MAX_PAUSE.min(2 * pause.length));
                self.by_id.insert(id, Pause { since: Instant::now(), length });
                None
            }
        }
    }
}
