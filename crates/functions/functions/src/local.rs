//! Runs a function on this machine as each of its nodes would, without a chain.

mod process;

use std::time::Instant;

use alloy::primitives::{Bytes, keccak256};
use iono_client::{ErrorContext as _, ErrorKind, Result};
use iono_rounds::{Deviation, quorum};
use iono_runner_api::{Call, MAX_BYTES, Position};
use serde::Serialize;

use crate::definition::{Code, Definition};
use crate::project::Project;
pub use process::LocalRunner;

/// How many bytes before the first difference of two runs are shown, and how many from there on.
const SHOWN_BYTES_BEFORE: usize = 16;
const SHOWN_BYTES_AFTER: usize = 24;

/// One run of the code on this machine.
#[derive(Debug, Clone, Serialize)]
pub struct Run {
    /// The output; `None` after an error.
    pub output: Option<Bytes>,
    /// The error; `None` if there is an output.
    pub error: Option<String>,
    /// The units of time that the bill counts, of about a millisecond each.
    pub units: u32,
    /// The number of outbound requests.
    pub requests: u32,
    /// How long the run took on this machine.
    pub milliseconds: f64,
}

/// What the nodes would do.
#[derive(Debug, Clone, Serialize)]
pub struct Trial {
    /// One run for each node.
    pub runs: Vec<Run>,
    /// The most runs that agree.
    pub agreeing: usize,
    /// How many runs have to agree for a result.
    pub quorum: usize,
    /// Where the first two runs that differ do so.
    pub difference: Option<String>,
}

impl Project {
    /// Runs a project that is built once for each node, with the same call. The function's log goes to stderr.
    pub async fn try_call(&self, input: &[u8]) -> Result<Trial> {
        let definition = self.definition()?;
        let secrets = self.secrets()?;
        let id = keccak256(input).0;
        let is_database = definition.code == Code::Database;
        let write = is_database.then_some(Position { count: 1, hash: id, block: 0 });
        let call =
            Call { id, time: iono_time::unix_now(), input: input.to_vec(), max_output: MAX_BYTES, write };
        let mut runs = Vec::new();
        let mut previous: Option<LocalRunner> = None;
        for (node, own_secrets) in secrets.iter().enumerate() {
            // Nodes with the same secrets share a runner, since compiling takes long. A database would only repeat
            // its stored answer.
            let can_share = !is_database && node > 0 && secrets[node - 1] == *own_secrets;
            let local = match previous.take().filter(|_| can_share) {
                Some(local) => local,
                None => LocalRunner::start(self, &definition, own_secrets).await?,
            };
            let started = Instant::now();
            let answer =
                local.runner.call(&call).await.or_fail(ErrorKind::Workload, "the runner does not answer")?;
            runs.push(Run {
                error: answer.output.as_ref().err().map(ToString::to_string),
                output: answer.output.ok().map(Bytes::from),
                units: answer.units,
                requests: answer.requests,
                milliseconds: started.elapsed().as_secs_f64() * 1_000.0,
            });
            previous = Some(local);
        }
        Ok(Trial {
            agreeing: agreeing(&definition, &runs),
            quorum: quorum(runs.len()),
            difference: difference(&runs),
            runs,
        })
    }

    /// Starts the function's code on this machine, with the secrets of its first node.
    pub async fn start_locally(&self) -> Result<LocalRunner> {
        LocalRunner::start(self, &self.definition()?, &self.secrets()?[0]).await
    }
}

/// The largest number of runs that are equal, or that are within the deviation of their median.
fn agreeing(definition: &Definition, runs: &[Run]) -> usize {
    let count_equal =
        |one: &Run| runs.iter().filter(|run| run.output == one.output && run.error == one.error).count();
    let most_equal = runs.iter().map(count_equal).max().unwrap_or(0);
    let Some(deviation) = definition.deviation else { return most_equal };

    let outputs: Vec<&[u8]> =
        runs.iter().filter_map(|run| run.output.as_ref()).map(|output| &output[..]).collect();
    let Some(median) = Deviation::median(&outputs) else { return most_equal };
    let near_median = outputs.iter().filter(|output| deviation.allows(&median, output)).count();
    most_equal.max(near_median)
}

/// Shows where the first run differs from the first one that is not equal to it.
fn difference(runs: &[Run]) -> Option<String> {
    let first = error_or_output(&runs[0]);
    let (index, other) = runs.iter().map(error_or_output).enumerate().find(|(_, other)| *other != first)?;
    let at = first.iter().zip(other).take_while(|(a, b)| a == b).count();
    let excerpt = |bytes: &[u8]| {
        let start = at.saturating_sub(SHOWN_BYTES_BEFORE);
        let end = bytes.len().min(at + SHOWN_BYTES_AFTER);
        bytes[start..end].escape_ascii().to_string()
    };
    let number = index + 1;
    Some(format!(
        "runs 1 and {number} differ at byte {at}: \"{}\" and \"{}\"",
        excerpt(first),
        excerpt(other)
    ))
}

fn error_or_output(run: &Run) -> &[u8] {
    match (&run.error, &run.output) {
        (Some(error), _) => error.as_bytes(),
        (None, Some(output)) => output,
        (None, None) => &[],
    }
}
