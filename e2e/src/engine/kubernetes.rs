//! Drives a cluster directly with kubectl, and creates the same objects as a provider.

use std::path::PathBuf;
use std::process::Stdio;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::process::Command;

use super::{DNS_SERVER, ManualRun, output, provider_objects, until_served};
use crate::examples;

/// Kinds of objects that a lease may have, the namespace last.
const LEASE_KINDS: &str =
    "deployments,statefulsets,jobs,pods,persistentvolumeclaims,services,networkpolicies,secrets,namespaces";

/// Path of `KUBECONFIG`, or of the test cluster's configuration.
///
/// # Errors
/// When there is no such file.
pub fn kubeconfig() -> Result<PathBuf> {
    let cache = || {
        let cache = std::env::var_os("IONO_CACHE").map(PathBuf::from);
        cache.or_else(|| Some(PathBuf::from(std::env::var_os("HOME")?).join(".cache/ionosphere")))
    };
    let path = std::env::var_os("KUBECONFIG")
        .map(PathBuf::from)
        .or_else(|| Some(cache()?.join("kubernetes/run/admin.conf")))
        .context("neither KUBECONFIG nor HOME is set")?;
    ensure!(
        path.exists(),
        "there is no cluster at {}: start one with deploy/testbed/cluster up",
        path.display()
    );
    Ok(path)
}

async fn kubectl(args: &[&str]) -> Result<String> {
    let output = Command::new("kubectl").arg("--kubeconfig").arg(kubeconfig()?).args(args).output().await?;
    let stderr = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "kubectl {} failed: {}", args.join(" "), stderr.trim());
    Ok(String::from_utf8_lossy(&output.stdout).trim().to_owned())
}

pub(super) async fn load(image: &str) -> Result<()> {
    let script = iono_testkit::repo_root()?.join("deploy/testbed/cluster");
    let status = Command::new(script).args(["load", image]).status().await?;
    ensure!(status.success(), "the cluster does not take the image {image}");
    Ok(())
}

pub(super) fn settings() -> Result<String> {
    Ok(format!(
        "[runtime]\nengine = \"kubernetes\"\ndns = [\"{DNS_SERVER}\"]\n[runtime.kubernetes]\nkubeconfig = \"{}\"\n\
         storage_tier = \"ssd\"\nprobe_image = \"docker.io/{}\"\n",
        kubeconfig()?.display(),
        examples::HELLO_IMAGE
    ))
}

/// Applies the objects of `examples/hello.yaml` with `kubectl apply`, and measures the time until their pod answers.
pub(super) async fn run_manually() -> Result<ManualRun> {
    let (space, objects) = provider_objects::hello()?;
    let list = json!({"apiVersion": "v1", "kind": "List", "items": objects}).to_string();
    let start = Instant::now();
    let mut apply = Command::new("kubectl")
        .arg("--kubeconfig")
        .arg(kubeconfig()?)
        .args(["apply", "--server-side", "-f", "-"])
        .stdin(Stdio::piped())
        .stdout(Stdio::null())
        .spawn()?;
    apply.stdin.take().context("no stdin")?.write_all(list.as_bytes()).await?;
    ensure!(apply.wait().await?.success(), "kubectl apply failed");
    let address = first_pod_address(&space).await?;
    until_served(&format!("http://{address}:{}/", examples::HELLO_PORT), start).await?;
    let seconds = start.elapsed().as_secs_f64();
    let pod = kubectl(&["get", "pods", "-n", &space, "-o", "jsonpath={.items[0].metadata.name}"]).await?;
    let limits = limits(&format!("{space}/{pod}")).await?;
    kubectl(&["delete", "namespace", &space]).await?;
    Ok(ManualRun { seconds, limits })
}

/// Waits until the first pod of a namespace has an address.
async fn first_pod_address(space: &str) -> Result<String> {
    let mut watch = Command::new("kubectl")
        .arg("--kubeconfig")
        .arg(kubeconfig()?)
        .args(["get", "pods", "-n", space, "--watch", "-o", "jsonpath={.status.podIP}{\"\\n\"}"])
        .stdout(Stdio::piped())
        .kill_on_drop(true)
        .spawn()?;
    let mut lines = BufReader::new(watch.stdout.take().context("no stdout")?).lines();
    let found = async {
        while let Some(line) = lines.next_line().await? {
            if !line.trim().is_empty() {
                return Ok(line.trim().to_owned());
            }
        }
        anyhow::bail!("the watch of {space} ended")
    };
    tokio::time::timeout(Duration::from_secs(30), found).await.context("no pod got an address")?
}

/// Pods as `namespace/name/uid`, without those that are being deleted.
pub(super) async fn pods(labels: &[&str]) -> Result<Vec<String>> {
    let text = kubectl(&["get", "pods", "-A", "-l", &labels.join(","), "-o", "json"]).await?;
    let found: Value = serde_json::from_str(&text)?;
    let items = found["items"].as_array().into_iter().flatten().map(|pod| &pod["metadata"]);
    let running = items.filter(|metadata| metadata["deletionTimestamp"].is_null());
    let text = |metadata: &Value, key: &str| metadata[key].as_str().map(str::to_owned);
    let name = |metadata: &Value| {
        let parts = ["namespace", "name", "uid"].map(|key| text(metadata, key));
        Some(parts.into_iter().collect::<Option<Vec<_>>>()?.join("/"))
    };
    running.map(name).collect::<Option<_>>().context("a pod without a name")
}

pub(super) async fn limits(pod: &str) -> Result<Value> {
    let mut parts = pod.split('/');
    let (space, name) = parts.next().zip(parts.next()).context("a pod has a namespace")?;
    let text = kubectl(&["get", "pod", name, "-n", space, "-o", "json"]).await?;
    let pod: Value = serde_json::from_str(&text)?;
    let (spec, container) = (&pod["spec"], &pod["spec"]["containers"][0]);
    Ok(json!({
        "resources": container["resources"], "rights": container["securityContext"], "image": container["image"],
        "pod": spec["securityContext"], "gates": spec["readinessGates"], "restart": spec["restartPolicy"],
        "token": spec["automountServiceAccountToken"], "volumes": spec["volumes"], "probe": container["readinessProbe"],
    }))
}

pub(super) async fn objects_with_labels(labels: &[&str]) -> Result<Vec<String>> {
    let found = kubectl(&["get", LEASE_KINDS, "-A", "-l", &labels.join(","), "-o", "name"]).await?;
    Ok(found.lines().map(str::to_owned).collect())
}

pub(super) fn clear(owner: &str) {
    let Ok(config) = kubeconfig() else { return };
    let config = format!("--kubeconfig={}", config.display());
    for kind in ["namespaces", "secrets"] {
        let all: &[&str] = if kind == "secrets" { &["-n", "ionosphere"] } else { &[] };
        output("kubectl", &[&[config.as_str(), "delete", kind, "-l", owner, "--wait=false"], all].concat());
    }
}
