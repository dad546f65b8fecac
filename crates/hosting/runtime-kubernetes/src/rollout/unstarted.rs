//! Gives pods that could not start a new attempt.
//!
//! The kubelet waits up to five minutes between its own attempts, and a Job makes none. So after the owner has repaired
//! a node, a pod would still show its old error, and the tenant would be blamed for it.

use std::time::Duration;

use iono_primitives::LeaseId;
use iono_runtime::RuntimeError;
use k8s_openapi::api::batch::v1::Job;
use k8s_openapi::api::core::v1::Pod;
use kube::api::{Api, DeleteParams};

use crate::cluster::Cluster;
use crate::cluster::requests::{api_call, ignore_not_found};
use crate::pod_status::{has_failed, is_terminating, name_of, pull_error, start_error, uid_of};

const REMOVAL_TIMEOUT: Duration = Duration::from_secs(120);

fn is_stuck(pod: &Pod) -> bool {
    start_error(pod).is_some() || pull_error(pod).is_some()
}

fn job_of(pod: &Pod) -> Option<&str> {
    let mut owners = pod.metadata.owner_references.iter().flatten();
    owners.find(|owner| owner.kind == "Job").map(|owner| owner.name.as_str())
}

/// Removes the lease's stuck pods, or their Jobs. The caller applies the lease's objects afterwards.
pub(super) async fn remove(cluster: &Cluster, lease: LeaseId) -> Result<(), RuntimeError> {
    let pods = cluster.snapshot(lease).pods;
    for pod in pods.iter().filter(|pod| is_stuck(pod) && !is_terminating(pod)) {
        let Some(job) = job_of(pod) else {
            remove_pod(cluster, lease, pod).await?;
            continue;
        };
        // Replicas that are at work are not interrupted for one that the kubelet will try again.
        let mut of_job = pods.iter().filter(|other| job_of(other) == Some(job));
        if has_failed(pod) || of_job.all(|other| is_stuck(other)) {
            remove_job(cluster, lease, job).await?;
        }
    }
    Ok(())
}

async fn remove_pod(cluster: &Cluster, lease: LeaseId, pod: &Pod) -> Result<(), RuntimeError> {
    let pods: Api<Pod> = cluster.lease_api(lease).await?;
    ignore_not_found(api_call(pods.delete(name_of(pod), &DeleteParams::default())).await)?;
    let is_leaving =
        || cluster.snapshot(lease).pods.iter().all(|now| uid_of(now) != uid_of(pod) || is_terminating(now));
    cluster.wait_until(lease, "a pod that cannot start goes", REMOVAL_TIMEOUT, is_leaving).await
}

async fn remove_job(cluster: &Cluster, lease: LeaseId, name: &str) -> Result<(), RuntimeError> {
    let jobs: Api<Job> = cluster.lease_api(lease).await?;
    ignore_not_found(api_call(jobs.delete(name, &DeleteParams::foreground())).await)?;
    let is_gone = || {
        let now = cluster.snapshot(lease);
        !now.has_controller("Job", name) && now.pods.iter().all(|pod| job_of(pod) != Some(name))
    };
    cluster.wait_until(lease, "a job that cannot start goes", REMOVAL_TIMEOUT, is_gone).await
}
