//! Reads this machine's jobs that have a process or open leases, as `iono jobs list` shows them.

use futures::future::try_join_all;
use iono_client::{Client, Result};
use iono_jobs::{JobState, JobStatus, JobStore};
use iono_time::unix_now;

use crate::observation::Job;

pub(super) async fn read(client: &Client, store: &JobStore) -> Result<Vec<Job>> {
    let active = store.statuses().into_iter().flatten().filter(JobStatus::is_active);
    let readings: Vec<_> = active.map(|status| read_one(client, store, status)).collect();
    Ok(try_join_all(readings).await?.into_iter().flatten().collect())
}

/// Reads one job; `None` for a job without a lease of the account.
async fn read_one(client: &Client, store: &JobStore, mut status: JobStatus) -> Result<Option<Job>> {
    let leases = store.leases_of(client, &status.summary.job).await?;
    if leases.is_empty() {
        return Ok(None);
    }
    // A provider that does not answer is a finding of its own.
    let is_refreshed = status.refresh(client).await.is_ok();
    Ok(Some(Job {
        findings: is_refreshed.then(|| status.findings(unix_now())),
        has_process: status.summary.state == JobState::Running,
        id: status.summary.job,
        name: status.name,
        leases,
    }))
}
