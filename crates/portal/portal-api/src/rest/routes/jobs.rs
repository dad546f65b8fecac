//! The requests about jobs.

use std::path::Path;
use std::time::Duration;

use axum::http::Method;
use iono_client::Result;
use iono_operations::Operations;
use schemars::JsonSchema;
use serde::Deserialize;

use crate::job_files;
use crate::rest::answer::{Accepted, Binary, Json, Lines};
use crate::rest::api::Api;
use crate::rest::input::{Body, Job, OutputPath, Query, Task};

const MAX_WAIT_SECONDS: u64 = 600;

#[derive(Deserialize, JsonSchema)]
struct Waiting {
    /// The seconds for which the answer waits for the job's end. More than 600 count as 600.
    #[serde(default)]
    wait: u64,
}

pub(super) fn add(api: &mut Api) {
    add_life(api);
    add_results(api);
    add_other_computers(api);
}

fn add_life(api: &mut Api) {
    api.add(
        (Method::GET, "/v1/jobs"),
        "listJobs",
        "The jobs of this machine, oldest first",
        |operations, ()| async move { Ok(Json(operations.jobs().await)) },
    );
    api.add((Method::POST, "/v1/jobs"), "createJob", "Start a job", |operations, Body(request)| async move {
        operations.start_job(request).await.map(Accepted)
    });
    api.add(
        (Method::GET, "/v1/jobs/{job}"),
        "getJob",
        "A job's state, results and cost",
        |operations, (Job(job), Query(Waiting { wait }))| async move {
            operations.job(&job, Duration::from_secs(wait.min(MAX_WAIT_SECONDS))).await.map(Json)
        },
    );
    api.add(
        (Method::POST, "/v1/jobs/{job}/resume"),
        "resumeJob",
        "Continue a job that no process runs",
        |operations, (Job(job), Body(request))| async move {
            operations.resume_job(&job, request).await.map(Accepted)
        },
    );
    api.add(
        (Method::POST, "/v1/jobs/{job}/stop"),
        "stopJob",
        "Stop the command, fetch its outputs, and close the leases",
        |operations, Job(job)| async move { operations.stop_job(&job).await.map(Json) },
    );
    api.add(
        (Method::DELETE, "/v1/jobs/{job}"),
        "cancelJob",
        "End a job's billing, also if outputs are not fetched",
        |operations, Job(job)| async move { operations.cancel_job(&job).await.map(Json) },
    );
    api.add(
        (Method::POST, "/v1/jobs/{job}/remove"),
        "removeJob",
        "Forget a job that is over; its outputs stay",
        |operations, Job(job)| async move { operations.remove_job(&job).await.map(Json) },
    );
}

fn add_results(api: &mut Api) {
    api.add(
        (Method::GET, "/v1/jobs/{job}/events/stream"),
        "streamJobEvents",
        "A job's progress, output and results, from its start to its end",
        |operations, Job(job)| async move { operations.job_events(&job).map(Lines) },
    );
    api.add(
        (Method::GET, "/v1/jobs/{job}/results"),
        "listJobResults",
        "The latest result of each task that has run",
        |operations, Job(job)| async move { operations.job_results(&job).map(Json) },
    );
    api.add(
        (Method::GET, "/v1/jobs/{job}/logs/{task}"),
        "getJobLog",
        "What the latest attempt of a task has written",
        |operations, (Job(job), Task(task))| async move {
            Ok(Binary(job_files::log(operations.job_store(), &job, task).await?.into_body()))
        },
    );
    api.add(
        (Method::GET, "/v1/jobs/{job}/outputs"),
        "listJobOutputs",
        "The paths of a job's output files",
        |operations, Job(job)| async move { output_names(&operations, &job).map(Json) },
    );
    api.add(
        (Method::GET, "/v1/jobs/{job}/outputs/{*path}"),
        "getJobOutput",
        "An output file",
        |operations, (Job(job), OutputPath(path))| async move {
            let folder = operations.job_output_folder(&job)?;
            Ok(Binary(job_files::output(&job, Some(&folder), Path::new(&path)).await?.into_body()))
        },
    );
}

fn add_other_computers(api: &mut Api) {
    api.add(
        (Method::GET, "/v1/jobs-elsewhere"),
        "listJobsElsewhere",
        "The jobs that other computers have started with this key",
        |operations, ()| async move { operations.jobs_elsewhere().await.map(Json) },
    );
    api.add(
        (Method::POST, "/v1/jobs/{job}/adopt"),
        "adoptJob",
        "Save another computer's job here by its id or name, to resume, stop or cancel it",
        |operations, Job(job)| async move { operations.adopt_job(&job).await.map(Json) },
    );
}

fn output_names(operations: &Operations, job: &str) -> Result<Vec<String>> {
    let folder = operations.job_output_folder(job)?;
    Ok(iono_jobs::output_files(&folder).map(|path| path.to_string_lossy().into_owned()).collect())
}
