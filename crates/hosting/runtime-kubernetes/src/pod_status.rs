//! Reads single fields of pods.

use k8s_openapi::api::core::v1::{ContainerStatus, Pod};

/// Reasons of the kubelet for processes that could not be started.
pub(crate) const START_ERRORS: [&str; 3] = ["StartError", "ContainerCannotRun", "RunContainerError"];
/// Reasons of the kubelet for containers that could not be created.
const CREATE_ERRORS: [&str; 2] = ["CreateContainerConfigError", "CreateContainerError"];
/// Reasons of the kubelet for a failed pull, which it repeats later.
const PULL_ERRORS: [&str; 3] = ["ErrImagePull", "ImagePullBackOff", "RegistryUnavailable"];

pub(crate) fn name_of(pod: &Pod) -> &str {
    pod.metadata.name.as_deref().unwrap_or_default()
}

pub(crate) fn uid_of(pod: &Pod) -> &str {
    pod.metadata.uid.as_deref().unwrap_or_default()
}

pub(crate) fn phase(pod: &Pod) -> &str {
    pod.status.as_ref().and_then(|status| status.phase.as_deref()).unwrap_or_default()
}

/// The status of the pod's only container.
pub(crate) fn container(pod: &Pod) -> Option<&ContainerStatus> {
    pod.status.as_ref()?.container_statuses.as_ref()?.first()
}

/// Whether a pod is being deleted.
pub(crate) fn is_terminating(pod: &Pod) -> bool {
    pod.metadata.deletion_timestamp.is_some()
}

/// Whether a pod has failed for good, so that its controller replaces it.
pub(crate) fn has_failed(pod: &Pod) -> bool {
    phase(pod) == "Failed"
}

/// Whether the kubelet ended a pod for its use of resources.
pub(crate) fn is_evicted(pod: &Pod) -> bool {
    pod.status.as_ref().is_some_and(|status| status.reason.as_deref() == Some("Evicted"))
}

/// Status, reason and message of a pod's condition.
pub(crate) fn condition<'a>(pod: &'a Pod, kind: &str) -> Option<(&'a str, &'a str, &'a str)> {
    let all = pod.status.as_ref()?.conditions.as_ref()?;
    let found = all.iter().find(|condition| condition.type_ == kind)?;
    Some((
        &found.status,
        found.reason.as_deref().unwrap_or_default(),
        found.message.as_deref().unwrap_or_default(),
    ))
}

/// Whether a pod's condition is true.
pub(crate) fn is_true(pod: &Pod, kind: &str) -> bool {
    condition(pod, kind).is_some_and(|(status, ..)| status == "True")
}

/// Whether a pod is being deleted and all its containers have ended.
pub(crate) fn has_terminated(pod: &Pod) -> bool {
    let containers = pod.status.as_ref().and_then(|status| status.container_statuses.as_ref());
    let has_ended =
        |one: &ContainerStatus| one.state.as_ref().is_some_and(|state| state.terminated.is_some());
    is_terminating(pod) && containers.is_some_and(|all| all.iter().all(has_ended))
}

/// The kubelet's message, if the container waits for one of these reasons.
pub(crate) fn waiting_message(pod: &Pod, reasons: &[&str]) -> Option<String> {
    let waiting = container(pod)?.state.as_ref()?.waiting.as_ref()?;
    let reason = waiting.reason.as_deref().filter(|reason| reasons.contains(reason))?;
    Some(waiting.message.as_deref().unwrap_or(reason).to_owned())
}

/// Why the node's last attempt to pull the pod's image has failed.
pub(crate) fn pull_error(pod: &Pod) -> Option<String> {
    waiting_message(pod, &PULL_ERRORS)
}

/// Why the node's last attempt to create and start the pod's container has failed.
pub(crate) fn start_error(pod: &Pod) -> Option<String> {
    if let Some(message) = waiting_message(pod, &CREATE_ERRORS) {
        return Some(message);
    }
    let container = container(pod)?;
    let state = container.state.as_ref().filter(|state| state.running.is_none())?;
    let end = state.terminated.as_ref().or_else(|| container.last_state.as_ref()?.terminated.as_ref())?;
    let reason = end.reason.as_deref().filter(|reason| START_ERRORS.contains(reason))?;
    Some(end.message.as_deref().unwrap_or(reason).to_owned())
}
