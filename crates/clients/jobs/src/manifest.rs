//! The manifest of a job's lease.

use iono_client::lease::FilePath;
use iono_client::manifest::Deployment;
use iono_client::{Error, ErrorKind, Manifest, Result};
use serde_json::{Value, json};

use crate::spec::{JobSpec, Size, Terms};

pub(crate) const SERVICE: &str = "job";
/// Where the join of an array gets the outputs of the other tasks.
pub(crate) const PARTS_FOLDER: &str = "/job/parts";

/// A path in a node.
pub(crate) fn file_path(rank: u32, path: impl Into<String>) -> FilePath {
    FilePath { service: SERVICE.to_owned(), replica: Some(rank), path: path.into() }
}

/// The command is in the runner's arguments and the variables in its environment, so no shell ever parses them.
pub(crate) fn manifest(spec: &JobSpec, name: &str) -> Manifest {
    let mut env: Vec<String> = spec.env.iter().map(|(name, value)| format!("{name}={value}")).collect();
    env.push(format!("IONO_NODES={}", spec.nodes));
    env.extend(spec.output.iter().map(|output| format!("IONO_OUT={}", output.remote)));
    env.extend(spec.is_detached.then(|| "IONO_DETACHED=1".to_owned()));
    env.extend(spec.runs_once.then(|| "IONO_ONCE=1".to_owned()));
    env.extend(spec.has_join().then(|| format!("IONO_PARTS={PARTS_FOLDER}")));
    let service = json!({
        "image": spec.image,
        "init": true,
        "restart": if spec.runs_once { "never" } else { "always" },
        "command": ["/bin/sh", "-c", include_str!("runner.sh"), "job"],
        "args": spec.command,
        "env": env,
        "params": {"storage": {"work": {"mount": "/job"}}},
    });
    Manifest::from_text(as_yaml(&document(
        name,
        (SERVICE, service),
        spec.replicas(),
        &spec.size,
        &spec.terms,
    )))
}

/// A manifest with one service, given with its name. If that mounts a volume, it is `work`.
pub(crate) fn document(
    name: &str,
    (key, service): (&str, Value),
    count: u32,
    size: &Size,
    terms: &Terms,
) -> Value {
    let resources = resources(size, service.get("params").is_some());
    json!({
        "version": "1.0",
        "services": {key: service},
        "profiles": {
            "name": name,
            "mode": if terms.light_nodes { "fizz" } else { "provider" },
            "duration": "1h",
            "compute": {key: {"resources": resources}},
            // Each order states its own price and duration.
            "placement": {"anywhere": {"pricing": {key: {"token": "USD", "amount": 1}}}},
        },
        "deployment": {key: {"anywhere": {"profile": key, "count": count}}},
    })
}

/// JSON is YAML, but for some characters that YAML forbids or takes for line ends.
fn as_yaml(document: &Value) -> String {
    let mut text = String::new();
    for character in document.to_string().chars() {
        match character {
            '\u{7f}'..='\u{9f}' | '\u{2028}' | '\u{2029}' | '\u{feff}' | '\u{fffe}' | '\u{ffff}' => {
                text += &format!("\\u{:04x}", u32::from(character));
            }
            _ => text.push(character),
        }
    }
    text
}

fn resources(size: &Size, has_volume: bool) -> Value {
    let disk = binary_size(&size.disk);
    let mut storage = vec![json!({"size": disk})];
    storage.extend(
        has_volume.then(|| json!({"name": "work", "size": disk, "attributes": {"persistent": true}})),
    );
    let mut resources = json!({
        "cpu": {"units": size.cpus},
        "memory": {"size": binary_size(&size.memory)},
        "storage": storage,
    });
    if size.gpus > 0 {
        resources["gpu"] = json!({"units": size.gpus});
    }
    if let Some(model) = size.gpu_model.as_deref().map(str::to_lowercase).filter(|model| model != "any") {
        let vendor = if model.starts_with("mi") || model.starts_with("rx") { "amd" } else { "nvidia" };
        resources["gpu"]["attributes"] = json!({"vendor": {vendor: [{"model": model}]}});
    }
    resources
}

/// Docker's `4g` and `4GB` are the manifest's `4Gi`.
fn binary_size(text: &str) -> String {
    let size = text.trim().trim_end_matches(['b', 'B']);
    if size.ends_with(['k', 'K', 'm', 'M', 'g', 'G', 't', 'T']) {
        format!("{size}i")
    } else {
        size.to_owned()
    }
}

/// The most that the outputs of a task can have: the size of the volumes. Fails if the options make no valid manifest.
pub(crate) fn max_output_bytes(spec: &JobSpec) -> Result<u64> {
    Ok(u64::from(parse(&manifest(spec, SERVICE))?.order().resources.storage) << 19)
}

/// Parses a manifest that was made of options.
pub(crate) fn parse(manifest: &Manifest) -> Result<Deployment> {
    manifest.parse().map_err(|error| {
        // Places in a file that the tenant has never seen are of no use.
        let lines = error.message.lines().map(|line| {
            line.strip_prefix("deploy.yaml:")
                .and_then(|line| line.split_once(": "))
                .map_or(line, |(_, why)| why)
        });
        Error::new(ErrorKind::Usage, lines.collect::<Vec<_>>().join("\n"))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::spec::tests::spec;

    #[test]
    fn sizes_are_read_as_docker_reads_them() {
        for (memory, mib) in [("4g", 4_096), ("4GB", 4_096), ("512m", 512), ("1.5 GiB", 1_536), ("64Mi", 64)]
        {
            let size = Size { memory: memory.into(), gpus: 2, gpu_model: Some("H100".into()), ..spec().size };
            let ordered = manifest(&JobSpec { size, ..spec() }, "a").parse().unwrap().order().resources;
            assert_eq!((ordered.memory, ordered.gpus, ordered.gpu_model.as_str()), (mib, 2, "h100"));
        }
        let size = Size { memory: "much".into(), ..spec().size };
        let refusal = max_output_bytes(&JobSpec { size, ..spec() }).unwrap_err().message;
        assert!(refusal.contains("much") && !refusal.contains("deploy.yaml"), "{refusal}");
        assert_eq!(max_output_bytes(&spec()).unwrap(), 64 << 20);
    }

    proptest::proptest! {
        #[test]
        fn arguments_stay_text(word in "[^\u{0}]{0,20}") {
            let command = vec![word, "true".into(), "007".into(), "\u{85}\u{2028} $(x) #".into()];
            let parsed = manifest(&JobSpec { command: command.clone(), ..spec() }, "a").parse().unwrap();
            proptest::prop_assert_eq!(&parsed.services[0].service.args, &command);
        }
    }
}
