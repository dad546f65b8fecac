//! Reads from a pod's events what its status does not say: why it was restarted, and why it does not start.

use iono_primitives::LeaseId;
use k8s_openapi::api::core::v1::{Event, Pod};
use kube::api::ListParams;

use crate::cluster::Cluster;
use crate::cluster::requests::api_call;
use crate::pod_status::uid_of;

/// The reasons of events about a node that cannot give a pod its volumes or its network.
const SETUP_FAILURES: [&str; 4] =
    ["FailedAttachVolume", "FailedMount", "FailedCreatePodSandBox", "NetworkNotReady"];

/// The events of a pod; none if they cannot be read.
pub(crate) async fn of_pod(cluster: &Cluster, lease: LeaseId, pod: &Pod) -> Vec<Event> {
    let about_pod = ListParams::default().fields(&format!("involvedObject.uid={}", uid_of(pod)));
    let listed = async { api_call(cluster.lease_api::<Event>(lease).await?.list(&about_pod)).await };
    match listed.await {
        Ok(events) => events.items,
        Err(error) => {
            tracing::warn!(%lease, %error, "a pod's events cannot be read; `provider check` names missing rights");
            Vec::new()
        }
    }
}

fn reason(event: &Event) -> &str {
    event.reason.as_deref().unwrap_or_default()
}

/// Whether the kubelet has killed the container for a failed probe after this time, in milliseconds since 1970.
pub(crate) fn was_killed_by_probe(events: &[Event], after_ms: u64) -> bool {
    events.iter().any(|event| {
        let at_ms = event.last_timestamp.as_ref().map_or(0, |time| time.0.as_millisecond().unsigned_abs());
        let message = event.message.as_deref().unwrap_or_default();
        reason(event) == "Killing" && message.contains(" probe, will be restarted") && at_ms > after_ms
    })
}

/// Why the node cannot give the pod its volumes or its network. `None` once it has begun to pull the image, since that
/// step comes after both.
pub(crate) fn setup_failure(events: &[Event]) -> Option<&str> {
    if events.iter().any(|event| matches!(reason(event), "Pulling" | "Pulled")) {
        return None;
    }
    events.iter().rfind(|event| SETUP_FAILURES.contains(&reason(event)))?.message.as_deref()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn event(reason: &str, message: &str) -> Event {
        let fields = json!({"reason": reason, "message": message, "lastTimestamp": "1970-01-01T00:00:10Z"});
        serde_json::from_value(fields).unwrap()
    }

    #[test]
    fn a_kill_counts_only_for_the_run_that_it_ended() {
        let killed = [event("Killing", "Container web failed liveness probe, will be restarted")];
        assert!(was_killed_by_probe(&killed, 5_000));
        assert!(!was_killed_by_probe(&killed, 10_000));
        assert!(!was_killed_by_probe(&[event("Killing", "Stopping container probe")], 5_000));
    }

    #[test]
    fn a_failed_mount_is_over_when_the_image_is_pulled() {
        let events = [event("FailedMount", "no such disk"), event("Pulling", "")];
        assert_eq!(setup_failure(&events[..1]), Some("no such disk"));
        assert_eq!(setup_failure(&events), None);
    }
}
