//! Has the runner compute this node's answer to a call.

use std::time::Duration;

use iono_function_protocol::definition::{Code, Definition};
use iono_rounds::NodeResult;

use super::job::{Job, Origin};
use crate::database::position_after;
use crate::outbound::Share;
use crate::readiness::Readiness;

/// The pause between two attempts to reach the runner.
const RETRY_PAUSE: Duration = Duration::from_millis(500);

/// Runs the function's code for a call. Nobody can send a trigger again, so one that fails because other calls have
/// used up the outbound limit runs once more. The round drops this future when it ends.
pub(super) async fn answer(
    definition: &Definition,
    readiness: &Readiness,
    job: &Job,
    share: Option<Share>,
    max_output: usize,
) -> NodeResult {
    let first = run(definition, readiness, job, max_output).await;
    let Some(share) = share else { return first };
    share.note_requests(first.requests);
    // A definition of format 1 is not run again. The idempotency keys of its outbound requests may differ between two
    // runs, so a server could act on one request twice.
    if !first.is_error || definition.is_first_format() || !share.was_crowded_out(first.requests) {
        return first;
    }
    let second = share.run_alone(Box::pin(run(definition, readiness, job, max_output))).await;
    share.note_requests(second.requests);
    second
}

/// Sends a call to the runner, and retries until the runner answers.
async fn run(definition: &Definition, readiness: &Readiness, job: &Job, max_output: usize) -> NodeResult {
    let has_hosts = !definition.hosts.is_empty();
    let call = &job.call;
    let write = match job.origin {
        Origin::Request { block } if definition.code == Code::Database => Some(position_after(call, block)),
        _ => None,
    };
    let request = iono_runner_api::Call {
        id: job.id_for_code(has_hosts).0,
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
            match definition.run(&workload.runner, call.account.caller, &request).await {
                Ok(outcome) => return for_round(outcome.answer),
                Err(error) => tracing::debug!(call = %call.id(), %error, "the runner does not answer"),
            }
        }
        tokio::time::sleep(RETRY_PAUSE).await;
    }
}

fn for_round(answer: iono_runner_api::CallResponse) -> NodeResult {
    let is_error = answer.output.is_err();
    let output = answer.output.unwrap_or_else(|failure| failure.to_string().into_bytes());
    NodeResult { is_error, output: output.into(), units: answer.units, requests: answer.requests }
}
