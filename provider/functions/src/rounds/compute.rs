//! Has the runner compute this node's answer to a call.

use std::time::Duration;

use iono_rounds::Answer;

use super::job::{Job, Origin};
use crate::database::position_after;
use crate::readiness::Readiness;
use crate::version::Version;

/// The pause between two attempts to reach the runner.
const RETRY_PAUSE: Duration = Duration::from_millis(500);

/// Tries until the runner answers. The round drops this future when it ends.
pub(super) async fn answer(version: &Version, readiness: &Readiness, job: &Job, max_output: usize) -> Answer {
    let call = &job.call;
    let write = match job.origin {
        Origin::Request { block } if version.is_database() => Some(position_after(call, block)),
        _ => None,
    };
    let request = iono_runner_api::Call {
        id: call.id().0,
        time: call.time,
        input: job.input.to_vec(),
        max_output,
        write,
    };
    loop {
        if let Some(workload) = readiness.workload() {
            if let Some(write) = write {
                // Another task applies the writes in their order. The runner then repeats its stored answer.
                workload.wait_for_write(write.count).await;
            }
            match workload.runner.call(&request).await {
                Ok(answer) => return for_round(answer),
                Err(error) => tracing::debug!(call = %call.id(), %error, "the runner does not answer"),
            }
        }
        tokio::time::sleep(RETRY_PAUSE).await;
    }
}

fn for_round(answer: iono_runner_api::Answer) -> Answer {
    let is_error = answer.output.is_err();
    let output = answer.output.unwrap_or_else(|failure| failure.to_string().into_bytes());
    Answer { is_error, output: output.into(), units: answer.units, requests: answer.requests }
}
