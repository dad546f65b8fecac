//! The jobs that other computers have started with the same key.

use futures::future::join_all;
use iono_client::{Error, ErrorKind, Result};
use iono_jobs::{FoundJob, JobState};
use schemars::JsonSchema;
use serde::Serialize;

use crate::job_view::JobView;
use crate::limit::Subject;
use crate::operations::Operations;

/// The result of a search for the jobs of other computers.
#[derive(Serialize, JsonSchema)]
pub struct JobsElsewhere {
    /// The jobs of other computers with a lease that runs or has kept its outputs, oldest first.
    pub jobs: Vec<JobView>,
    /// An error for each lease that may belong to a job, and whose provider did not tell.
    pub failures: Vec<Error>,
}

impl Operations {
    /// Asks the providers of the key's leases for jobs that were not started on this machine.
    pub async fn jobs_elsewhere(&self) -> Result<JobsElsewhere> {
        let found = self.store.find_elsewhere(&self.client, &self.folder).await?;
        let jobs = join_all(found.jobs.iter().map(|job| self.fresh_view(job.status()))).await;
        Ok(JobsElsewhere { jobs, failures: found.failures })
    }

    /// Saves a job of another computer on this machine, so that it can be followed, fetched and stopped like any other.
    pub async fn adopt_job(&self, id_or_name: &str) -> Result<JobView> {
        let id = &self.id_elsewhere(id_or_name).await?;
        // Its description must not change under the process that follows it.
        if self.store.summary(id).is_ok_and(|saved| saved.state == JobState::Running) {
            return Err(Error::new(ErrorKind::Usage, format!("job {id} runs on this machine already")));
        }
        let outputs = self.folder.join(format!("job-{id}"));
        let found = self.store.find_elsewhere(&self.client, &outputs).await?;
        let Some(job) = found.jobs.into_iter().find(|job| job.status().summary.job == *id) else {
            return Err(not_found(id, &found.failures));
        };
        // Any lease can claim the id of a job that ran here and was removed. Without this, settling the adopted job
        // could give back to the limit what the removed one has spent.
        self.limit.forget(&Subject::Job(id.to_owned()));
        let job = self.store.adopt(&self.client, job).await?;
        Ok(self.view(job.status()))
    }

    async fn id_elsewhere(&self, id_or_name: &str) -> Result<String> {
        let found = self.store.find_elsewhere(&self.client, &self.folder).await?;
        let named = found.jobs.iter().map(FoundJob::status).filter(|job| job.is_called(id_or_name));
        let ids: Vec<String> = named.map(|job| job.summary.job).collect();
        match ids.as_slice() {
            [id] => Ok(id.clone()),
            [] => Err(not_found(id_or_name, &found.failures)),
            several => {
                let why = format!("the jobs {} have the name {id_or_name}", several.join(", "));
                Err(Error::new(ErrorKind::Usage, why).hint("name one by its id"))
            }
        }
    }
}

fn not_found(id_or_name: &str, failures: &[Error]) -> Error {
    let hint = match failures.first() {
        Some(failure) => format!("try again later, since {failure}"),
        None => {
            "a job is found there while its lease runs, and then until its outputs are fetched".to_owned()
        }
    };
    Error::new(ErrorKind::NotFound, format!("no other computer has a job {id_or_name}")).hint(hint)
}
