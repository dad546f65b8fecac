//! A job as requests see it.

use iono_client::Error;
use iono_jobs::JobStatus;
use schemars::JsonSchema;
use serde::Serialize;

/// A job, with its results and its cost.
#[derive(Debug, Clone, Serialize, JsonSchema)]
#[schemars(rename = "Job")]
pub struct JobView {
    /// What its journal tells.
    #[serde(flatten)]
    pub status: JobStatus,
    /// Why its last run here has stopped early. A task that fails is no such error.
    pub error: Option<Error>,
}
