//! What an update takes over from the objects that exist.
//!
//! Any change of a pod template replaces the service's pods. So what was chosen when the service started, also by an
//! earlier release, is read back from its controller and used again.

use iono_image_registry::OwnAccess;
use iono_runtime::{Credentials, PullPolicy, Workload};

use crate::names::annotation;
use crate::objects::{ExistingState, own_login_secret};
use crate::scheduling::avoided_nodes;
use crate::snapshot::ClusterSnapshot;

/// Reads restart times, pinned images and volume mounts from the existing controllers.
pub(super) fn existing_state(
    workload: &Workload,
    before: &ClusterSnapshot,
    own: &[OwnAccess],
) -> ExistingState {
    let mut existing = ExistingState::default();
    for controller in before.controllers() {
        if let Some(stamp) = controller.restarted() {
            existing.restarted.insert(controller.service().to_owned(), stamp.to_owned());
        }
        if controller.has_readiness_probe() {
            existing.readiness_probes.insert(controller.service().to_owned());
        }

        // These choices last only while the manifest is the same. A controller from an earlier release lacks the
        // annotations `defaults` or `new-template`, and keeps the pod template that it had then.
        if annotation(controller.metadata, "manifest") == Some(&workload.manifest_hash) {
            if annotation(controller.metadata, "defaults") != Some("true") {
                existing.without_defaults.insert(controller.service().to_owned());
            }
            if annotation(controller.metadata, "new-template") != Some("true") {
                existing.old_templates.insert(controller.service().to_owned());
            }
            let avoided = controller.pod_spec().map(avoided_nodes).unwrap_or_default();
            existing.avoided_nodes.insert(controller.service().to_owned(), avoided);
        }
        if controller.has_root_mounts() {
            existing.root_mounts.insert(controller.service().to_owned());
        }
        let Some(service) = workload.services.iter().find(|service| service.name == controller.service())
        else {
            continue;
        };
        // A service whose name is no DNS name is reached through a host alias. The address in the alias stays valid,
        // since Service objects exist as long as the lease.
        for alias in controller.pod_spec().and_then(|pod| pod.host_aliases.as_ref()).into_iter().flatten() {
            for name in alias.hostnames.iter().flatten() {
                if workload.services.iter().any(|service| service.name == *name && !service.ports.is_empty())
                {
                    existing.addresses.insert(name.clone(), alias.ip.clone());
                }
            }
        }
        // The service keeps its pinned image. But a new manifest looks up the tag's digest again if its policy says so,
        // or if the tenant's login would otherwise pull by tag, which leaves a private image on the node under that
        // tag.
        let logs_in_for_tag =
            service.credentials.is_some() && controller.image().is_some_and(|image| !image.contains('@'));
        let asks_anew = (service.pull == PullPolicy::Always || logs_in_for_tag)
            && annotation(controller.metadata, "manifest") != Some(&workload.manifest_hash);
        let is_same = annotation(controller.metadata, "image") == Some(&service.image);
        if let (true, Some(image)) = (is_same && !asks_anew, controller.image()) {
            existing.images.insert(service.name.clone(), image.to_owned());
            // The provider's own login may pull public images only. The service has the Secret with that login only if
            // its image was found to be public. A digest in the image's name proves nothing: a tenant can name any.
            if controller.secrets().contains(own_login_secret(service).as_str())
                && let Some(login) = own_login_for(image, own)
            {
                existing.own_logins.insert(service.name.clone(), login);
            }
        }
    }
    existing
}

fn own_login_for(image: &str, own: &[OwnAccess]) -> Option<Credentials> {
    let (host, _) = image.split_once('/')?;
    own.iter().find(|access| access.host == host)?.login.clone()
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use iono_primitives::{LeaseId, ProviderId};
    use iono_runtime::{Owner, Service, Vault};

    use super::*;
    use crate::{KubernetesConfig, Names, objects};

    #[test]
    fn a_running_service_keeps_the_choices_of_its_start() {
        let owner = Owner { chain_id: 1, registry: [7; 20].into(), provider: ProviderId(3) };
        let config = KubernetesConfig::new(Vault::new(&[1; 32], owner.clone()), "data");
        let image = "hub.example/web@sha256:ab";
        let workload = Workload {
            lease: LeaseId(9),
            manifest_hash: "a".into(),
            services: vec![Service::new("web", image)],
        };
        let login =
            Credentials { host: "hub.example".into(), username: "name".into(), password: "word".into() };
        let own = [OwnAccess { host: login.host.clone(), mirror: None, login: Some(login.clone()) }];
        let mut plain = ExistingState::default();
        plain.images.insert("web".into(), image.into());
        plain.avoided_nodes.insert("web".into(), ["mig".into(), "sliced".into()].into());
        let logged_in = ExistingState { own_logins: [("web".into(), login)].into(), ..plain.clone() };
        let of_earlier_release = ExistingState { old_templates: ["web".into()].into(), ..plain.clone() };
        for started in [plain, logged_in, of_earlier_release] {
            let mut objects = objects::build(&config, &Names::new(&owner), &workload, &started).unwrap();
            let deployment = serde_json::from_value(objects.pop().unwrap().value).unwrap();
            let running =
                ClusterSnapshot { deployments: vec![Arc::new(deployment)], ..ClusterSnapshot::default() };
            assert_eq!(existing_state(&workload, &running, &own), started);
        }
    }
}
