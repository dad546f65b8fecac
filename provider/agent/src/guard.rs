//! `node-agent guard`: limits and records the traffic of the leases on a node. Its pod is in the node's network, and
//! may change its firewall. One process records; the provider runs the other commands beside it.

use std::collections::{BTreeMap, HashMap};
use std::io::Write as _;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, Result, bail};
use clap::{Args, Subcommand};
use iono_primitives::LeaseId;
use iono_tasks::Periodic;
use iono_telemetry::{Process, TelemetryConfig};
use iono_traffic::{
    Attachment, Chain, Counters, Firewall, GuardedLease, LeaseDirectory, NodeState, Recorder, Retention,
};
use parking_lot::Mutex;
use serde::Serialize;

/// The file with the provider's last instruction.
const STATE_FILE: &str = "state.json";
/// The file with the recorder's present failure.
const FAILURE_FILE: &str = "failure";
/// The folder with the record of connections.
const RECORD_FOLDER: &str = "connections";
/// Largest lease number that fits into the name of a firewall chain, which has room for eleven hex digits.
const MAX_NAMED_LEASE: u64 = (1 << 44) - 1;
/// How often the recording process reads the provider's instruction.
const READ_INTERVAL: Duration = Duration::from_secs(1);

/// Options of `node-agent guard`.
#[derive(Debug, Args)]
pub(crate) struct GuardArgs {
    /// Folder on the node that keeps the record.
    #[arg(long, env = "IONO_GUARD_FOLDER", default_value = "/var/lib/ionosphere")]
    folder: PathBuf,
    #[command(subcommand)]
    command: GuardCommand,
}

#[derive(Debug, Subcommand)]
enum GuardCommand {
    /// Records the connections of leases until SIGTERM.
    Run,
    /// Sets the rules of exactly these leases, and prints their counters; the provider calls it.
    Enforce {
        /// The leases of this node, as JSON.
        state: String,
    },
    /// Searches the record; the provider calls it.
    Find {
        /// What to look for, as JSON.
        query: String,
    },
}

pub(crate) async fn run(args: GuardArgs, telemetry: &TelemetryConfig) -> Result<()> {
    let folder = args.folder;
    match args.command {
        GuardCommand::Run => record(&folder, telemetry).await,
        GuardCommand::Enforce { state } => print(&enforce(&folder, &state).await?),
        GuardCommand::Find { query } => {
            print(&iono_traffic::find(&folder.join(RECORD_FOLDER), &serde_json::from_str(&query)?)?)
        }
    }
}

fn print(answer: &impl Serialize) -> Result<()> {
    Ok(writeln!(std::io::stdout(), "{}", serde_json::to_string(answer)?)?)
}

async fn enforce(folder: &Path, text: &str) -> Result<BTreeMap<LeaseId, Counters>> {
    let state: NodeState = serde_json::from_str(text).context("the state makes no sense")?;

    // The firewall chains that the leases should have. The prefix marks them as this provider's.
    let prefix = format!("iono-{:.5}-", state.owner);
    let name_of = |lease: &GuardedLease| format!("{prefix}{:x}", lease.lease.0 & MAX_NAMED_LEASE);
    let mut wanted = Vec::new();
    for lease in &state.leases {
        let attachment = Attachment::Addresses { local: &lease.local, peers: &lease.peers };
        wanted.extend(Chain::limits(&name_of(lease), attachment, &lease.rules));
        if lease.is_cut {
            wanted.extend(Chain::cut(&name_of(lease), attachment));
        }
    }

    // Reads the counters, and then changes the firewall to exactly these chains.
    let firewall = Firewall::read().await?;
    let counters = state.leases.iter().map(|lease| (lease.lease, firewall.counters(&name_of(lease))));
    let counters = counters.collect();
    let mut obsolete = firewall.chains_beginning_with(&prefix);
    obsolete.retain(|name| wanted.iter().all(|chain| chain.name() != name));
    firewall.change(&wanted, &obsolete).await?;

    // The recorder is another process. It gets the instruction through one file, and reports through another.
    store(&folder.join(STATE_FILE), text)?;
    let failure = std::fs::read_to_string(folder.join(FAILURE_FILE)).unwrap_or_default();
    if !failure.is_empty() {
        bail!("{failure}");
    }
    Ok(counters)
}

/// Writes a file unless it has this text already.
fn store(path: &Path, text: &str) -> Result<()> {
    if std::fs::read_to_string(path).unwrap_or_default() == text {
        return Ok(());
    }
    iono_files::replace(path, iono_files::OWNER_ONLY, text.as_bytes())
        .with_context(|| format!("cannot write {}", path.display()))
}

/// What the provider's last instruction says to the recorder.
#[derive(Default)]
struct Directory {
    leases: Mutex<HashMap<Ipv4Addr, LeaseId>>,
    retention: Mutex<Option<Retention>>,
}

impl Directory {
    /// Reads the provider's last instruction. Before the first instruction there is no file, and nothing to record.
    fn read(&self, folder: &Path) {
        let text = std::fs::read(folder.join(STATE_FILE)).unwrap_or_default();
        let Ok(state) = serde_json::from_slice::<NodeState>(&text) else { return };
        let leases = state.leases.iter();
        *self.leases.lock() =
            leases.flat_map(|lease| lease.local.iter().map(|address| (*address, lease.lease))).collect();
        *self.retention.lock() = Some(state.retention);
    }
}

impl LeaseDirectory for Directory {
    fn lease_of(&self, address: Ipv4Addr) -> Option<LeaseId> {
        self.leases.lock().get(&address).copied()
    }

    fn retention(&self) -> Option<Retention> {
        *self.retention.lock()
    }
}

async fn record(folder: &Path, telemetry: &TelemetryConfig) -> Result<()> {
    let process = Process::start(telemetry, &[])?;
    process.serve_health().await?;
    let directory = Arc::new(Directory::default());
    let recorder = Recorder::start(folder.join(RECORD_FOLDER), directory.clone());
    let mut rounds = Periodic::starting_now(READ_INTERVAL).until(&process.shutdown.token());
    while rounds.next().await {
        directory.read(folder);
        store(&folder.join(FAILURE_FILE), &recorder.failure().unwrap_or_default())?;
    }
    Ok(())
}
