//! What an update takes over from the objects that exist.

use iono_runtime::{PullPolicy, Workload};

use crate::names::annotation;
use crate::objects::ExistingState;
use crate::snapshot::ClusterSnapshot;

/// Reads restart times, pinned images and volume mounts from the existing controllers.
pub(super) fn existing_state(workload: &Workload, before: &ClusterSnapshot) -> ExistingState {
    let mut existing = ExistingState::default();
    for controller in before.controllers() {
        if let Some(stamp) = controller.restarted() {
            existing.restarted.insert(controller.service().to_owned(), stamp.to_owned());
        }
        if controller.has_readiness_probe() {
            existing.readiness_probes.insert(controller.service().to_owned());
        }
        if annotation(controller.metadata, "manifest") == Some(&workload.manifest_hash)
            && annotation(controller.metadata, "defaults") != Some("true")
        {
            existing.without_defaults.insert(controller.service().to_owned());
        }
        if controller.has_root_mounts() {
            existing.root_mounts.insert(controller.service().to_owned());
        }
        let Some(service) = workload.services.iter().find(|service| service.name == controller.service())
        else {
            continue;
        };
        // Services, and with them their IP addresses, exist as long as the lease.
        for alias in controller.pod_spec().and_then(|pod| pod.host_aliases.as_ref()).into_iter().flatten() {
            for name in alias.hostnames.iter().flatten() {
                if workload.services.iter().any(|service| service.name == *name && !service.ports.is_empty())
                {
                    existing.addresses.insert(name.clone(), alias.ip.clone());
                }
            }
        }
        // With this pull policy, a new manifest looks up the tag's digest again.
        let asks_anew = service.pull == PullPolicy::Always
            && annotation(controller.metadata, "manifest") != Some(&workload.manifest_hash);
        let is_same = annotation(controller.metadata, "image") == Some(&service.image);
        if let (true, Some(image)) = (is_same && !asks_anew, controller.image()) {
            existing.images.insert(service.name.clone(), image.to_owned());
        }
    }
    existing
}
