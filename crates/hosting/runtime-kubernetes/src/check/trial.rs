//! Starts a pod of the provider's own, to tell a node that starts nothing from a tenant's container that cannot start.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Duration;

use iono_primitives::LeaseId;
use iono_runtime::RuntimeError;
use iono_runtime::isolation::VISIBLE_GPUS;
use iono_tasks::Periodic;
use k8s_openapi::api::core::v1::Pod;
use kube::api::{Api, DeleteParams, ListParams, PostParams};
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::time::Instant;

use crate::cluster::Cluster;
use crate::cluster::requests::{api_call, ignore_not_found};
use crate::names::{background_label, key};
use crate::pod_status::{condition, name_of, phase, pull_error, start_error};
use crate::scheduling::affinity;
use crate::{KubernetesConfig, own_pod};

/// Time for one pod, which includes pulling its image.
const TIMEOUT: Duration = Duration::from_secs(60);
const POLL_INTERVAL: Duration = Duration::from_millis(300);
/// The words of NVIDIA's runtime if it is configured to ignore [`VISIBLE_GPUS`].
const VARIABLE_IS_REFUSED: &str = "insufficient privileges";

/// Where a trial runs.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Place {
    /// Name of the node. Without one, the scheduler chooses.
    node: Option<String>,
    needs_card: bool,
}

/// How a trial pod gets at a card.
#[derive(Debug, Clone, Copy)]
enum Card {
    None,
    /// From the device plugin, as a tenant's pod does.
    Requested,
    /// Through an environment variable that NVIDIA's runtime reads, for when other pods hold all cards and the device
    /// plugin has none to give. The runtime loads the driver's libraries as it does for a tenant's pod.
    Borrowed,
}

#[derive(Debug, PartialEq, Eq)]
enum TrialResult {
    Started,
    CannotStart(String),
    NoRoom,
    /// The trial says nothing about the node, for this reason.
    Unknown(String),
}

/// Runs trials.
#[derive(Debug)]
pub(crate) struct Trials {
    config: Arc<KubernetesConfig>,
    cluster: Arc<Cluster>,
    /// Where each lease's last trial failed. That node is tried again even if the lease's pod has left it.
    failed_places: Mutex<HashMap<LeaseId, Place>>,
}

impl Trials {
    pub(super) fn new(config: Arc<KubernetesConfig>, cluster: Arc<Cluster>) -> Self {
        Self { config, cluster, failed_places: Mutex::default() }
    }

    /// See [`iono_runtime::Runtime::try_container`].
    pub(crate) async fn run(&self, needs_card: bool, beside: Option<LeaseId>) -> Result<(), RuntimeError> {
        self.cluster.ensure_reachable().await?;
        let mut places = beside.map(|lease| self.places_of(lease)).unwrap_or_default();
        if places.is_empty() {
            places.insert(Place { node: None, needs_card });
        }
        for place in places {
            let node =
                place.node.as_ref().map_or_else(|| "the cluster".to_owned(), |name| format!("node {name}"));
            match self.try_place(&place).await? {
                TrialResult::Started => {}
                TrialResult::CannotStart(why) => {
                    self.failed_places.lock().extend(beside.map(|lease| (lease, place)));
                    let reason = format!("on {node}: {why}");
                    return Err(RuntimeError::CannotStart { service: "trial".to_owned(), reason });
                }
                TrialResult::NoRoom => return Err(no_trial(&format!("{node} takes no pod"))),
                TrialResult::Unknown(why) => return Err(no_trial(&why)),
            }
        }
        Ok(())
    }

    /// The places of the lease's pods that cannot start, and that of its last failed trial.
    fn places_of(&self, lease: LeaseId) -> BTreeSet<Place> {
        let mut places = BTreeSet::from_iter(self.failed_places.lock().remove(&lease));
        let pods = self.cluster.snapshot(lease).pods;
        for spec in pods.iter().filter(|pod| start_error(pod).is_some()).filter_map(|pod| pod.spec.as_ref()) {
            let mut limits = spec.containers.iter().filter_map(|one| one.resources.as_ref()?.limits.as_ref());
            let needs_card = limits.any(|limits| limits.contains_key(&self.config.gpu_resource));
            places.insert(Place { node: spec.node_name.clone(), needs_card });
        }
        places
    }

    async fn try_place(&self, place: &Place) -> Result<TrialResult, RuntimeError> {
        if !place.needs_card {
            return self.try_pod(place, Card::None).await;
        }
        match self.try_pod(place, Card::Requested).await? {
            TrialResult::NoRoom if place.node.is_some() => self.try_pod(place, Card::Borrowed).await,
            verdict => Ok(verdict),
        }
    }

    async fn try_pod(&self, place: &Place, card: Card) -> Result<TrialResult, RuntimeError> {
        let pods: Api<Pod> = Api::namespaced(self.cluster.api.client().await?, &self.config.namespace);
        remove_leftovers(&pods).await?;
        let pod =
            serde_json::from_value(self.pod(place, card)?).map_err(|error| no_trial(&error.to_string()))?;
        let pod = match api_call(pods.create(&PostParams::default(), &pod)).await {
            Err(RuntimeError::NotFound(why)) => return Err(no_trial(&why)),
            created => created?,
        };
        let verdict = wait_for_verdict(&pods, name_of(&pod)).await;
        remove(&pods, &pod).await?;
        verdict
    }

    fn pod(&self, place: &Place, card: Card) -> Result<Value, RuntimeError> {
        let config = &*self.config;
        let image = config.probe_image.as_ref();
        let image = image.ok_or_else(|| no_trial("runtime.kubernetes.probe_image is not set"))?;
        let mut spec = own_pod::spec(config, image, "exit 0");
        spec["restartPolicy"] = json!("Never");
        spec["runtimeClassName"] = json!(config.runtime_class);
        spec["nodeSelector"] = json!(config.nodes);
        spec["affinity"] = json!(affinity(place.node.as_deref(), None));
        if place.node.is_some() {
            // The owner may have cordoned the node for its repair.
            spec["tolerations"] = json!([{"operator": "Exists", "effect": "NoSchedule"}]);
        }
        let container = &mut spec["containers"][0];
        container["imagePullPolicy"] = json!("IfNotPresent");
        // The pod requests nothing, since leases may have taken all of the node. Its memory limit leaves room for a
        // sandbox, which needs memory of its own.
        container["resources"]["requests"] = json!({"cpu": "0", "memory": "0", "ephemeral-storage": "0"});
        container["resources"]["limits"]["memory"] = json!("256Mi");
        match card {
            Card::None => {}
            Card::Requested => container["resources"]["limits"][&config.gpu_resource] = json!("1"),
            Card::Borrowed => container["env"] = json!([{"name": VISIBLE_GPUS, "value": "all"}]),
        }
        let labels = HashMap::from([background_label(), (key("part"), "trial".to_owned())]);
        Ok(json!({"metadata": {"generateName": "trial-", "labels": labels}, "spec": spec}))
    }
}

fn no_trial(why: &str) -> RuntimeError {
    RuntimeError::Refused(format!("no trial pod can be made: {why}"))
}

async fn remove(pods: &Api<Pod>, pod: &Pod) -> Result<(), RuntimeError> {
    ignore_not_found(api_call(pods.delete(name_of(pod), &DeleteParams::default())).await)
}

/// Removes the pods of interrupted trials. Younger ones may belong to a trial that still runs.
async fn remove_leftovers(pods: &Api<Pod>) -> Result<(), RuntimeError> {
    let trials = ListParams::default().labels(&format!("{}=trial", key("part")));
    for pod in api_call(pods.list(&trials)).await? {
        let created =
            pod.metadata.creation_timestamp.as_ref().map_or(0, |time| time.0.as_second().unsigned_abs());
        if created + 2 * TIMEOUT.as_secs() < iono_time::machine_unix_now() {
            remove(pods, &pod).await?;
        }
    }
    Ok(())
}

async fn wait_for_verdict(pods: &Api<Pod>, name: &str) -> Result<TrialResult, RuntimeError> {
    let start = Instant::now();
    let mut rounds = Periodic::starting_after_pause(POLL_INTERVAL);
    while rounds.next().await && start.elapsed() < TIMEOUT {
        if let Some(verdict) = verdict(&api_call(pods.get(name)).await?) {
            return Ok(verdict);
        }
    }
    // A node pulls one image at a time, so a tenant's slow registry can cause this.
    Ok(TrialResult::Unknown(format!("it has not started within {} s", TIMEOUT.as_secs())))
}

/// What a trial pod has shown; `None` while it is being started.
fn verdict(pod: &Pod) -> Option<TrialResult> {
    if let Some(why) = start_error(pod) {
        return Some(if why.contains(VARIABLE_IS_REFUSED) {
            TrialResult::Unknown(why)
        } else {
            TrialResult::CannotStart(why)
        });
    }
    if let Some(why) = pull_error(pod) {
        return Some(TrialResult::Unknown(why));
    }
    if let Some(("False", ..)) = condition(pod, "PodScheduled") {
        return Some(TrialResult::NoRoom);
    }
    match phase(pod) {
        "Running" | "Succeeded" => Some(TrialResult::Started),
        "Failed" => Some(TrialResult::Unknown(
            "it has ended with an error; see runtime.kubernetes.probe_image".to_owned(),
        )),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_pods::{failed_to_start, pod_with_status, waiting};

    #[test]
    fn only_a_container_that_does_not_start_speaks_against_its_node() {
        let mismatch = "nvml error: driver/library version mismatch";
        let unschedulable = json!({"conditions": [{"type": "PodScheduled", "status": "False"}]});
        for (pod, expected) in [
            (waiting("ContainerCreating", ""), None),
            (pod_with_status(json!({"phase": "Succeeded"})), Some(TrialResult::Started)),
            (failed_to_start(mismatch), Some(TrialResult::CannotStart(mismatch.into()))),
            (
                waiting("CreateContainerError", "no CDI device"),
                Some(TrialResult::CannotStart("no CDI device".into())),
            ),
            (failed_to_start(VARIABLE_IS_REFUSED), Some(TrialResult::Unknown(VARIABLE_IS_REFUSED.into()))),
            (waiting("ErrImagePull", "429"), Some(TrialResult::Unknown("429".into()))),
            (pod_with_status(unschedulable), Some(TrialResult::NoRoom)),
        ] {
            assert_eq!(verdict(&pod), expected, "{:?}", pod.status);
        }
    }
}
