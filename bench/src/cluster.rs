//! Cost of a lease on a cluster for the provider, with few and with many leases: requests to the API server, CPU
//! time and memory, from the lease's manifest to its removal. All objects are real, but the pods have no node to
//! run on. Each number of leases is measured in a child process, so that memory of earlier runs does not count.

use std::process::Stdio;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use futures::future::try_join_all;
use iono_primitives::{LeaseId, ProviderId};
use iono_runtime::api::NoEndpointUpdater;
use iono_runtime::{Owner, Port, Protocol, Runtime, RuntimeError, Secret, Service, Vault, Workload};
use iono_runtime_kubernetes::{ClusterConfig, KubernetesConfig, KubernetesRuntime};
use metrics_exporter_prometheus::{PrometheusBuilder, PrometheusHandle};
use nix::sys::resource::{UsageWho, getrusage};
use serde::{Deserialize, Serialize};
use tokio::process::Command;

use crate::figure::Figure;

/// Numbers of leases that are compared.
const FEW_LEASES: u64 = 50;
const MANY_LEASES: u64 = 200;
/// Highest ratio between the cost of one of many leases and one of few.
const MAX_GROWTH: f64 = 1.1;
/// How often the provider reads the state of all leases meanwhile.
const OBSERVATIONS: u32 = 12;
/// Variable that gives a child process its number of leases.
const LEASES_VARIABLE: &str = "IONO_BENCH_LEASES";
/// Metric in which the runtime counts its requests.
const REQUESTS_METRIC: &str = "iono_kubernetes_requests_total";

/// Cost of one lease.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
struct Cost {
    requests: f64,
    cpu_ms: f64,
    memory_kib: f64,
}

/// Measures on the cluster of `KUBECONFIG`, or on the test cluster. If that is started here it is also stopped, since
/// even an idle one takes CPU time from the other parts.
pub(crate) async fn measure() -> Result<Vec<Figure>> {
    if std::env::var_os("KUBECONFIG").is_some() || cluster_command("is-up")?.status().await?.success() {
        return compare().await;
    }
    test_cluster("up").await?;
    let figures = compare().await;
    test_cluster("down").await?;
    figures
}

fn cluster_command(action: &str) -> Result<Command> {
    let mut command = Command::new(iono_testkit::repo_root()?.join("deploy/testbed/cluster"));
    command.arg(action);
    Ok(command)
}

async fn test_cluster(action: &str) -> Result<()> {
    let status = cluster_command(action)?.status().await?;
    ensure!(status.success(), "`deploy/testbed/cluster {action}` ended with {status}");
    Ok(())
}

/// Measures few leases and many, and compares them.
async fn compare() -> Result<Vec<Figure>> {
    let (few, many) = (measure_in_child(FEW_LEASES).await?, measure_in_child(MANY_LEASES).await?);
    let rows = [
        ("api_calls", "requests to the API server", "requests", few.requests, many.requests),
        ("cpu", "CPU time of the provider", "ms", few.cpu_ms, many.cpu_ms),
        ("memory", "memory of the provider", "KiB", few.memory_kib, many.memory_kib),
    ];
    let mut figures = Vec::new();
    for (name, what, unit, few, many) in rows {
        for (count, cost) in [(FEW_LEASES, few), (MANY_LEASES, many)] {
            let what = format!("{what}, each of {count} leases on a cluster");
            figures.push(Figure::new(format!("cluster_{name}_per_lease_of_{count}"), what, cost, unit));
        }
        let growth = many / few;
        let what = format!("  of {MANY_LEASES} against {FEW_LEASES}");
        figures.push(Figure::new(format!("cluster_{name}_growth"), what, growth, "").at_most(MAX_GROWTH));
    }
    Ok(figures)
}

/// Runs a measurement in a child process.
async fn measure_in_child(leases: u64) -> Result<Cost> {
    let mut command = Command::new(std::env::current_exe()?);
    command.arg("cluster").env(LEASES_VARIABLE, leases.to_string()).stdout(Stdio::piped());
    // `output` would take the child's standard error too, and hide why it has failed.
    let output = command.spawn()?.wait_with_output().await?;
    ensure!(output.status.success(), "the measurement with {leases} leases ended with {}", output.status);
    serde_json::from_slice(&output.stdout).context("the measurement said nothing")
}

/// In a child process: measures, prints the result as JSON and returns true.
#[allow(clippy::print_stdout)] // the parent reads the output
pub(crate) async fn run_if_child() -> Result<bool> {
    let Ok(leases) = std::env::var(LEASES_VARIABLE) else { return Ok(false) };
    let cost = measure_cost(leases.parse()?).await?;
    println!("{}", serde_json::to_string(&cost)?);
    Ok(true)
}

async fn measure_cost(leases: u64) -> Result<Cost> {
    let metrics = PrometheusBuilder::new().install_recorder()?;
    let dir = tempfile::tempdir()?;
    let owner = Owner { chain_id: 0, registry: [7; 20].into(), provider: ProviderId(std::process::id()) };
    let config = KubernetesConfig {
        nodes: [("network.ionosphere/nowhere".to_owned(), "yes".to_owned())].into(),
        shared_images: ["registry.example/*".to_owned()].into(),
        ..KubernetesConfig::new(Vault::new(&[1; 32], owner), dir.path())
    };
    let kubeconfig = iono_e2e::engine::kubeconfig()?;
    let cluster = ClusterConfig::load(Some(&kubeconfig), None).await?;
    let runtime = Arc::new(KubernetesRuntime::new(cluster, config));
    // Runs one lease first, so that connections and lazy initialisation do not count.
    run_leases(&runtime, [LeaseId(1)]).await?;
    let before = (requests(&metrics), cpu_time()?, resident_kib()?);
    let all: Vec<LeaseId> = (2..leases + 2).map(LeaseId).collect();
    let resident = run_leases(&runtime, all).await?;
    let after = (requests(&metrics), cpu_time()?);
    #[allow(clippy::cast_precision_loss)] // far below 2^52
    let count = leases as f64;
    Ok(Cost {
        requests: (after.0 - before.0) / count,
        cpu_ms: (after.1 - before.1).as_secs_f64() * 1e3 / count,
        memory_kib: (resident - before.2) / count,
    })
}

/// Runs leases from manifest to removal; gives this process's memory in KiB while all of them exist.
async fn run_leases(
    runtime: &Arc<KubernetesRuntime>,
    leases: impl IntoIterator<Item = LeaseId>,
) -> Result<f64> {
    let leases: Vec<LeaseId> = leases.into_iter().collect();
    let applied = leases.iter().map(|lease| {
        let (runtime, lease) = (Arc::clone(runtime), *lease);
        async move {
            runtime.store_manifest(lease, &[0; 2_048]).await?;
            match runtime.apply(&workload(lease), &NoEndpointUpdater).await {
                // The pods never become ready, since no node matches.
                Err(RuntimeError::Engine(reason)) if reason.contains("no node takes it") => anyhow::Ok(()),
                other => anyhow::bail!("lease {lease}: {other:?}"),
            }
        }
    });
    let observe = async {
        for _ in 0..OBSERVATIONS {
            tokio::time::sleep(Duration::from_secs(5)).await;
            runtime.observe().await?;
        }
        anyhow::Ok(())
    };
    tokio::try_join!(try_join_all(applied), observe)?;
    let observed = runtime.observe().await?;
    let complete =
        observed.iter().filter(|lease| lease.services.iter().all(|service| service.replicas.len() == 1));
    ensure!(complete.count() == leases.len(), "{} of {} leases are there", observed.len(), leases.len());
    let resident = resident_kib()?;
    try_join_all(leases.iter().map(|lease| runtime.remove(*lease))).await?;
    Ok(resident)
}

/// A typical web server with a variable and a port.
fn workload(lease: LeaseId) -> Workload {
    let mut service = Service::new("web", "registry.example/web:1");
    service.ports = vec![Port::new(8_080, Protocol::Tcp)];
    service.env.insert("NAME".to_owned(), Secret::new("value"));
    service.limits.cpu_millis = 10;
    Workload { lease, manifest_hash: format!("{lease:064}"), services: vec![service] }
}

fn requests(metrics: &PrometheusHandle) -> f64 {
    let text = metrics.render();
    let line = text.lines().find_map(|line| line.strip_prefix(REQUESTS_METRIC));
    line.and_then(|value| value.trim().parse().ok()).unwrap_or(0.0)
}

/// User and system CPU time of this process.
fn cpu_time() -> Result<Duration> {
    let used = getrusage(UsageWho::RUSAGE_SELF)?;
    let time = |value: nix::sys::time::TimeVal| {
        let (seconds, micros) = (value.tv_sec(), value.tv_usec());
        Duration::from_secs(seconds.unsigned_abs()) + Duration::from_micros(micros.unsigned_abs())
    };
    Ok(time(used.user_time()) + time(used.system_time()))
}

/// Resident memory of this process in KiB.
fn resident_kib() -> Result<f64> {
    let text = std::fs::read_to_string("/proc/self/status")?;
    let line = text.lines().find_map(|line| line.strip_prefix("VmRSS:"));
    let number = line.and_then(|line| line.trim().strip_suffix("kB")).map(str::trim);
    number.and_then(|number| number.parse().ok()).context("the system does not say how much memory this is")
}
