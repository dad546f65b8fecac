//! Runs a function on this machine as each of its nodes would, without a chain.

mod agreement;
mod fields;
mod process;
mod writes;

use std::time::Instant;

use alloy::primitives::{Address, Bytes, keccak256};
use iono_client::Result;
use iono_function_protocol::definition::Code;
use iono_function_protocol::standing::FIRST_RATE;
use iono_rounds::quorum;
use iono_runner_api::{Call, MAX_BYTES, Outcome, Position};
pub use process::LocalRunner;
use serde::Serialize;
pub use writes::Writes;

use crate::project::Project;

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

/// Who calls in a trial, and within which limit.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct TryOptions {
    /// The caller that the code sees. The default is zero, as for a trigger.
    pub caller: Address,
    /// The limit of each run's outbound requests. The default is that of a new function, or none in format 1.
    pub requests_per_minute: Option<u32>,
}

/// A trial, and what its runs have written to web APIs.
#[derive(Debug, Clone, Serialize)]
#[non_exhaustive]
pub struct TrialWithWrites {
    /// The runs and their outputs.
    #[serde(flatten)]
    pub trial: Trial,
    /// The output of each run as text, if it has declared fields.
    pub decoded: Vec<Option<String>>,
    /// What the runs have written to web APIs. It is empty for a container and for format 1, whose writes the runner
    /// does not list.
    pub writes: Vec<Writes>,
    /// A warning if a run without a limit has made more requests than a new function may.
    pub warning: Option<String>,
}

impl Project {
    /// Runs a project that is built once for each node, with the same call. The function's log goes to stderr.
    pub async fn try_call(&self, input: &[u8]) -> Result<Trial> {
        Ok(self.try_with(input, &TryOptions::default()).await?.trial)
    }

    /// As [`Project::try_call`], but it takes options, and compares the runs' writes.
    pub async fn try_with(&self, input: &[u8], options: &TryOptions) -> Result<TrialWithWrites> {
        let definition = self.definition()?;
        let secrets = self.secrets()?;
        // Format 1 has no default limit on outbound requests. Such a function may be old enough for nodes to have
        // lifted the limit of new functions, and 0.3.0 tries it without one.
        let default_limit = (!definition.is_first_format()).then_some(FIRST_RATE);
        let limit = options.requests_per_minute.or(default_limit);
        let id = keccak256(input).0;
        let is_database = definition.code == Code::Database;
        let write = is_database.then_some(Position { count: 1, hash: id, block: 0 });
        let call =
            Call { id, time: iono_time::unix_now(), input: input.to_vec(), max_output: MAX_BYTES, write };
        let mut runs = Vec::new();
        let mut writes_by_run = Vec::new();
        let mut previous: Option<LocalRunner> = None;
        for (node, own_secrets) in secrets.iter().enumerate() {
            // Nodes with the same secrets share a runner, since compiling takes long. A database needs a new runner for
            // each node: one that has applied this write would only repeat its stored answer.
            let can_share = !is_database && node > 0 && secrets[node - 1] == *own_secrets;
            let local = match previous.take() {
                Some(local) if can_share => local,
                earlier => LocalRunner::start(self, &definition, own_secrets, limit, earlier).await?,
            };
            let started = Instant::now();
            let Outcome { answer, writes } = local.run(&definition, options.caller, &call).await?;
            writes_by_run.push(writes);
            runs.push(Run {
                error: answer.output.as_ref().err().map(ToString::to_string),
                output: answer.output.ok().map(Bytes::from),
                units: answer.units,
                requests: answer.requests,
                milliseconds: started.elapsed().as_secs_f64() * 1_000.0,
            });
            previous = Some(local);
        }
        agreement::check_types(&definition, &mut runs);
        let warning = if limit.is_none() { warning_of_requests(&runs) } else { None };
        let declared = self.output_fields()?;
        let decoded = runs.iter().map(|run| fields::describe(&declared, run)).collect();
        let trial = Trial {
            agreeing: agreement::agreeing(&definition, &runs),
            quorum: quorum(runs.len()),
            difference: fields::difference(&declared, &runs).or_else(|| difference(&runs)),
            runs,
        };
        Ok(TrialWithWrites { trial, decoded, writes: writes::compare(&writes_by_run), warning })
    }

    /// Starts the function's code on this machine, with the secrets of its first node.
    pub async fn start_locally(&self) -> Result<LocalRunner> {
        LocalRunner::start(self, &self.definition()?.base, &self.secrets()?[0], None, None).await
    }
}

fn warning_of_requests(runs: &[Run]) -> Option<String> {
    let most = runs.iter().map(|run| run.requests).max().filter(|most| *most > FIRST_RATE)?;
    Some(format!(
        "a run has made {most} requests, but a new function may make {FIRST_RATE} a minute at each node; \
         --requests-per-minute {FIRST_RATE} tries that limit"
    ))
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
