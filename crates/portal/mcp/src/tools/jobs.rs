//! The tools of jobs.

use std::io::Read as _;
use std::path::PathBuf;
use std::time::Duration;

use iono_client::{ErrorContext as _, ErrorKind, Result};
use iono_operations::Operations;
use rmcp::model::JsonObject;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Value, json};

use super::Nothing;
use crate::calls::ANSWER_TIME;
use crate::effect::Effect;
use crate::reply::{MAX_TEXT_BYTES, Reply, Subject, tail};
use crate::target::OwnJob;
use crate::tool::Tool;

/// How long `get_job` waits, so that it has its result before its answer is due.
const MAX_WAIT: Duration = ANSWER_TIME.saturating_sub(Duration::from_secs(5));
const MAX_LISTED_OUTPUTS: usize = 100;

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct WhichLog {
    /// The task of an array whose log is shown; by default the first that has failed, or 0.
    task: Option<u32>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct OutputFile {
    /// The file's path in the output folder.
    path: PathBuf,
}

pub(super) fn all() -> Vec<Tool> {
    vec![
        Tool::with_progress(
            "run_job",
            Effect::SpendsAndDestroys,
            "Rents a machine, runs a command in an image, fetches its outputs and closes the lease. This waits for up \
             to 40 seconds; call get_job while the state is `running`. Paths are relative to the shared folder, and \
             `outputs` replaces files there. Times are in seconds, and amounts in whole tokens.",
            |operations, (), request, progress| async move {
                let id = operations.start_job(request).await?.status.summary.job;
                progress.start(Subject::Job(id.clone()), json!({"job": id, "state": "running"}));
                report(&operations, &id, None, Duration::MAX).await
            },
        ),
        Tool::new(
            "get_job",
            Effect::Reads,
            "Waits for up to 35 seconds for a job's end, and returns its state, its cost and the end of its log.",
            |operations, OwnJob(id), WhichLog { task }| async move {
                report(&operations, &id, task, MAX_WAIT).await
            },
        ),
        Tool::new(
            "read_job_output",
            Effect::Reads,
            "The first 16 KiB of an output file, as text.",
            |operations, OwnJob(id), OutputFile { path }| async move { read_output(&operations, &id, path) },
        ),
        Tool::new(
            "stop_job",
            Effect::Destroys,
            "Stops a job's command, fetches what it has written, and closes its leases.",
            |operations, OwnJob(id), Nothing {}| async move {
                operations.stop_job(&id).await?;
                report(&operations, &id, None, MAX_WAIT).await
            },
        ),
    ]
}

/// Whether a call names inputs of which one was written within this time.
pub(crate) fn has_new_input(operations: &Operations, arguments: &JsonObject, within: Duration) -> bool {
    #[derive(Deserialize)]
    struct Inputs {
        directory: Option<PathBuf>,
        inputs: Vec<PathBuf>,
    }
    let named = Inputs::deserialize(Value::Object(arguments.clone()));
    named.is_ok_and(|named| operations.has_new_input(named.directory.as_deref(), &named.inputs, within))
}

/// The job after up to `wait` for its end.
pub(crate) async fn report(
    operations: &Operations,
    id: &str,
    task: Option<u32>,
    wait: Duration,
) -> Result<Reply> {
    let job = operations.job(id, wait).await?;
    let summary = &job.status.summary;
    let task = task.or(summary.failed.first().map(|result| result.task)).unwrap_or(0);
    // A task that has written nothing has no file.
    let log = std::fs::read(operations.job_store().log_file(id, task)?).unwrap_or_default();
    let folder = operations.job_output_folder(id)?;
    let outputs = iono_jobs::output_files(&folder).take(MAX_LISTED_OUTPUTS);
    let outputs: Vec<String> = outputs.map(|path| path.to_string_lossy().into_owned()).collect();
    let failures: Vec<String> =
        summary.failed.iter().take(MAX_LISTED_OUTPUTS).map(ToString::to_string).collect();

    let facts = json!({
        "job": id,
        "state": summary.state,
        "tasks": summary.tasks,
        "done": summary.done,
        "failed": summary.failed.len(),
        "cost": summary.cost,
        "token": summary.token,
    });
    let written_by_others = json!({
        "log": tail(&log),
        "outputs": outputs,
        "failures": failures,
        "error": job.status.error,
        "warnings": job.warnings,
    });
    let reply = Reply::new(facts)?.with_untrusted(written_by_others)?;
    Ok(if job.status.is_active() { reply } else { reply.showing_end_of(Subject::Job(id.to_owned())) })
}

fn read_output(operations: &Operations, id: &str, name: PathBuf) -> Result<Reply> {
    let path = iono_operations::output_file(id, Some(&operations.job_output_folder(id)?), &name)?;
    let failure = format!("cannot read {}", name.display());
    let file = std::fs::File::open(path).or_fail(ErrorKind::Failed, &failure)?;
    let bytes = file.metadata().or_fail(ErrorKind::Failed, &failure)?.len();
    let mut start = Vec::new();
    file.take(MAX_TEXT_BYTES as u64).read_to_end(&mut start).or_fail(ErrorKind::Failed, &failure)?;
    Reply::new(json!({"bytes": bytes}))?.with_untrusted(json!({"text": String::from_utf8_lossy(&start)}))
}
