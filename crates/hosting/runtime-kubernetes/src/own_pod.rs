//! The small pod in which the provider runs a script of its own.

use serde_json::{Value, json};

use crate::KubernetesConfig;
use crate::scheduling::tolerations;

pub(crate) fn spec(config: &KubernetesConfig, image: &str, script: &str) -> Value {
    // Low requests fit on a full node; higher limits let it start fast.
    let requests = json!({"cpu": "10m", "memory": "32Mi", "ephemeral-storage": "16Mi"});
    let limits = json!({"cpu": "500m", "memory": "32Mi", "ephemeral-storage": "16Mi"});
    json!({
        "terminationGracePeriodSeconds": 0,
        "automountServiceAccountToken": false,
        "tolerations": tolerations(&config.gpu_resource),
        "containers": [{
            "name": "probe", "image": image, "command": ["/bin/sh", "-c", script],
            "resources": {"limits": limits, "requests": requests},
        }]
    })
}
