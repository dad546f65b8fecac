//! `iono run` and its templates.

mod arrays;
mod checkpoints;
mod completion;
mod endings;
mod inputs;
mod real_templates;
mod run;
mod unattended;
mod waiting;

use std::path::Path;

use iono_e2e::Iono;
use iono_e2e::jobs::until;
use serde_json::Value;

/// The text of an output that a job has left in a folder.
pub(crate) fn read(folder: &Path, name: &str) -> String {
    std::fs::read_to_string(folder.join(name)).unwrap_or_else(|error| panic!("{name}: {error}"))
}

/// Runs a script in the first lease of the newest job, once that is possible.
pub(crate) async fn in_lease(tenant: &Iono, script: &str) -> Value {
    let job = until(tenant, "a lease", |job| {
        job["leases"][0]["provider"].is_u64() && job["leases"][0]["is_open"] == true
    });
    let job = job.await.unwrap();
    tenant.json(&["shell", &job["leases"][0]["lease"].to_string(), "--", "sh", "-c", script]).await.unwrap();
    job
}
