//! Jobs as text.

use iono_jobs::{JobState, Summary};

use crate::commands::text::date;
use crate::output::{Report, format_pairs, table};

/// Largest number of tasks that a list in the text names.
const MAX_SHOWN_TASKS: usize = 10;

pub(super) fn list(jobs: &[Summary]) -> Report {
    let rows = jobs.iter().map(|job| {
        vec![
            job.job.clone(),
            job.state.to_string(),
            format!("{}/{}", job.done, job.tasks),
            job.cost.to_string(),
            date(job.created),
            job.image.clone(),
        ]
    });
    Report::new(&jobs, table(&["JOB", "STATE", "TASKS", "COST", "STARTED", "IMAGE"], rows))
}

pub(super) fn report(job: &Summary) -> Report {
    Report::new(job, describe(job))
}

pub(super) fn describe(job: &Summary) -> String {
    let mut pairs = vec![("job", format!("{} is {}", job.job, job.state))];
    if job.is_array {
        pairs.push(("tasks", format!("{} of {} done, {} failed", job.done, job.tasks, job.failed.len())));
    }
    for result in job.failed.iter().take(MAX_SHOWN_TASKS) {
        pairs.push(("failed", result.to_string()));
    }
    if let Some(task) = job.result_task {
        pairs.push(("result", format!("in the outputs of task {task}")));
    }
    if job.verified > 0 {
        pairs.push(("verified", format!("{} tasks", job.verified)));
    }
    if !job.differing.is_empty() {
        pairs.push(("differing", describe_tasks(&job.differing)));
    }
    if !job.unverified.is_empty() {
        pairs.push(("unverified", describe_tasks(&job.unverified)));
    }
    if let Some(bucket) = &job.bucket {
        pairs.push(("outputs", bucket.clone()));
    } else if let Some(folder) = &job.output {
        pairs.push(("outputs", folder.display().to_string()));
    }

    let open_leases: Vec<_> = job.leases.iter().filter(|lease| lease.is_open).collect();
    for lease in open_leases.iter().filter_map(|open| open.lease) {
        pairs.push(("lease", lease.to_string()));
    }
    let bound = if open_leases.is_empty() { "" } else { "at most " };
    pairs.push(("cost", format!("{bound}{} with fees", job.cost)));
    match job.state {
        JobState::Detached => pairs.push(("next", format!("iono jobs fetch {}", job.job))),
        JobState::Stopped => pairs.push(("next", format!("iono jobs resume {}", job.job))),
        _ => {}
    }
    format_pairs(&pairs)
}

fn describe_tasks(tasks: &[u32]) -> String {
    let shown: Vec<String> = tasks.iter().take(MAX_SHOWN_TASKS).map(u32::to_string).collect();
    format!("{} tasks: {}", tasks.len(), shown.join(", "))
}
