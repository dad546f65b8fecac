//! Requests about jobs. Their files come in the request and stay in the server's folder, so no other file of this machine
//! can be read or written.

use std::collections::{BTreeMap, HashMap};
use std::path::{Component, Path as LocalPath, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::Json;
use axum::body::Bytes;
use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use axum::response::Response;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use iono_client::{Error, ErrorContext as _, ErrorKind, Result, U256};
use iono_jobs::{
    Array, Job, JobEvent, JobPath, JobSpec, JobState, Observer, RunMode, RunOptions, Stream, Summary,
    TaskRange,
};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use super::{Server, parse};
use crate::job_files;
use crate::refusal::{Answered, Refusal};

const MAX_WAIT_SECONDS: u64 = 600;
const WAIT_INTERVAL: Duration = Duration::from_millis(250);
/// The output folder in the working directory.
const OUTPUTS: &str = "out";

/// Why jobs have stopped, by their ids.
pub(super) type Failures = Mutex<HashMap<String, Error>>;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct JobRequest {
    image: String,
    command: Vec<String>,
    budget: String,
    #[serde(default)]
    env: BTreeMap<String, String>,
    /// In Base64, by their paths in the working directory.
    #[serde(default)]
    files: BTreeMap<PathBuf, String>,
    cpus: Option<f64>,
    memory: Option<String>,
    disk: Option<String>,
    gpu: Option<String>,
    gpus: Option<u32>,
    nodes: Option<u32>,
    array: Option<TaskRange>,
    parallel: Option<u32>,
    retries: Option<u32>,
    timeout: Option<u32>,
    max_rate: Option<String>,
}

#[derive(Serialize)]
pub(super) struct JobView {
    #[serde(flatten)]
    summary: Summary,
    error: Option<Error>,
}

/// Ignores a job's progress, since callers read its summary and logs.
struct Unobserved;

impl Observer for Unobserved {
    fn event(&self, _: JobEvent) {}
    fn output(&self, _: u32, _: Stream, _: &[u8]) {}
}

impl JobRequest {
    /// Writes the files into a new folder.
    fn into_spec(self, server: &Server, folder: &LocalPath) -> Result<JobSpec> {
        let array = self
            .array
            .map(Array::new)
            .map(|array| Array { parallel: self.parallel.unwrap_or(array.parallel), ..array });
        let mut spec = JobSpec::new(self.image, self.command, array);
        let inputs = folder.join("in");
        for (name, base64) in &self.files {
            write_input(&inputs, name, base64)?;
        }
        if !self.files.is_empty() {
            spec.inputs.push(JobPath::at(inputs, ""));
        }
        spec.uses_gitignore = false;
        spec.output = Some(JobPath::at(folder.join(OUTPUTS), OUTPUTS));
        spec.size.set(self.cpus.map(|cpus| cpus.to_string()), self.memory, self.disk, self.gpu, self.gpus);
        spec.env = self.env;
        spec.timeout = self.timeout;
        spec.nodes = self.nodes.unwrap_or(spec.nodes);
        spec.retries = self.retries.unwrap_or(spec.retries);
        spec.terms.budget = Some(self.budget);
        spec.terms.max_rate = self.max_rate;
        spec.terms.token = Some(server.token.id.to_string());
        Ok(spec)
    }
}

/// Writes a file of a request below `inputs`.
fn write_input(inputs: &LocalPath, name: &LocalPath, base64: &str) -> Result<()> {
    let file = format!("the file `{}`", name.display());
    let mut parts = name.components().filter(|part| *part != Component::CurDir);
    if !parts.clone().all(|part| matches!(part, Component::Normal(_))) {
        return Err(Error::new(ErrorKind::Usage, format!("{file} is outside of the working directory")));
    }
    if parts.next() == Some(Component::Normal(OUTPUTS.as_ref())) {
        let why = format!("{file} is in the output folder, which each task gets empty");
        return Err(Error::new(ErrorKind::Usage, why));
    }
    let content = STANDARD.decode(base64).or_fail(ErrorKind::Usage, &file)?;
    let path = inputs.join(name);
    let doing = format!("cannot write {file}");
    std::fs::create_dir_all(path.parent().unwrap_or(inputs)).or_fail(ErrorKind::Failed, &doing)?;
    std::fs::write(&path, content).or_fail(ErrorKind::Failed, &doing)
}

/// Answers as soon as the job exists. A task of its own keeps the spending right also if the caller is gone.
pub(super) async fn start(
    State(server): State<Arc<Server>>,
    body: Bytes,
) -> Result<(StatusCode, Json<JobView>), Refusal> {
    let request = parse(&body)?;
    let (started, answer) = tokio::sync::oneshot::channel();
    let shared = Arc::clone(&server);
    server.running_jobs.spawn(async move {
        match create(&shared, request).await {
            Ok(funded) => {
                drop(started.send(Ok(funded.job.id().to_owned())));
                run(&shared, funded).await;
            }
            Err(error) => drop(started.send(Err(error))),
        }
    });
    let id = answer.await.or_fail(ErrorKind::Failed, "the job broke off")??;
    Ok((StatusCode::ACCEPTED, Json(view(&server, server.store.summary(&id)?))))
}

/// A job whose budget is reserved from the server's limit.
struct FundedJob {
    job: Job,
    budget: U256,
}

async fn create(server: &Server, request: JobRequest) -> Result<FundedJob> {
    let budget = server.token.parse(&request.budget)?;
    let folder = server.files.join(format!("{:016x}", rand::random::<u64>()));
    server.spending.reserve(budget)?;
    let created = match request.into_spec(server, &folder) {
        Ok(spec) => server.store.create(&server.client, spec).await,
        Err(error) => Err(error),
    };
    if created.is_err() {
        server.spending.release(budget);
        drop(std::fs::remove_dir_all(&folder));
    }
    Ok(FundedJob { job: created?, budget })
}

/// Runs a job to its end, and gives back the part of its budget that it has not spent.
async fn run(server: &Server, FundedJob { job, budget }: FundedJob) {
    let options = RunOptions {
        mode: RunMode::Finish,
        observer: Box::new(Unobserved),
        terminal: None,
        budget: None,
        buckets: None,
    };
    if let Err(error) = job.run(&server.client, options, server.stop.cancelled()).await {
        server.failures.lock().insert(job.id().to_owned(), error);
    }
    server.spending.release(budget.saturating_sub(job.summary().cost.units));
}

fn view(server: &Server, summary: Summary) -> JobView {
    JobView { error: server.failures.lock().get(&summary.job).cloned(), summary }
}

pub(super) async fn list(State(server): State<Arc<Server>>) -> Json<Vec<JobView>> {
    Json(server.store.list().into_iter().flatten().map(|summary| view(&server, summary)).collect())
}

#[derive(Deserialize)]
pub(super) struct Wait {
    #[serde(default)]
    wait: u64,
}

pub(super) async fn show(
    State(server): State<Arc<Server>>,
    Path(id): Path<String>,
    Query(query): Query<Wait>,
) -> Answered<JobView> {
    let until = Instant::now() + Duration::from_secs(query.wait.min(MAX_WAIT_SECONDS));
    loop {
        let summary = server.store.summary(&id)?;
        if summary.state != JobState::Running || Instant::now() >= until {
            return Ok(Json(view(&server, summary)));
        }
        tokio::time::sleep(WAIT_INTERVAL).await;
    }
}

pub(super) async fn cancel(State(server): State<Arc<Server>>, Path(id): Path<String>) -> Answered<JobView> {
    let job = server.store.take_over(&id).await?;
    job.cancel(&server.client).await?;
    Ok(Json(view(&server, job.summary())))
}

pub(super) async fn log(
    State(server): State<Arc<Server>>,
    Path((id, task)): Path<(String, u32)>,
) -> Result<Response, Refusal> {
    Ok(job_files::log(&server.store, &id, task).await?)
}

pub(super) async fn outputs(
    State(server): State<Arc<Server>>,
    Path(id): Path<String>,
) -> Answered<Vec<PathBuf>> {
    Ok(Json(iono_jobs::output_files(&output_folder(&server, &id)?).collect()))
}

pub(super) async fn output(
    State(server): State<Arc<Server>>,
    Path((id, name)): Path<(String, PathBuf)>,
) -> Result<Response, Refusal> {
    Ok(job_files::output(&id, Some(&output_folder(&server, &id)?), &name).await?)
}

fn output_folder(server: &Server, id: &str) -> Result<PathBuf> {
    let folder = server.store.summary(id)?.output.filter(|folder| folder.starts_with(&server.files));
    folder.ok_or_else(|| {
        Error::new(
            ErrorKind::NotFound,
            format!("job {id} was not started by a request, so its outputs are not served"),
        )
    })
}
