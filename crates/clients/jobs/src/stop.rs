//! Ends a run in order on all nodes of a lease, by `stop.sh`.
//!
//! A *run* is one attempt at a task. The script signals its processes, and kills them after the job's grace period.

use std::time::Duration;

use futures::future::join_all;
use iono_client::Lease;

use crate::context::Context;
use crate::{node, scripts};

const DEFAULT_GRACE_SECONDS: u32 = 60;
/// What connecting and answering may take beside the waits of the script.
const ANSWER_TIME: Duration = Duration::from_secs(45);

/// The result of a stop. If nodes answer differently, the variant that is declared last counts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Stop {
    /// The run has its exit code.
    Ended,
    /// The run has started, and its processes cannot be found or killed.
    Stuck,
    Unanswered,
    Unstarted,
}

/// Signals the run's processes, and waits for their end.
pub(crate) async fn stop_run(context: &Context, lease: &Lease, run: u64) -> Stop {
    let grace_seconds = context.settings().stop_grace_seconds.unwrap_or(DEFAULT_GRACE_SECONDS);
    // The script waits for a checkpoint that is being written, and then for the program's handler.
    let timeout = 2 * Duration::from_secs(grace_seconds.into()) + ANSWER_TIME;
    let stop_node = |rank| node::answer_of(lease, rank, scripts::stop(run, grace_seconds), timeout);
    let answers = join_all((0..context.spec().replicas()).map(stop_node)).await;
    let stops = answers.iter().map(|answer| match answer.as_deref() {
        Ok("ended") => Stop::Ended,
        Ok("stuck") => Stop::Stuck,
        Ok("unstarted") => Stop::Unstarted,
        _ => Stop::Unanswered,
    });
    stops.max().unwrap_or(Stop::Unstarted)
}
