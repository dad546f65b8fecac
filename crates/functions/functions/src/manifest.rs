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
/// The compiled code needs this many times the code's size on disk.
const COMPILED_FACTOR: u64 = 8;
/// Several calls of WebAssembly run at once, so a lease has this many times the memory of one.
const CALL_MEMORY_FACTOR: u64 = 2;
/// A database needs this many times its size on disk: for itself, its journal, two checkpoints, and one that is
/// being made or fetched.
const DATABASE_DISK_FACTOR: u64 = 5;
const CONTAINER_DISK_MIB: u64 = 1_024;
/// Beside a container, the runner only passes requests on.
const MAX_PROXY_CPU_MILLIS: u32 = 500;
const MIB: u64 = 1 << 20;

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
    // Each secret is resolved to a placeholder, and then replaced by the actual value.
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
    let mut manifest = Manifest::from_text(document(function, definition).to_string());
    for (name, value) in secrets {
        // A manifest drops one line end from a secret's file, so one is added here.
        manifest = manifest.attach(name, format!("{}\n", value.expose()));
    }
    manifest
}

/// The service and the variable of a secret.
fn place_of(definition: &Definition, name: &str) -> (&'static str, String) {
    match definition.code {
        Code::Container { .. } => (CONTAINER_SERVICE, name.to_owned()),
        _ => (RUNNER_SERVICE, format!("{SECRET_PREFIX}{name}")),
    }
}

/// One service of a node's lease.
struct Service {
    name: &'static str,
    /// Its entry under `services`.
    description: Value,
    /// Its entry under `profiles.compute`.
    resources: Value,
}

fn document(function: B256, definition: &Definition) -> Value {
    let services = services(function, definition);
    let by_service = |entry: fn(&Service) -> Value| {
        Value::Object(services.iter().map(|service| (service.name.to_owned(), entry(service))).collect())
    };
    json!({
        "version": "1.0",
        "services": by_service(|service| service.description.clone()),
        "profiles": {
            "mode": "provider",
            "duration": "1h",
            "compute": by_service(|service| service.resources.clone()),
            // Each order states its own price and duration.
            "placement": {"anywhere": {"pricing": by_service(|_| json!({"token": "USD", "amount": 1}))}},
        },
        "deployment": by_service(|service| json!({"anywhere": {"profile": service.name, "count": 1}})),
    })
}

/// The runner, and the function's container if it has one.
fn services(function: B256, definition: &Definition) -> Vec<Service> {
    let setup = serde_json::to_string(&definition.setup()).expect("plain data always becomes JSON");
    let mut runner = json!({
        "image": format!("ionosphere/function-runner:{VERSION}"),
        "sealed": true,
        "command": ["function-runner"],
        "args": ["--function", function.to_string(), "--setup", setup],
        // Other hosts make another manifest, so all versions of a lease have the same.
        "env": [format!("IONO_HOSTS={}", definition.hosts.join(","))],
        "expose": [port_for(PORT, RUNNER_SERVICE)],
    });
    let Code::Container { image, port } = &definition.code else {
        runner["secrets"] = secret_entries(definition);
        return vec![Service {
            name: RUNNER_SERVICE,
            description: runner,
            resources: engine_resources(definition),
        }];
    };

    runner["expose"] = json!([port_for(PORT, RUNNER_SERVICE), port_for(PROXY_PORT, CONTAINER_SERVICE)]);
    let proxy_variables = ["HTTP_PROXY", "HTTPS_PROXY", "http_proxy", "https_proxy"];
    let container = json!({
        "image": image,
        "sealed": true,
        "env": proxy_variables.map(|name| format!("{name}=http://{RUNNER_SERVICE}:{PROXY_PORT}")),
        "secrets": secret_entries(definition),
        "expose": [port_for(*port, RUNNER_SERVICE)],
    });
    let cpu_millis = definition.cpu_millis;
    vec![
        Service {
            name: CONTAINER_SERVICE,
            description: container,
            resources: resources(cpu_millis, definition.memory_mib.into(), CONTAINER_DISK_MIB),
        },
        Service {
            name: RUNNER_SERVICE,
            description: runner,
            resources: resources(cpu_millis.min(MAX_PROXY_CPU_MILLIS), RUNNER_MIB, RUNNER_MIB),
        },
    ]
}

fn secret_entries(definition: &Definition) -> Value {
    let entries = definition.secrets.iter().enumerate().map(|(number, name)| {
        let (_, variable) = place_of(definition, name);
        json!({"name": format!("secret-{number}"), "file": name, "env": variable})
    });
    Value::Array(entries.collect())
}

/// Opens a port for one service of the lease, and for nobody outside.
fn port_for(port: u16, service: &str) -> Value {
    json!({"port": port, "to": [{"service": service}]})
}

/// The resources of a runner that answers the calls itself.
fn engine_resources(definition: &Definition) -> Value {
    let own_mib = u64::from(definition.memory_mib);
    let files_mib = definition.files().iter().map(|file| file.bytes).sum::<u64>().div_ceil(MIB);
    let memory_mib = match definition.code {
        Code::Wasm(_) => CALL_MEMORY_FACTOR * own_mib + COMPILER_FACTOR * files_mib,
        Code::Database => own_mib,
        Code::Storage(_) | Code::Container { .. } => 0,
    };
    let disk_mib = match definition.code {
        Code::Wasm(_) => COMPILED_FACTOR * files_mib,
        Code::Database => DATABASE_DISK_FACTOR * own_mib,
        Code::Storage(_) | Code::Container { .. } => files_mib,
    };
    resources(definition.cpu_millis, RUNNER_MIB + memory_mib, RUNNER_MIB + disk_mib)
}

fn resources(cpu_millis: u32, memory_mib: u64, disk_mib: u64) -> Value {
    json!({"resources": {
        "cpu": {"units": format!("{cpu_millis}m")},
        "memory": {"size": format!("{memory_mib}Mi")},
        "storage": [{"size": format!("{disk_mib}Mi")}],
    }})
}
