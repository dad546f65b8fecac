//! A host's `data_dir`: the files that the daemon keeps there, their checks, and the folder's mark. The mark is a file
//! by which the daemon tells its own folder from an empty one, such as a mount point whose disk is missing.
//!
//! A daemon that finds the folder empty although it has had leases still runs, since only it can serve them or stop their
//! billing. But it takes no new ones until the data is back or the owner has accepted the loss.

#[cfg(test)]
mod tests;

use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, Result, anyhow};
use iono_database::SharedStore;
use iono_files::{Evidence, FolderError, MarkedFolder};
use iono_identity::ServerIdentity;
use iono_router::{AddressLeases, PortLeases};
use iono_runtime::{RuntimeError, Service, VolumeKind, Workload};
use iono_tasks::Periodic;
use iono_telemetry::Shutdown;
use nix::errno::Errno;
use nix::unistd::{AccessFlags, access};

use crate::check_result::{CheckResult, failed, passed};
use crate::config::{Config, Engine, Role};
use crate::faults::Subject;
use crate::node::HostNode;
use crate::start_block;

/// The time between two looks at the folder.
const INTERVAL: Duration = Duration::from_secs(2);
/// A file which says that the files beside it were made while the real ones were missing. Without it, the next start
/// would take them for those of a release that wrote no mark.
const STAND_IN_NOTE: &str = ".ionosphere-stand-in";
const TLS_KEYS: [&str; 2] = ["tls.pem", "tls-next.pem"];
const PORTS: &str = "ports.json";
const ADDRESSES: &str = "addresses.json";
/// The copy of the leases' counts of downtime.
pub(crate) const DOWNTIME: &str = "downtime.json";
/// What SQLite and the store append to the name of a database.
const DATABASE_SUFFIXES: [&str; 4] = ["", "-wal", "-shm", ".lock"];
/// The files that a daemon makes besides its database.
const FILES: [&str; 5] = [PORTS, ADDRESSES, DOWNTIME, "control.sock", STAND_IN_NOTE];
/// Folders with a file for each lease, whose name begins with the lease's number.
const FOLDERS_BY_LEASE: [&str; 1] = ["ended"];

/// The `data_dir` of a provider or a light node.
#[derive(Debug, Clone)]
pub struct DataFolder(MarkedFolder);

impl DataFolder {
    /// The folder of these settings.
    #[must_use]
    pub fn of(config: &Config) -> Self {
        let role = if config.gateway.is_some() { Role::LightNode } else { Role::Provider };
        Self::new(config.data_dir.clone(), role)
    }

    fn new(path: PathBuf, role: Role) -> Self {
        // The store says whose folder it is, so the mark need not.
        Self(MarkedFolder { path, role: role.program(), owner: role.program().to_owned() })
    }

    fn file(&self, name: &str) -> PathBuf {
        self.0.path.join(name)
    }

    fn databases(&self) -> [String; 2] {
        [format!("{}.db", self.0.role), "challenges.db".to_owned()]
    }

    fn file_names(&self) -> Vec<String> {
        let mut names: Vec<String> = FILES.into_iter().chain(TLS_KEYS).map(str::to_owned).collect();
        for database in self.databases() {
            names.extend(DATABASE_SUFFIXES.map(|suffix| format!("{database}{suffix}")));
        }
        names
    }

    /// Whether a daemon has run on this folder. Commands also make a store and a TLS key, but read no blocks.
    ///
    /// # Errors
    /// The store's errors.
    pub async fn was_used(&self, store: &SharedStore) -> Result<bool> {
        Ok(store.cursor().await?.is_some() && TLS_KEYS.iter().any(|name| self.file(name).exists()))
    }

    /// Marks the folder, or notes that it stands in for the real one.
    fn open(&self, evidence: Evidence) -> Result<()> {
        if self.is_stand_in() {
            return Ok(());
        }
        match self.0.open(evidence) {
            Ok(_) => Ok(()),
            Err(FolderError::Missing { .. }) => {
                let note = self.file(STAND_IN_NOTE);
                iono_files::replace(&note, iono_files::OWNER_ONLY, b"").with_context(|| unwritable(&note))
            }
            Err(error) => Err(error.into()),
        }
    }

    /// Whether the daemon has found the folder empty, and the data is neither back nor given up.
    #[must_use]
    pub fn is_stand_in(&self) -> bool {
        self.file(STAND_IN_NOTE).exists() && self.0.verify().is_err()
    }

    /// Gives up the lost data, and takes the folder as it is.
    ///
    /// # Errors
    /// When the disk refuses.
    pub fn accept_loss(&self) -> Result<()> {
        self.0.accept_loss()?;
        Ok(())
    }

    pub(crate) fn verify_mark(&self) -> Result<()> {
        self.0.verify().map_err(|error| match error {
            FolderError::Missing { .. } => {
                anyhow!("{error}. If it is lost for good, run `{} accept-loss`", self.0.role)
            }
            other => other.into(),
        })
    }

    /// The checks that are cheap enough to repeat. They write nothing.
    fn verify_files(&self) -> Result<()> {
        verify_writable(&self.0.path)?;
        for name in self.databases().iter().map(String::as_str).chain(FOLDERS_BY_LEASE) {
            verify_writable(&self.file(name))?;
        }
        // The files are opened only to see that they can be read, so the ranges of ports and addresses do not matter.
        PortLeases::open(self.file(PORTS), 0..=0)?;
        AddressLeases::open(self.file(ADDRESSES), Default::default())?;
        Ok(())
    }

    /// Reads all files in search of damage, for the command `check`.
    pub async fn check(&self) -> CheckResult {
        let mut problems = Vec::new();
        if self.is_stand_in() {
            problems.extend(self.verify_mark().err().map(|error| error.to_string()));
        }
        problems.extend(self.verify_files().err().map(|error| error.to_string()));
        for path in TLS_KEYS.map(|name| self.file(name)).iter().filter(|path| path.exists()) {
            if let Err(error) = ServerIdentity::load_or_create(path) {
                problems.push(format!("{error}; restore the file, or remove it to get a new TLS key"));
            }
        }
        for database in self.databases() {
            if let Err(error) = iono_database::sqlite::verify(&self.file(&database)).await {
                problems.push(error.to_string());
            }
        }
        if problems.is_empty() {
            return passed("files", format!("none in {} is damaged", self.0.path.display()));
        }
        failed("files", problems.join(". "))
    }

    /// Removes the daemon's files, and the folder if nothing else is in it.
    ///
    /// # Errors
    /// When the disk refuses.
    pub fn remove(&self) -> Result<()> {
        for name in FOLDERS_BY_LEASE {
            remove_entries(&self.file(name), is_record_of_lease)?;
        }
        Ok(self.0.remove(&self.file_names())?)
    }

    /// What tells this folder from another one at the same path.
    fn identity(&self) -> Option<FolderIdentity> {
        let metadata = fs::metadata(&self.0.path).ok()?;
        Some(FolderIdentity { device: metadata.dev(), inode: metadata.ino() })
    }
}

#[derive(PartialEq, Eq)]
struct FolderIdentity {
    device: u64,
    inode: u64,
}

fn is_record_of_lease(name: &str) -> bool {
    name.split_once(".json").is_some_and(|(lease, _)| lease.trim_start_matches('.').parse::<u64>().is_ok())
}

/// Removes the entries of a folder that the daemon has made, and the folder if that leaves it empty. The owner may have
/// had a folder of the same name.
///
/// # Errors
/// When the disk refuses.
pub fn remove_entries(folder: &Path, is_own: impl Fn(&str) -> bool) -> Result<()> {
    let Ok(entries) = fs::read_dir(folder) else { return Ok(()) };
    for entry in entries {
        let entry = entry?;
        if entry.file_name().to_str().is_some_and(&is_own) {
            let path = entry.path();
            let removed =
                if entry.file_type()?.is_dir() { fs::remove_dir_all(&path) } else { fs::remove_file(&path) };
            removed.with_context(|| format!("cannot remove {}", path.display()))?;
        }
    }
    fs::remove_dir(folder).ok();
    Ok(())
}

/// Checks that this process may write a file or folder, if that exists.
///
/// # Errors
/// When it may not: the path and the remedy.
pub fn verify_writable(path: &Path) -> Result<()> {
    match access(path, AccessFlags::W_OK) {
        Ok(()) | Err(Errno::ENOENT) => Ok(()),
        Err(error) => Err(anyhow!("{} ({})", unwritable(path), error.desc())),
    }
}

/// What to say of a file or folder that cannot be written.
#[must_use]
pub fn unwritable(path: &Path) -> String {
    format!("{} cannot be written; check its disk, its owner and its permissions", path.display())
}

/// Marks the folder, and reports its faults from now on. `was_used` is [`DataFolder::was_used`] from before the daemon
/// wrote anything. The node has to know its leases.
///
/// # Errors
/// When the folder cannot be written.
pub async fn watch(node: &Arc<HostNode>, was_used: bool, shutdown: &Shutdown) -> Result<()> {
    let folder = DataFolder::of(&node.config());
    let knows_leases = !node.market().leases().is_empty();
    let has_had_leases = knows_leases || start_block::had_earlier_leases(&node.store).await?;
    // Kubernetes starts no pod without its disk, and the chart may give each pod an empty folder on purpose.
    let state_is_expected = has_had_leases && node.config().runtime.engine == Engine::Docker;
    folder.open(Evidence { state_is_expected, state_is_present: was_used })?;
    node.faults.await_check(Subject::Files);
    shutdown.spawn("files", report_faults(Arc::clone(node), folder, shutdown.clone()));
    Ok(())
}

/// Keeps a lease with persistent volumes from starting anew while `data_dir` is missing. The records of its volumes
/// are missing too, and the engine's may have been pruned. Containers that still exist tell the runtime enough.
pub(crate) async fn require_known_volumes(node: &HostNode, workload: &Workload) -> Result<(), RuntimeError> {
    let folder = DataFolder::of(&node.config());
    let is_persistent =
        |service: &Service| service.volumes.iter().any(|one| one.kind == VolumeKind::Persistent);
    if !workload.services.iter().any(is_persistent) || !folder.is_stand_in() {
        return Ok(());
    }
    let observed = node.runtime.observe().await?;
    if observed.iter().any(|known| known.lease == workload.lease && !known.services.is_empty()) {
        return Ok(());
    }
    folder.verify_mark().map_err(|error| RuntimeError::DataMissing(error.to_string()))
}

async fn report_faults(node: Arc<HostNode>, folder: DataFolder, shutdown: Shutdown) {
    let opened = folder.identity();
    let mut rounds = Periodic::starting_now(INTERVAL).until(&shutdown.token());
    while rounds.next().await {
        let marked = folder.verify_mark();
        // A marked folder has replaced the one from the start, as when a missing disk is mounted. The daemon still has
        // the files of the old folder open, and would overwrite the real ones with its state.
        if marked.is_ok() && folder.identity().is_some_and(|now| Some(now) != opened) {
            tracing::warn!("data_dir is another folder now; ending, to be started again on it");
            return shutdown.begin();
        }
        let problem = marked.and_then(|()| folder.verify_files()).err();
        node.faults.set(Subject::Files, problem.map(|error| error.to_string()));
    }
}
