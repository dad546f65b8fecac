//! Jobs: the requests that read and end them. The modules below start, find and run them.
//!
//! All jobs of this machine have their files in `store`, also those of other processes such as `iono run`. A job *runs
//! here* if this server's process drives it. Only then has it a [`Feed`], which keeps its events in memory, also for a
//! while after its end. A job that no process drives can still be *active*: its command goes on in its lease.

mod elsewhere;
mod request;
mod run;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use futures::future::{join_all, ready};
use futures::stream::{self, BoxStream};
use futures::{StreamExt as _, TryStreamExt as _};
use iono_client::{Error, ErrorKind, Result};
use iono_jobs::{JobState, JobStatus, JobStore, TaskResult};

pub use self::elsewhere::JobsElsewhere;
pub use self::request::{JobRequest, ResumeRequest};
use crate::feed::{Feed, JobEvent};
use crate::job_view::{JobView, result_with_field_names};
use crate::limit::Subject;
use crate::operations::Operations;

/// How often the files of a job are read while a request waits for its end.
const WAIT_INTERVAL: Duration = Duration::from_millis(250);
/// The search for a changed input gives up after so many files, since a call waits for it.
const MAX_COMPARED_FILES: usize = 100_000;

impl Operations {
    /// Where the jobs' logs are.
    pub fn job_store(&self) -> &JobStore {
        &self.store
    }

    /// The jobs of this machine, oldest first.
    pub async fn jobs(&self) -> Vec<JobView> {
        join_all(self.store.statuses().into_iter().flatten().map(|status| self.fresh_view(status))).await
    }

    /// A job, after up to `wait` for its end. Jobs are named by their id or their name.
    pub async fn job(&self, job: &str, wait: Duration) -> Result<JobView> {
        let status = match tokio::time::timeout(wait, self.status_once_not_running(job)).await {
            Ok(status) => status?,
            Err(_still_running) => self.store.status(job)?,
        };
        Ok(self.fresh_view(status).await)
    }

    /// The latest result of each task that has run.
    pub fn job_results(&self, job: &str) -> Result<Vec<TaskResult>> {
        Ok(self.store.results(job)?.into_iter().map(result_with_field_names).collect())
    }

    /// A job's events from its start to its end. A job that has not run here lately has only its log and results, and
    /// reading these leaves it as it is.
    pub fn job_events(self: &Arc<Self>, job: &str) -> Result<BoxStream<'static, Result<JobEvent>>> {
        let status = self.store.status(job)?;
        // The job runs here, or has ended here lately.
        if let Some(feed) = self.feed_of(&status.summary.job)
            && !feed.has_left_job()
        {
            return Ok(feed.read().map(Ok).boxed());
        }
        let operations = Arc::clone(self);
        // The job goes on without this process, so its events are made from its log. The stream also drives the
        // future that follows the log, which adds an item only if it fails.
        if status.is_active() {
            let feed = Feed::default();
            let events = feed.read().map(Ok);
            let following = async move { operations.follow_into_feed(&status.summary.job, &feed).await };
            let failure = stream::once(following).filter_map(|outcome| ready(outcome.err().map(Err)));
            return Ok(stream::select(events, failure).boxed());
        }
        // The job is over, and its events are made from its files.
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

    /// Ends a job's billing. If a process runs the job, that process first gets time to stop it. Outputs that are not
    /// fetched by then are lost.
    pub async fn cancel_job(&self, job: &str) -> Result<JobView> {
        let job = self.store.take_over(job).await?;
        job.cancel(&self.client).await?;
        // The server's spending limit gets back what the job has reserved and not spent.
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

    /// Whether a file among the `inputs` of a request was written within this time.
    pub fn has_new_input(&self, directory: Option<&Path>, inputs: &[PathBuf], within: Duration) -> bool {
        let is_new = |file: &Path| {
            let age = file.metadata().and_then(|metadata| metadata.modified()).map(|time| time.elapsed());
            matches!(age, Ok(Ok(age)) if age < within)
        };
        let mut inputs = inputs.iter().filter_map(|input| self.local_access.resolve(directory, input).ok());
        inputs.any(|input| {
            let mut files = iono_jobs::output_files(&input).take(MAX_COMPARED_FILES);
            is_new(&input) || files.any(|file| is_new(&input.join(file)))
        })
    }

    /// The job's view, after asking the chain and the providers if its files may be out of date.
    async fn fresh_view(&self, mut status: JobStatus) -> JobView {
        if status.needs_refresh() {
            // The journal's answer is better than none while the chain or a provider is away.
            drop(status.refresh(&self.client).await);
        }
        self.view(status)
    }

    /// Adds the warnings and the error that only this process knows to a job's status.
    fn view(&self, mut status: JobStatus) -> JobView {
        let id = &status.summary.job;
        let notices = self.feed_of(id).map(|feed| feed.notices()).unwrap_or_default();
        status.error = self.job_error(id).or(status.error);
        JobView::new(status, notices)
    }

    /// Whether a path of a saved job is one that a request could have named.
    fn may_use_path(&self, path: &Path) -> bool {
        path.starts_with(&self.folder) || self.local_access.resolve(None, path).is_ok()
    }

    /// The events of the job's current run here, or else of its latest one that is still kept.
    fn feed_of(&self, id: &str) -> Option<Feed> {
        let runs = self.runs.lock();
        if let Some(feed) = runs.running.get(id) {
            return Some(feed.clone());
        }
        runs.ended.iter().rfind(|(ended, _)| ended == id).map(|(_, feed)| feed.clone())
    }

    /// Waits until no process runs the job.
    async fn status_once_not_running(&self, job: &str) -> Result<JobStatus> {
        loop {
            let status = self.store.status(job)?;
            if status.summary.state != JobState::Running {
                return Ok(status);
            }
            tokio::time::sleep(WAIT_INTERVAL).await;
        }
    }

    /// Follows the log of an active job that this process does not run, and writes its events into `feed`.
    async fn follow_into_feed(&self, id: &str, feed: &Feed) -> Result<()> {
        let status = self.unless_stopped(Box::pin(self.store.follow_log(id, &self.client, feed))).await?;
        for result in self.job_results(id)? {
            feed.push(JobEvent::TaskEnded { result });
        }
        feed.push(JobEvent::Ended { job: Box::new(self.view(status)) });
        Ok(())
    }

    async fn saved_events(&self, id: &str) -> Result<Vec<JobEvent>> {
        let status = self.status_once_not_running(id).await?;
        let mut events = Vec::new();
        if !status.summary.is_array {
            let log = self.store.log(id, 0, async { Ok(&self.client) }).await?;
            let text = String::from_utf8_lossy(&log).into_owned();
            events.push(JobEvent::Output { rank: 0, is_stderr: false, text });
        }
        events.extend(self.job_results(id)?.into_iter().map(|result| JobEvent::TaskEnded { result }));
        events.push(JobEvent::Ended { job: Box::new(self.view(status)) });
        Ok(events)
    }
}
