//! Limits hold, and the exit reason names the limit that was exceeded.
//!
//! These are tests that every container engine has to pass. The `Harness` gives them the engine under test.

use super::support::{eventually, job, log_text, replicas, run, shell, workload};
use super::{Harness, with_lease};
use crate::api::NoEndpointUpdater;
use crate::{ExitReason, Limit, ReplicaState};

/// A process that exceeds its memory limit is killed, with that reason; there is no swap.
pub async fn memory_limit_is_the_exit_reason(harness: &dyn Harness) {
    with_lease(harness, async |lease| {
        let runtime = harness.runtime();
        // `dd` fills a buffer of the block size, 200 MiB.
        let service = job(harness, "hog", "dd if=/dev/zero of=/dev/null bs=200M count=1; exit $?");
        // It may end before it was seen running, and is then reported as not ready.
        drop(runtime.apply(&workload(lease, vec![service]), &NoEndpointUpdater).await);
        let exit = eventually("the process ends", async || {
            let replica = replicas(&*runtime, lease, "hog").await.into_iter().next()?;
            replica.last_exit.filter(|_| replica.state == ReplicaState::Exited)
        })
        .await;
        assert_eq!((exit.reason, exit.code), (ExitReason::OutOfMemory, 137));
    })
    .await;
}

/// A fork bomb stops at the process limit.
pub async fn process_limit_holds(harness: &dyn Harness) {
    with_lease(harness, async |lease| {
        let runtime = harness.runtime();
        // Starts sleeping processes, and logs each, until the shell cannot fork.
        let line = "i=0; while sleep 1000 & do i=$((i+1)); echo started-$i; done";
        let mut service = job(harness, "bomb", line);
        service.limits.pids = 40;
        drop(runtime.apply(&workload(lease, vec![service]), &NoEndpointUpdater).await);
        eventually("no more processes", async || {
            let text = log_text(&*runtime, lease, "bomb").await;
            text.contains("can't fork").then_some(())
        })
        .await;
        let text = log_text(&*runtime, lease, "bomb").await;
        let started = text.lines().filter(|line| line.starts_with("started-")).count();
        let max = harness.process_limit(40);
        assert!((max * 3 / 4..=max).contains(&started), "{started} processes, at most {max} are allowed");
    })
    .await;
}

/// A container that exceeds its disk limit is stopped, with that reason, and a restart gives it an empty disk.
pub async fn disk_filler_is_stopped(harness: &dyn Harness) {
    with_lease(harness, async |lease| {
        let runtime = harness.runtime();
        assert!(runtime.check().await.expect("checked").enforces(Limit::EphemeralDisk));
        // The service writes 100 MiB, but only once the test has seen it run and has created `/go`.
        let line = "until [ -e /go ]; do sleep 0.2; done; dd if=/dev/zero of=/filled bs=1M count=100; exec sleep 1000";
        let desired = workload(lease, vec![shell(harness, "filler", line)]);
        runtime.apply(&desired, &NoEndpointUpdater).await.expect("applied");
        let first = replicas(&*runtime, lease, "filler").await.remove(0).id;
        assert_eq!(run(&*runtime, lease, "filler", "touch /go", "").await.code, 0);
        let reason = async |runtime: &dyn crate::Runtime| {
            let replica = replicas(runtime, lease, "filler").await.into_iter().next()?;
            replica.last_exit.map(|exit| exit.reason)
        };
        let seen = eventually("the container is stopped", async || reason(&*runtime).await).await;
        assert_eq!(seen, ExitReason::DiskQuota);
        // Applying the same workload again does not undo the stop.
        runtime.apply(&desired, &NoEndpointUpdater).await.expect("nothing to do");
        assert_eq!(reason(&*runtime).await, Some(ExitReason::DiskQuota));
        // A runtime that has lost its state finds the same reason. In a sandbox, the reason is recorded only a moment
        // after the container's end, so each look takes a new runtime.
        eventually("a new runtime sees why it was stopped", async || {
            let seen = reason(&*harness.without_state()).await?;
            (seen == ExitReason::DiskQuota).then_some(())
        })
        .await;
        // A restart makes a new container, which lacks the large file.
        runtime.restart(lease, Some("filler"), &NoEndpointUpdater).await.expect("restarted");
        runtime.apply(&desired, &NoEndpointUpdater).await.expect("started afresh");
        assert_eq!(run(&*runtime, lease, "filler", "[ ! -e /filled ]", "").await.code, 0);
        assert_ne!(replicas(&*runtime, lease, "filler").await.remove(0).id, first);
    })
    .await;
}
