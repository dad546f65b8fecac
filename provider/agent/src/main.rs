//! `node-agent`: reports what Kubernetes does not know about a node: GPUs and their memory, the disk's class,
//! temperatures and benchmark results. It needs no permissions in the cluster or on the node, and only answers
//! requests (ST-1, ST-2). Its command `guard` runs in a pod of its own, which does have permissions.

mod bandwidth_test;
mod guard;
mod monitor;
mod reach;
mod server;

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, Result};
use clap::{Parser, Subcommand};
use iono_hardware::AGENT_PORT;
use iono_telemetry::{LogFormat, OtlpEndpoint, Process, TelemetryConfig};
use monitor::MachineMonitor;

/// Time for running requests to finish on shutdown.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(5);

/// Tells a provider what a node of its cluster has and does.
#[derive(Debug, Parser)]
#[command(
    name = "node-agent",
    version = iono_version::VERSION,
    after_help = "Example:\n  node-agent --listen 0.0.0.0:9105 --scratch /scratch --reach provider.example.org:8443\n  \
                  curl -s localhost:9105/v1/report | jq .measured"
)]
struct Cli {
    /// Where reports are served.
    #[arg(long, env = "IONO_AGENT_LISTEN", default_value_t = all_interfaces())]
    listen: SocketAddr,
    /// Folder on the disk that pods write to: its class is told and its speed measured, with 64 MiB of it.
    #[arg(long, env = "IONO_AGENT_SCRATCH", default_value = "/scratch")]
    scratch: PathBuf,
    /// Address that ought to answer from here, such as the provider's own; may be repeated.
    #[arg(long, env = "IONO_AGENT_REACH", value_delimiter = ',', value_name = "HOST:PORT")]
    reach: Vec<String>,
    /// Where metrics and health are served (ready: once there is a report); nowhere when left out.
    #[arg(long, env = "IONO_AGENT_METRICS")]
    metrics: Option<SocketAddr>,
    /// Form of the log lines: text or json.
    #[arg(long, env = "IONO_AGENT_LOG", default_value = "text", value_parser = log_format)]
    log: LogFormat,
    /// URL of a collector to which spans are exported, by OTLP over HTTP; none are exported when left out.
    // The URL may contain a password, so `--help` must not show the variable's value. It is checked only when the
    // export starts, since clap would quote a malformed one.
    #[arg(long, env = "IONO_AGENT_OTLP_ENDPOINT", hide_env_values = true)]
    #[arg(value_name = "URL")]
    otlp_endpoint: Option<OtlpEndpoint>,
    #[command(subcommand)]
    command: Option<Command>,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Limits and records the traffic of the leases on this node, as their provider says.
    #[command(after_help = "Example:\n  node-agent guard run")]
    Guard(guard::GuardArgs),
}

fn all_interfaces() -> SocketAddr {
    SocketAddr::from(([0, 0, 0, 0], AGENT_PORT))
}

fn log_format(text: &str) -> Result<LogFormat, String> {
    match text {
        "text" => Ok(LogFormat::Text),
        "json" => Ok(LogFormat::Json),
        other => Err(format!("`{other}` is neither text nor json")),
    }
}

#[tokio::main(worker_threads = 2)]
async fn main() -> Result<()> {
    let cli = Cli::parse();
    let telemetry = TelemetryConfig {
        format: cli.log,
        listen: cli.metrics,
        otlp_endpoint: cli.otlp_endpoint,
        ..TelemetryConfig::default()
    };
    if let Some(Command::Guard(args)) = cli.command {
        return guard::run(args, &telemetry).await;
    }
    let process = Process::start(&telemetry, &[])?;
    // The check comes first, since a process without checks counts as ready.
    let machine = process.health.check("machine");
    process.serve_health().await?;
    let shutdown = process.shutdown;
    reach::validate(&cli.reach)?;
    let monitor = Arc::new(MachineMonitor::new(cli.scratch, cli.reach));
    // Start serving at once: until the first measurements are done, the answer says that there is no report yet.
    server::serve(cli.listen, Arc::clone(&monitor), &shutdown)
        .await
        .with_context(|| format!("cannot listen on {}; choose another --listen", cli.listen))?;
    let token = shutdown.token();
    shutdown.spawn("facts", monitor::run(monitor, machine, token));
    shutdown.drain(DRAIN_TIMEOUT).await;
    Ok(shutdown.outcome()?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_agent_and_its_guard_take_a_collector() {
        let url = "http://127.0.0.1:4318";
        for command in [&[][..], &["guard", "run"]] {
            let arguments = [&["node-agent", "--otlp-endpoint", url], command].concat();
            let endpoint = Cli::try_parse_from(arguments).unwrap().otlp_endpoint;
            assert_eq!(serde_json::to_value(endpoint).unwrap(), url, "{command:?}");
        }
    }
}
