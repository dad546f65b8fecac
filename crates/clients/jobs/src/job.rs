//! A job that this process has opened.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use iono_client::{Error, ErrorContext as _, ErrorKind, Result};
use parking_lot::{MappedMutexGuard, Mutex, MutexGuard};

use crate::description::Description;
use crate::journal::{Entry, Journal, Rental, State};
use crate::spec::JobSpec;
use crate::summary::Summary;

pub(crate) const LOGS: &str = "logs";
/// Asks the process that runs a job to stop.
pub(crate) const CANCEL_REQUEST: &str = "cancel";

/// A job, which no other process can open meanwhile. Dropping it closes no lease.
#[derive(Clone)]
pub struct Job(Arc<Shared>);

struct Shared {
    folder: PathBuf,
    description: Description,
    journal: Mutex<Journal>,
    _lock: File,
}

impl Job {
    pub(crate) fn new(folder: PathBuf, description: Description, journal: Journal, lock: File) -> Self {
        Self(Arc::new(Shared { folder, description, journal: Mutex::new(journal), _lock: lock }))
    }

    /// Its id.
    pub fn id(&self) -> &str {
        &self.0.description.id
    }

    /// What it runs.
    pub fn spec(&self) -> &JobSpec {
        &self.0.description.spec
    }

    /// Its results and cost so far.
    pub fn summary(&self) -> Summary {
        Summary::new(&self.0.description, &self.state(), false)
    }

    /// Deletes its description, journal and logs, but not its outputs.
    pub fn remove(&self) -> Result<()> {
        if self.state().open_rentals().next().is_some() {
            return Err(Error::new(
                ErrorKind::Usage,
                format!("job {} has leases that are not closed", self.id()),
            )
            .hint(format!("`iono jobs cancel {}` closes them", self.id())));
        }
        if let Some(folder) = self.unstored() {
            let why =
                format!("job {} has outputs in {} that are not in their bucket", self.id(), folder.display());
            let hint = format!("`iono jobs fetch {}` stores them; or move them away", self.id());
            return Err(Error::new(ErrorKind::Usage, why).hint(hint));
        }
        let folder = &self.0.folder;
        std::fs::remove_dir_all(folder)
            .or_fail(ErrorKind::Setup, format_args!("cannot remove {}", folder.display()))
    }

    /// The folder with outputs for a bucket, unless they are stored.
    pub(crate) fn unstored(&self) -> Option<&Path> {
        let folder = &self.spec().output.as_ref().filter(|output| output.bucket.is_some())?.local;
        let has_files = folder.read_dir().is_ok_and(|mut entries| entries.next().is_some());
        (has_files && !stored_mark(folder).exists()).then_some(folder)
    }

    pub(crate) fn description(&self) -> &Description {
        &self.0.description
    }

    pub(crate) fn is_cancel_requested(&self) -> bool {
        self.0.folder.join(CANCEL_REQUEST).exists()
    }

    pub(crate) fn logs(&self) -> PathBuf {
        self.0.folder.join(LOGS)
    }

    /// The name in the manifest of an order, by which the client's store finds it.
    pub(crate) fn rental_name(&self, index: usize) -> String {
        format!("job-{}-{index}", self.id())
    }

    pub(crate) fn state(&self) -> MappedMutexGuard<'_, State> {
        MutexGuard::map(self.0.journal.lock(), |journal| &mut journal.state)
    }

    pub(crate) fn rental(&self, index: usize) -> Rental {
        self.state().rentals.get(&index).cloned().unwrap_or_default()
    }

    /// Appends the entry that `decide` makes of the state, which nothing changes meanwhile.
    pub(crate) fn record<T>(&self, decide: impl FnOnce(&State) -> (Option<Entry>, T)) -> Result<T> {
        let mut journal = self.0.journal.lock();
        let (entry, result) = decide(&journal.state);
        let appended = entry.map_or(Ok(()), |entry| journal.append(entry));
        appended.or_fail(
            ErrorKind::Setup,
            format_args!("cannot write the journal in {}", self.0.folder.display()),
        )?;
        Ok(result)
    }

    /// Changes a rental, unless it is closed.
    pub(crate) fn update_rental(&self, index: usize, change: impl FnOnce(&mut Rental)) -> Result<()> {
        self.record(|state| {
            let mut rental = state.rentals.get(&index).filter(|rental| !rental.is_closed).cloned();
            rental.as_mut().map(change);
            (rental.map(Entry::Rental), ())
        })
    }
}

/// Exists while all outputs in the folder are in their bucket too.
pub(crate) fn stored_mark(folder: &Path) -> PathBuf {
    folder.with_extension("stored")
}
