//! The jobs that other computers have started with the same key.

use iono_client::{Error, ErrorKind, Result};
use iono_jobs::JobState;
use schemars::JsonSchema;
use serde::Serialize;

use crate::job_view::JobView;
use crate::limit::Subject;
use crate::operations::Operations;

/// The result of a search for the jobs of other computers.
#[derive(Serialize, JsonSchema)]
pub struct JobsElsewhere {
    /// Those with a lease that runs or has kept its outputs, oldest first.
    pub jobs: Vec<JobView>,
    /// An error for each lease that may belong to a job, and whose provider did not tell.
    pub failures: Vec<Error>,
}

impl Operations {
    /// Asks the providers of the key's leases for jobs that were not started on this machine.
    pub async fn jobs_elsewhere(&self) -> Result<JobsElsewhere> {
        let found = self.store.find_elsewhere(&self.client, &self.folder).await?;
        let jobs = found.jobs.iter().map(|job| self.view(job.status())).collect();
        Ok(JobsElsewhere { jobs, failures: found.failures })
    }

    /// Saves such a job on this machine, so that it can be followed, fetched and stopped like any other.
    pub async fn adopt_job(&self, id: &str) -> Result<JobView> {
        // Its description must not change under the process that follows it.
        if self.store.summary(id).is_ok_and(|saved| saved.state == JobState::Running) {
            return Err(Error::new(ErrorKind::Usage, format!("job {id} runs on this machine already")));
        }
        // Nothing is written to this path unless a job has that id, which is then a plain name.
        let outputs = self.folder.join(format!("job-{id}"));
        let found = self.store.find_elsewhere(&self.client, &outputs).await?;
        let Some(job) = found.jobs.into_iter().find(|job| job.status().summary.job == id) else {
            let hint = match found.failures.first() {
                Some(failure) => format!("try again later, since {failure}"),
                None => "name one of /v1/jobs-elsewhere by its id".to_owned(),
            };
            let why = format!("no job of another computer has the id {id}");
            return Err(Error::new(ErrorKind::NotFound, why).hint(hint));
        };
        // Any lease can claim the id of a removed job, and must not get back what that job has spent.
        self.limit.forget(&Subject::Job(id.to_owned()));
        let job = self.store.adopt(&self.client, job).await?;
        Ok(self.view(job.status()))
    }
}
