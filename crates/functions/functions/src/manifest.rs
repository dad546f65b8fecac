//! The manifest of a node's lease. The owner orders it, and the provider compares it before it joins.

use std::collections::BTreeMap;

use alloy::primitives::B256;
use iono_client::Manifest;
use iono_manifest::{LeaseManifest, Secret};
use iono_runner_api::{PORT, PROXY_PORT, SECRET_PREFIX, VERSION};
use serde_json::{Value, json};

use crate::definition::{CONTAINER_SERVICE, Code, Definition};

/// Name of the runner's service.
pub const RUNNER_SERVICE: &str = "runner";
/// MiB of memory and of disk that the runner needs for itself.
const RUNNER_MIB: u64 = 192;
/// Compiling needs this many times the code's size in memory.
const COMPILER_FACTOR: u64 = 48;

/// One node's secrets by name.
pub type Secrets = BTreeMap<String, Secret>;

/// The function for which a lease was ordered.
#[must_use]
pub fn function_of(manifest: &LeaseManifest) -> Option<B256> {
    let runner = manifest.service(RUNNER_SERVICE).filter(|runner| runner.sealed)?;
    runner.args.iter().skip_while(|word| *word != "--function").nth(1)?.parse().ok()
}

/// The secrets of a lease; `None` unless it has exactly the manifest of this definition.
#[must_use]
pub fn secrets_if_equal(function: B256, definition: &Definition, actual: &LeaseManifest) -> Option<Secrets> {
    let deployment = iono_manifest::parse(&document(function, definition).to_string()).ok()?;
    let mut expected = iono_manifest::resolve(&deployment, |_| Ok(b"-".to_vec())).ok()?;
    let mut secrets = Secrets::new();
    for name in &definition.secrets {
        let (service, variable) = place_of(definition, name);
        let value = actual.service(service)?.env.get(&variable)?;
        expected.services.iter_mut().find(|one| one.name == service)?.env.insert(variable, value.clone());
        secrets.insert(name.clone(), value.clone());
    }
    (expected == *actual).then_some(secrets)
}

/// What the owner orders for one node.
pub fn for_order(function: B256, definition: &Definition, secrets: &Secrets) -> Manifest {
    let manifest = Manifest::from_text(document(function, definition).to_string());
    // One line end of a secret's file is left out.
    secrets
        .iter()
        .fold(manifest, |manifest, (name, value)| manifest.attach(name, format!("{}\n", value.expose())))
}

/// The service and the variable of a secret.
fn place_of(definition: &Definition, name: &str) -> (&'static str, String) {
    match definition.code {
        Code::Container { .. } => (CONTAINER_SERVICE, name.to_owned()),
        _ => (RUNNER_SERVICE, format!("{SECRET_PREFIX}{name}")),
    }
}

fn document(function: B256, definition: &Definition) -> Value {
    let secrets = definition.secrets.iter().enumerate().map(|(number, name)| {
        json!({"name": format!("secret-{number}"), "file": name, "env": place_of(definition, name).1})
    });
    let secrets: Vec<Value> = secrets.collect();
    let setup = serde_json::to_string(&definition.setup()).expect("plain data always becomes JSON");
    let only_for = |port: u16, service: &str| json!({"port": port, "to": [{"service": service}]});
    let mut runner = json!({
        "image": format!("ionosphere/function-runner:{VERSION}"),
        "sealed": true,
        "command": ["function-runner"],
        "args": ["--function", function.to_string(), "--setup", setup],
        // Other hosts make another manifest, so all versions of a lease have the same.
        "env": [format!("IONO_HOSTS={}", definition.hosts.join(","))],
        "expose": [only_for(PORT, RUNNER_SERVICE)],
    });
    let (cpu, memory) = (definition.cpu_millis, u64::from(definition.memory_mib));
    let files = definition.files().iter().map(|file| file.bytes).sum::<u64>().div_ceil(1 << 20);
    let services = match &definition.code {
        Code::Container { image, port } => {
            runner["expose"] =
                json!([only_for(PORT, RUNNER_SERVICE), only_for(PROXY_PORT, CONTAINER_SERVICE)]);
            let variables = ["HTTP_PROXY", "HTTPS_PROXY", "http_proxy", "https_proxy"];
            let container = json!({
                "image": image,
                "sealed": true,
                "env": variables.map(|name| format!("{name}=http://{RUNNER_SERVICE}:{PROXY_PORT}")),
                "secrets": secrets,
                "expose": [only_for(*port, RUNNER_SERVICE)],
            });
            vec![
                (CONTAINER_SERVICE, container, resources(cpu, memory, 1_024)),
                (RUNNER_SERVICE, runner, resources(cpu.min(500), RUNNER_MIB, RUNNER_MIB)),
            ]
        }
        code => {
            runner["secrets"] = secrets.into();
            let (memory, disk) = match code {
                // Several calls run at once, and the compiled code is kept.
                Code::Wasm(_) => (2 * memory + COMPILER_FACTOR * files, 8 * files),
                // The database, its journal, two checkpoints, and one that is being made or fetched.
                Code::Database => (memory, 5 * memory),
                _ => (0, files),
            };
            vec![(RUNNER_SERVICE, runner, resources(cpu, RUNNER_MIB + memory, RUNNER_MIB + disk))]
        }
    };
    let each = |value: &dyn Fn(&(&str, Value, Value)) -> Value| -> Value {
        Value::Object(services.iter().map(|service| (service.0.to_owned(), value(service))).collect())
    };
    json!({
        "version": "1.0",
        "services": each(&|(_, service, _)| service.clone()),
        "profiles": {
            "mode": "provider",
            "duration": "1h",
            "compute": each(&|(_, _, resources)| resources.clone()),
            // Each order states its own price and duration.
            "placement": {"anywhere": {"pricing": each(&|_| json!({"token": "USD", "amount": 1}))}},
        },
        "deployment": each(&|(name, ..)| json!({"anywhere": {"profile": name, "count": 1}})),
    })
}

fn resources(cpu_millis: u32, memory_mib: u64, disk_mib: u64) -> Value {
    json!({"resources": {
        "cpu": {"units": format!("{cpu_millis}m")},
        "memory": {"size": format!("{memory_mib}Mi")},
        "storage": [{"size": format!("{disk_mib}Mi")}],
    }})
}
