//! A job as requests see it.

use iono_jobs::{JobStatus, TaskResult};
use schemars::JsonSchema;
use serde::Serialize;

use crate::field_names::{error_with_field_names, with_field_names};

/// What a client has to learn of a run even if it reads no events.
#[derive(Debug, Clone, Default)]
pub(crate) struct Notices {
    pub(crate) warnings: Vec<String>,
    /// Whether the job would go on in its lease if this process ended.
    pub(crate) can_be_left: bool,
}

/// A job, with its results and its cost.
#[derive(Debug, Clone, Serialize, JsonSchema)]
#[schemars(rename = "Job")]
pub struct JobView {
    /// The job's status, as its files record it.
    #[serde(flatten)]
    pub status: JobStatus,
    /// The first warnings of the job's latest run on this server.
    pub warnings: Vec<String>,
    /// Whether the job runs here, is unattended, and its command has started. It then goes on after the server has
    /// ended.
    pub can_be_left: bool,
}

impl JobView {
    pub(crate) fn new(mut status: JobStatus, notices: Notices) -> Self {
        status.error = status.error.map(error_with_field_names);
        status.summary.failed = status.summary.failed.into_iter().map(result_with_field_names).collect();
        Self { status, warnings: notices.warnings, can_be_left: notices.can_be_left }
    }
}

pub(crate) fn result_with_field_names(result: TaskResult) -> TaskResult {
    TaskResult { error: result.error.as_deref().map(with_field_names), ..result }
}
