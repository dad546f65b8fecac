//! Log lines are complete, and a follower keeps reading after restarts and updates.

use std::time::Duration;

use futures::StreamExt;

use super::support::{eventually, shell, workload};
use super::{Harness, with_lease};
use crate::api::NoEndpointUpdater;
use crate::{LogOptions, LogStream};

/// Includes the engines' delays between restarts.
const LOG_TIMEOUT: Duration = Duration::from_secs(60);

/// Reads until a line is `wanted` for the `nth` time.
async fn read_until(lines: &mut LogStream, wanted: &str, nth: usize) {
    let mut seen = Vec::new();
    let found = async {
        while let Some(line) = lines.next().await {
            seen.push(line.expect("a line").text);
            if seen.iter().filter(|text| *text == wanted).count() == nth {
                return true;
            }
        }
        false
    };
    let found = tokio::time::timeout(LOG_TIMEOUT, found).await;
    assert_eq!(found, Ok(true), "no line {wanted:?} for the {nth}th time in {seen:?}");
}

/// A followed log continues after restarts and updates, and ends with the lease.
pub async fn follows_logs_over_restarts_and_updates(harness: &dyn Harness) {
    with_lease(harness, async |lease| {
        let runtime = harness.runtime();
        let crash = shell(harness, "app", "echo began; sleep 1; echo ends; exit 1");
        drop(runtime.apply(&workload(lease, vec![crash]), &NoEndpointUpdater).await);
        let options = LogOptions { follow: true, ..LogOptions::default() };
        let mut lines = runtime.logs(lease, Some("app"), options).await.expect("logs");
        read_until(&mut lines, "ends", 3).await;
        let next = shell(harness, "app", "echo another; exec sleep 1000");
        runtime.apply(&workload(lease, vec![next]), &NoEndpointUpdater).await.expect("updated");
        read_until(&mut lines, "another", 1).await;
        runtime.remove(lease).await.expect("removed");
        let end = tokio::time::timeout(2 * LOG_TIMEOUT, async { while lines.next().await.is_some() {} });
        end.await.expect("the stream ends with the lease");
    })
    .await;
}

/// A line that an engine stores in parts is returned as one.
pub async fn joins_parts_of_a_long_line(harness: &dyn Harness) {
    with_lease(harness, async |lease| {
        let runtime = harness.runtime();
        let line = "head -c 40000 /dev/zero | tr '\\0' x; echo; echo end; exec sleep 1000";
        let desired = workload(lease, vec![shell(harness, "app", line)]);
        runtime.apply(&desired, &NoEndpointUpdater).await.expect("applied");
        for tail in [None, Some(2)] {
            eventually("both lines", async || {
                let options = LogOptions { tail, ..LogOptions::default() };
                let lines = runtime.logs(lease, Some("app"), options).await.expect("logs");
                let lengths: Vec<usize> = lines.map(|line| line.expect("a line").text.len()).collect().await;
                (lengths == [40_000, 3]).then_some(())
            })
            .await;
        }
    })
    .await;
}
