//! Limits on the traffic of leases, cuts of their networks, and the record of their connections.
//!
//! The provider states each lease's limits in a policy, and this module turns them into chains of the firewall for the
//! lease's bridge. A cut takes a lease off the network until it is restored.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::io::ErrorKind;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

use bollard::query_parameters::ListNetworksOptions;
use iono_primitives::LeaseId;
use iono_runtime::traffic::{
    ConnectionQuery, Findings, Retention, TrafficPolicy, TrafficReport, TrafficRules,
};
use iono_runtime::{RuntimeError, disk_error};
use iono_traffic::{Attachment, Chain, Firewall, FirewallError, LeaseDirectory, Recorder, chain_names};
use parking_lot::Mutex;
use tokio::sync::OnceCell;

use crate::config::{DockerConfig, Egress};
use crate::engine::{Engine, to_runtime_error};
use crate::folders::create_private;
use crate::network::subnets;
use crate::subnets::Ipv4Network;

/// The name under which this machine's counters are reported.
const THIS_MACHINE: &str = "local";
/// Has an entry for each network interface of this machine.
const INTERFACES: &str = "/sys/class/net";
/// The lease id under which `try_rules` tests the kernel. No real lease has it.
const TRIAL_LEASE: LeaseId = LeaseId(u64::MAX);

/// What the recorder's thread reads.
#[derive(Debug, Default)]
struct Directory {
    subnets: Mutex<HashMap<LeaseId, Ipv4Network>>,
    retention: Mutex<Option<Retention>>,
}

impl LeaseDirectory for Directory {
    fn lease_of(&self, address: Ipv4Addr) -> Option<LeaseId> {
        self.subnets.lock().iter().find(|(_, subnet)| subnet.contains(address)).map(|(lease, _)| *lease)
    }

    fn retention(&self) -> Option<Retention> {
        *self.retention.lock()
    }
}

/// The traffic of all leases. With a firewall of the machine's owner, nothing is limited or recorded.
#[derive(Debug)]
pub(crate) struct Traffic {
    engine: Arc<Engine>,
    /// Whether this runtime sets the firewall's rules. If not, the machine's owner does.
    is_managed: bool,
    record_folder: PathBuf,
    /// Has an empty file for each lease that is cut off, which outlasts a reboot.
    cuts_folder: PathBuf,
    /// The limits that the provider has stated last. The lock allows one change of the firewall at a time.
    stated: tokio::sync::Mutex<BTreeMap<LeaseId, TrafficRules>>,
    directory: Arc<Directory>,
    /// Writes the record of connections. The first policy starts it, so that only the daemon records, and not a command
    /// that runs beside the daemon.
    recorder: OnceLock<Recorder>,
    /// Set once the kernel has taken the rules of a trial.
    is_supported: OnceCell<()>,
}

impl Traffic {
    pub(crate) fn new(engine: Arc<Engine>, config: &DockerConfig) -> Self {
        let folder = config.state_dir.as_ref().unwrap_or(&config.data_dir);
        Self {
            engine,
            is_managed: config.egress == Egress::Guard,
            record_folder: folder.join("connections"),
            cuts_folder: folder.join("cut-leases"),
            stated: tokio::sync::Mutex::default(),
            directory: Arc::default(),
            recorder: OnceLock::new(),
            is_supported: OnceCell::new(),
        }
    }

    /// See [`iono_runtime::Runtime::limit_traffic`].
    pub(crate) async fn limit(&self, policy: &TrafficPolicy) -> Result<(), RuntimeError> {
        if !self.is_managed {
            return Ok(());
        }
        let mut stated = self.stated.lock().await;
        *self.directory.retention.lock() = Some(policy.retention);
        self.recorder.get_or_init(|| Recorder::start(self.record_folder.clone(), self.directory.clone()));
        if *stated == policy.leases {
            return Ok(());
        }
        change(&self.chains_of_existing(&policy.leases), &[]).await?;
        self.directory.subnets.lock().retain(|lease, _| policy.leases.contains_key(lease));
        stated.clone_from(&policy.leases);
        Ok(())
    }

    /// See [`iono_runtime::Runtime::traffic`].
    pub(crate) async fn report(&self) -> Result<TrafficReport, RuntimeError> {
        let mut report = TrafficReport::default();
        report.problems.extend(self.recorder.get().and_then(Recorder::failure));
        let stated = self.stated.lock().await;
        if stated.is_empty() {
            return Ok(report);
        }
        let firewall = Firewall::read().await.map_err(failed)?;
        for lease in stated.keys() {
            let counters = firewall.counters(&self.engine.names.bridge(*lease));
            report.counters.insert(*lease, BTreeMap::from([(THIS_MACHINE.to_owned(), counters)]));
        }

        // Put back any chain that is missing or differs from the stated limits.
        firewall.change(&self.chains_of_existing(&stated), &[]).await.map_err(failed)?;
        drop(stated);
        self.find_subnets(report.counters.keys().copied().collect()).await?;
        Ok(report)
    }

    /// Asks the engine for the subnets of the leases that this process has not started itself.
    async fn find_subnets(&self, mut leases: Vec<LeaseId>) -> Result<(), RuntimeError> {
        leases.retain(|lease| !self.directory.subnets.lock().contains_key(lease));
        if leases.is_empty() {
            return Ok(());
        }
        let docker = self.engine.docker()?;
        let networks = docker.list_networks(None::<ListNetworksOptions>).await.map_err(to_runtime_error)?;
        for lease in leases {
            let name = self.engine.names.network(lease);
            let own = networks.iter().find(|network| network.name.as_ref() == Some(&name));
            if let Some(subnet) = own.and_then(|network| subnets(network).first().copied()) {
                self.note_subnet(lease, subnet);
            }
        }
        Ok(())
    }

    /// Sets the rules of a lease whose network exists, before its containers start.
    pub(crate) async fn prepare(&self, lease: LeaseId, subnet: Ipv4Network) -> Result<(), RuntimeError> {
        if !self.is_managed {
            return Ok(());
        }
        let stated = self.stated.lock().await;
        self.note_subnet(lease, subnet);
        change(&self.chains(lease, stated.get(&lease)), &[]).await
    }

    /// Has the connections from a subnet recorded as those of a lease, and of no earlier one.
    fn note_subnet(&self, lease: LeaseId, subnet: Ipv4Network) {
        let mut subnets = self.directory.subnets.lock();
        subnets.retain(|_, known| !known.overlaps(subnet));
        subnets.insert(lease, subnet);
    }

    /// See [`iono_runtime::Runtime::cut_network`].
    pub(crate) async fn cut(&self, lease: LeaseId) -> Result<(), RuntimeError> {
        if !self.is_managed {
            let why = "with runtime.egress = \"external\", only the machine's own firewall can cut a network";
            return Err(RuntimeError::Refused(why.to_owned()));
        }
        let _one_change = self.stated.lock().await;
        // The rules come first, so that a full disk does not keep the lease online.
        change(&self.cut_chains(lease), &[]).await?;
        if self.is_cut(lease) {
            return Ok(());
        }
        let mark = self.cut_mark(lease);
        create_private(&self.cuts_folder)
            .and_then(|()| iono_files::replace(&mark, iono_files::OWNER_ONLY, &[]))
            .map_err(|error| disk_error("write", &mark, &error))
    }

    /// See [`iono_runtime::Runtime::restore_network`].
    pub(crate) async fn restore(&self, lease: LeaseId) -> Result<(), RuntimeError> {
        if !self.is_managed {
            return Ok(());
        }
        let _one_change = self.stated.lock().await;
        self.remove_cut_mark(lease)?;
        let (_, of_cut) = chain_names(&self.engine.names.bridge(lease));
        change(&[], &of_cut).await
    }

    pub(crate) fn is_cut(&self, lease: LeaseId) -> bool {
        self.cut_mark(lease).exists()
    }

    /// Removes everything of a lease whose network is gone, but for its entries in the record.
    pub(crate) async fn remove(&self, lease: LeaseId) -> Result<(), RuntimeError> {
        if !self.is_managed {
            return Ok(());
        }
        let mut stated = self.stated.lock().await;
        change(&[], &self.all_chain_names(lease)).await?;
        stated.remove(&lease);
        self.remove_cut_mark(lease)
    }

    /// Deletes the record.
    pub(crate) fn retire(&self) -> Result<(), RuntimeError> {
        iono_runtime::remove_dir(&self.cuts_folder)?;
        iono_traffic::remove_record(&self.record_folder)
            .map_err(|error| disk_error("remove", &self.record_folder, &error))
    }

    /// See [`iono_runtime::Runtime::find_connections`].
    pub(crate) async fn find(&self, query: ConnectionQuery) -> Result<Findings, RuntimeError> {
        let folder = self.record_folder.clone();
        let search = tokio::task::spawn_blocking(move || iono_traffic::find(&folder, &query));
        let found = search.await.map_err(|error| RuntimeError::Engine(error.to_string()))?;
        found.map_err(|error| disk_error("read", &self.record_folder, &error))
    }

    /// Tries whether the kernel takes these rules. Without that, a missing module would show only in a lease that fails.
    pub(crate) async fn try_rules(&self, rules: &TrafficRules) -> Result<(), RuntimeError> {
        if !self.is_managed || *rules == TrafficRules::default() {
            return Ok(());
        }
        // The process's id keeps the trials of two commands apart.
        let name = format!("{}-{}", self.engine.names.bridge(TRIAL_LEASE), std::process::id());
        let none = BTreeSet::new();
        let chains = Chain::limits(&name, Attachment::Addresses { local: &none, peers: &none }, rules);
        let (chain_names, _) = chain_names(&name);
        let trial = || async {
            change(&chains, &[]).await?;
            change(&[], &chain_names).await
        };
        self.is_supported.get_or_try_init(trial).await.copied()
    }

    /// The chains of those leases whose bridge exists. The provider's policy still lists a lease for a moment after its
    /// removal. If its chains were created again then, nothing would ever remove them.
    fn chains_of_existing(&self, leases: &BTreeMap<LeaseId, TrafficRules>) -> Vec<Chain> {
        let has_bridge =
            |lease: LeaseId| Path::new(INTERFACES).join(self.engine.names.bridge(lease)).exists();
        let existing = leases.iter().filter(|(lease, _)| has_bridge(**lease));
        existing.flat_map(|(lease, rules)| self.chains(*lease, Some(rules))).collect()
    }

    fn chains(&self, lease: LeaseId, rules: Option<&TrafficRules>) -> Vec<Chain> {
        let bridge = self.engine.names.bridge(lease);
        let limits = rules.map(|rules| Chain::limits(&bridge, Attachment::Bridge(&bridge), rules));
        let cut = self.is_cut(lease).then(|| self.cut_chains(lease));
        limits.into_iter().chain(cut).flatten().collect()
    }

    fn cut_chains(&self, lease: LeaseId) -> [Chain; 2] {
        let bridge = self.engine.names.bridge(lease);
        Chain::cut(&bridge, Attachment::Bridge(&bridge))
    }

    fn all_chain_names(&self, lease: LeaseId) -> Vec<String> {
        let (of_limits, of_cut) = chain_names(&self.engine.names.bridge(lease));
        [of_limits, of_cut].concat()
    }

    fn cut_mark(&self, lease: LeaseId) -> PathBuf {
        self.cuts_folder.join(self.engine.names.network(lease))
    }

    fn remove_cut_mark(&self, lease: LeaseId) -> Result<(), RuntimeError> {
        let mark = self.cut_mark(lease);
        match std::fs::remove_file(&mark) {
            Err(error) if !matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => {
                Err(disk_error("remove", &mark, &error))
            }
            _ => Ok(()),
        }
    }
}

async fn change(wanted: &[Chain], obsolete: &[String]) -> Result<(), RuntimeError> {
    if wanted.is_empty() && obsolete.is_empty() {
        return Ok(());
    }
    let firewall = Firewall::read().await.map_err(failed)?;
    firewall.change(wanted, obsolete).await.map_err(failed)
}

/// Converts an error of the firewall. No tenant can cause one, so it is no refusal of a workload.
fn failed(error: FirewallError) -> RuntimeError {
    RuntimeError::Engine(error.to_string())
}
