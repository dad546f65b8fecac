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

/// One run.
#[derive(Debug, Clone, Serialize)]
pub struct Run {
    /// The output; `None` after an error.
    pub output: Option<Bytes>,
    /// The error.
    pub error: Option<String>,
    /// About a millisecond each; the bill counts them.
    pub units: u32,
    /// Outbound requests.
    pub requests: u32,
    /// What it took here.
    pub milliseconds: f64,
}

/// What the nodes would do.
#[derive(Debug, Clone, Serialize)]
pub struct Trial {
    /// One for each node.
    pub runs: Vec<Run>,
    /// The most runs that agree.
    pub agreeing: usize,
    /// How many have to.
    pub quorum: usize,
    /// Where the first two runs that differ do so.
    pub difference: Option<String>,
}

impl Project {
    /// Runs a project that is built once for each node, with the same call. The function's log goes to stderr.
    pub async fn try_call(&self, input: &[u8]) -> Result<Trial> {
        let (definition, secrets) = (self.definition()?, self.secrets()?);
        let (id, time) = (keccak256(input).0, iono_identity::unix_now());
        let write = (definition.code == Code::Database).then_some(Position { count: 1, hash: id, block: 0 });
        let call = Call { id, time, input: input.to_vec(), max_output: MAX_BYTES, write };
        let (mut runs, mut running) = (Vec::new(), None::<LocalRunner>);
        for (node, own) in secrets.iter().enumerate() {
            // Nodes with the same secrets share a runner, since compiling takes long.
            let local = match running.take().filter(|_| write.is_none() && secrets[node - 1] == *own) {
                Some(local) => local,
                None => LocalRunner::start(self, &definition, own).await?,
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
            running = Some(local);
        }
        Ok(Trial {
            agreeing: agreeing(&definition, &runs),
            quorum: quorum(runs.len()),
            difference: difference(&runs),
            runs,
        })
    }

    /// Starts it as its first node would.
    pub async fn start_locally(&self) -> Result<LocalRunner> {
        LocalRunner::start(self, &self.definition()?, &self.secrets()?[0]).await
    }
}

fn agreeing(definition: &Definition, runs: &[Run]) -> usize {
    let equal =
        |one: &Run| runs.iter().filter(|run| (&run.output, &run.error) == (&one.output, &one.error)).count();
    let outputs: Vec<&[u8]> =
        runs.iter().filter_map(|run| run.output.as_ref().map(|output| &output[..])).collect();
    let near = definition
        .deviation
        .zip(Deviation::median(&outputs))
        .map(|(deviation, median)| outputs.iter().filter(|output| deviation.allows(&median, output)).count());
    runs.iter().map(equal).chain(near).max().unwrap_or(0)
}

fn difference(runs: &[Run]) -> Option<String> {
    let bytes = |run: &Run| {
        run.error.clone().map(String::into_bytes).or(run.output.clone().map(Vec::from)).unwrap_or_default()
    };
    let first = bytes(&runs[0]);
    let (number, other) = runs.iter().map(bytes).enumerate().find(|(_, other)| *other != first)?;
    let at = first.iter().zip(&other).take_while(|(a, b)| a == b).count();
    let around =
        |bytes: &[u8]| bytes[at.saturating_sub(16)..bytes.len().min(at + 24)].escape_ascii().to_string();
    Some(format!(
        "runs 1 and {} differ at byte {at}: \"{}\" and \"{}\"",
        number + 1,
        around(&first),
        around(&other)
    ))
}
