//! Jobs: the requests that read and end them. The modules below start, find and run them.

mod elsewhere;
mod request;
mod run;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use futures::stream::{self, BoxStream};
use futures::{StreamExt as _, TryStreamExt as _};
use iono_client::{Error, ErrorKind, Result};
use iono_jobs::{JobState, JobStatus, JobStore, TaskResult};

pub use self::elsewhere::JobsElsewhere;
pub use self::request::{JobRequest, ResumeRequest};
use crate::feed::{Feed, JobEvent};
use crate::job_view::JobView;
use crate::limit::Subject;
use crate::operations::Operations;

/// How often the files of a job are read while a request waits for its end.
const WAIT_INTERVAL: Duration = Duration::from_millis(250);

impl Operations {
    /// Where the jobs' logs are.
    pub fn job_store(&self) -> &JobStore {
        &self.store
    }

    /// The jobs of this machine, oldest first.
    pub fn jobs(&self) -> Vec<JobView> {
        self.store.statuses().into_iter().flatten().map(|status| self.view(status)).collect()
    }

    /// A job, after up to `wait` for its end. Jobs are named by their id or their name.
    pub async fn job(&self, job: &str, wait: Duration) -> Result<JobView> {
        let mut status = match tokio::time::timeout(wait, self.status_at_rest(job)).await {
            Ok(status) => status?,
            Err(_still_running) => self.store.status(job)?,
        };
        if status.summary.state == JobState::Detached {
            // The journal's answer is better than none while the chain or a provider is away.
            drop(status.refresh(&self.client).await);
        }
        Ok(self.view(status))
    }

    /// The latest result of each task that has run.
    pub fn job_results(&self, job: &str) -> Result<Vec<TaskResult>> {
        self.store.results(job)
    }

    /// A job's events from its start to its end. A job that has not run here lately has only its saved log and results.
    pub fn job_events(self: &Arc<Self>, job: &str) -> Result<BoxStream<'static, Result<JobEvent>>> {
        let status = self.store.status(job)?;
        if let Some(feed) = self.feed_of(&status.summary.job) {
            return Ok(feed.read().map(Ok).boxed());
        }
        let operations = Arc::clone(self);
        let saved = async move { operations.saved_events(&status.summary.job).await };
        Ok(stream::once(saved).map_ok(|events| stream::iter(events).map(Ok)).try_flatten().boxed())
    }

    /// The folder with a job's outputs, if requests may read it.
    pub fn job_output_folder(&self, job: &str) -> Result<PathBuf> {
        let folder = self.store.summary(job)?.output;
        folder.filter(|folder| self.may_use_path(folder)).ok_or_else(|| {
            let why = format!("job {job} was not started by a request, so its outputs are not served");
            Error::new(ErrorKind::NotFound, why)
        })
    }

    /// Ends a job's billing. One that a process follows first gets its time to stop. What is not fetched by then is lost.
    pub async fn cancel_job(&self, job: &str) -> Result<JobView> {
        let job = self.store.take_over(job).await?;
        job.cancel(&self.client).await?;
        self.limit.settle(&Subject::Job(job.id().to_owned()), job.summary().cost.units);
        Ok(self.view(job.status()))
    }

    /// Forgets a job that is over. Its outputs stay.
    pub async fn remove_job(&self, job: &str) -> Result<JobView> {
        let job = self.store.open(job).await?;
        job.remove()?;
        let view = self.view(job.status());
        self.runs.lock().errors.remove(job.id());
        Ok(view)
    }

    /// Why the last run here of the job with this id has stopped early.
    pub fn job_error(&self, id: &str) -> Option<Error> {
        self.runs.lock().errors.get(id).cloned()
    }

    fn view(&self, status: JobStatus) -> JobView {
        JobView { error: self.job_error(&status.summary.job), status }
    }

    /// Whether a path of a saved job is one that a request could have named.
    fn may_use_path(&self, path: &Path) -> bool {
        path.starts_with(&self.folder) || self.local_access.resolve(None, path).is_ok()
    }

    fn feed_of(&self, id: &str) -> Option<Feed> {
        let runs = self.runs.lock();
        if let Some(feed) = runs.running.get(id) {
            return Some(feed.clone());
        }
        runs.ended.iter().rfind(|(ended, _)| ended == id).map(|(_, feed)| feed.clone())
    }

    /// Waits until no process runs the job.
    async fn status_at_rest(&self, job: &str) -> Result<JobStatus> {
        loop {
            let status = self.store.status(job)?;
            if status.summary.state != JobState::Running {
                return Ok(status);
            }
            tokio::time::sleep(WAIT_INTERVAL).await;
        }
    }

    async fn saved_events(&self, id: &str) -> Result<Vec<JobEvent>> {
        let status = self.status_at_rest(id).await?;
        let mut events = Vec::new();
        if !status.summary.is_array {
            let log = self.store.log(id, 0, async { Ok(&self.client) }).await?;
            let text = String::from_utf8_lossy(&log).into_owned();
            events.push(JobEvent::Output { rank: 0, is_stderr: false, text });
        }
        events.extend(self.store.results(id)?.into_iter().map(|result| JobEvent::TaskEnded { result }));
        events.push(JobEvent::Ended { job: Box::new(self.view(status)) });
        Ok(events)
    }
}
