//! Decides whether what a node counts as GPUs may be sold. They must be whole cards, and the node's version of NVIDIA's
//! container toolkit must have no known way to escape from a container.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::Pod;

/// What is known of the GPUs of a node that has some.
pub(super) struct NodeGpus<'a> {
    pub(super) resource: &'a str,
    /// The units of the resource that the node offers to pods.
    pub(super) units: u64,
    pub(super) labels: &'a BTreeMap<String, String>,
    /// The cards of that vendor which the node's agent sees; 0 if it has no agent or that cannot see them.
    pub(super) seen_cards: u64,
    pub(super) toolkit_version: Option<&'a str>,
}

impl NodeGpus<'_> {
    /// Why the GPUs are not offered, and what the owner can do.
    pub(super) fn why_withheld(&self) -> Option<String> {
        if let Some(sign) = self.sign_of_sharing() {
            return Some(format!(
                "its GPUs are parts of cards ({sign}), and only whole cards are sold; turn off MIG, MPS and time \
                 slicing on this node"
            ));
        }
        iono_runtime::isolation::check_nvidia_toolkit(self.toolkit_version?).err()
    }

    fn sign_of_sharing(&self) -> Option<String> {
        if self.resource.contains("/mig-") || self.resource.ends_with(".shared") {
            return Some(format!("the resource is {}", self.resource));
        }
        if let Some((name, value)) = self.labels.iter().find(|(name, value)| means_sharing(name, value)) {
            return Some(format!("{name}={value}"));
        }
        let has_more_units = self.seen_cards > 0 && self.units > self.seen_cards;
        has_more_units.then(|| format!("{} of {} on {} cards", self.units, self.resource, self.seen_cards))
    }
}

/// Reads a label of NVIDIA's feature discovery or of GKE. `nvidia.com/mig.strategy` says nothing: nodes with whole
/// cards have it too.
fn means_sharing(label: &str, value: &str) -> bool {
    match label {
        "nvidia.com/gpu.product" => value.contains("-MIG-") || value.ends_with("-SHARED"),
        "nvidia.com/gpu.replicas" => value.parse::<u32>().is_ok_and(|replicas| replicas > 1),
        "nvidia.com/gpu.sharing-strategy" => value != "none",
        "cloud.google.com/gke-gpu-sharing-strategy" | "cloud.google.com/gke-gpu-partition-size" => true,
        _ => false,
    }
}

/// The version of NVIDIA's container toolkit, if this is the pod by which the GPU Operator installs it on `node`.
pub(super) fn toolkit_version<'a>(pod: &'a Pod, node: &str) -> Option<&'a str> {
    let spec = pod.spec.as_ref().filter(|spec| spec.node_name.as_deref() == Some(node))?;
    // A lease's pod proves nothing: a tenant of another provider on this cluster can run an image of any name.
    if crate::names::lease_of(&pod.metadata).is_some() {
        return None;
    }
    let mut images = spec.containers.iter().filter_map(|container| container.image.as_deref());
    let (_, tag) = images.find_map(|image| image.split_once("/container-toolkit:v"))?;
    tag.split('@').next()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn four_units(labels: &BTreeMap<String, String>) -> NodeGpus<'_> {
        NodeGpus { resource: "nvidia.com/gpu", units: 4, labels, seen_cards: 0, toolkit_version: None }
    }

    #[test]
    fn parts_of_cards_are_not_sold() {
        for (label, value, is_sold) in [
            ("nvidia.com/gpu.product", "NVIDIA-H100-80GB-HBM3", true),
            ("nvidia.com/gpu.product", "A100-SXM4-40GB-MIG-1g.5gb", false),
            ("nvidia.com/gpu.product", "Tesla-T4-SHARED", false),
            ("nvidia.com/mig.strategy", "single", true),
            ("nvidia.com/gpu.replicas", "1", true),
            ("nvidia.com/gpu.replicas", "4", false),
            ("nvidia.com/gpu.sharing-strategy", "none", true),
            ("nvidia.com/gpu.sharing-strategy", "mps", false),
            ("cloud.google.com/gke-gpu-partition-size", "1g.5gb", false),
        ] {
            let labels = BTreeMap::from([(label.to_owned(), value.to_owned())]);
            assert_eq!(four_units(&labels).why_withheld().is_none(), is_sold, "{label}={value}");
        }
        let labels = BTreeMap::new();
        assert_eq!(NodeGpus { seen_cards: 4, ..four_units(&labels) }.why_withheld(), None);
        assert!(NodeGpus { seen_cards: 1, ..four_units(&labels) }.why_withheld().is_some());
        assert!(
            NodeGpus { resource: "nvidia.com/mig-1g.5gb", ..four_units(&labels) }.why_withheld().is_some()
        );
    }

    #[test]
    fn cards_behind_a_toolkit_with_a_known_escape_are_not_sold() {
        let labels = BTreeMap::new();
        for (tag, is_sold) in [("v1.16.1-ubuntu20.04", false), ("v1.19.1", true), ("v1.19.1@sha256:ab", true)]
        {
            let container =
                json!({"name": "a", "image": format!("registry.example/k8s/container-toolkit:{tag}")});
            let pod = serde_json::from_value(json!({"spec": {"nodeName": "n", "containers": [container]}}))
                .unwrap();
            let gpus = NodeGpus { toolkit_version: toolkit_version(&pod, "n"), ..four_units(&labels) };
            assert_eq!(gpus.why_withheld().is_none(), is_sold, "{tag}");
            assert_eq!(toolkit_version(&pod, "other"), None);
        }
    }
}
