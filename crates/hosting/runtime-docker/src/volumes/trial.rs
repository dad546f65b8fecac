//! Makes and mounts a small volume of the provider's own, so that a machine that cannot do so wins no lease.
//!
//! Its file is in memory. So a tenant that fills the disk cannot fail the trial, and nothing is mounted in the data
//! folder while its owner copies it.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use iono_runtime::{RuntimeError, disk_error, remove_dir};
use tokio::sync::Mutex;

use super::file_system::{Allocation, can_mount, prepare_volume, unmount};
use crate::folders::{MemoryFolder, create_private, entries};

const NAME: &str = "trial";
const SIZE_MIB: u32 = 2;
const INTERVAL: Duration = Duration::from_secs(60);
const INTERVAL_AFTER_FAILURE: Duration = Duration::from_secs(5);
const TIMEOUT: Duration = Duration::from_secs(60);
/// Age at which what a trial has left is removed. A younger trial may belong to a check that runs at the same time.
const ABANDONED_AFTER: Duration = Duration::from_secs(600);

#[derive(Debug)]
struct Outcome {
    failure: Option<String>,
    valid_until: Instant,
}

/// Repeats the trial when its last outcome is too old.
#[derive(Debug)]
pub(crate) struct VolumeTrial {
    memory: MemoryFolder,
    last: Mutex<Option<Outcome>>,
}

impl VolumeTrial {
    pub(crate) fn new(memory: MemoryFolder) -> Self {
        Self { memory, last: Mutex::default() }
    }

    /// Why this machine cannot make volumes, or `None` if it can. Without root the engine makes them, and nothing is
    /// tried.
    pub(crate) async fn failure(&self) -> Option<String> {
        let trials = self.memory.shared().ok().filter(|_| can_mount())?.join("trial-volumes");
        let mut last = self.last.lock().await;
        if let Some(outcome) = last.as_ref().filter(|outcome| Instant::now() < outcome.valid_until) {
            return outcome.failure.clone();
        }
        let failure = find_fault(trials).await.map(|why| {
            format!("a trial volume cannot be made: {why}; check `mkfs.ext4`, `mount` and the loop devices")
        });
        let interval = if failure.is_some() { INTERVAL_AFTER_FAILURE } else { INTERVAL };
        *last = Some(Outcome { failure: failure.clone(), valid_until: Instant::now() + interval });
        failure
    }
}

async fn find_fault(trials: PathBuf) -> Option<String> {
    // As a task, it removes its volume even if the caller stops waiting.
    let Ok(ended) = tokio::time::timeout(TIMEOUT, tokio::spawn(mount_and_remove(trials))).await else {
        return Some(format!("it takes more than {} s", TIMEOUT.as_secs()));
    };
    match ended.ok()? {
        // A full folder in memory says nothing about volumes on the disk.
        Ok(()) | Err(RuntimeError::NoSpace(_)) => None,
        Err(RuntimeError::Engine(why)) => Some(why),
        Err(error) => Some(error.to_string()),
    }
}

async fn mount_and_remove(trials: PathBuf) -> Result<(), RuntimeError> {
    for earlier in entries(&trials)? {
        if age(&earlier).is_some_and(|age| age > ABANDONED_AFTER) {
            remove(&earlier).await;
        }
    }
    let folder = trials.join(format!("{}-{}", std::process::id(), tokio::task::id()));
    create_private(&folder).map_err(|error| disk_error("create", &folder, &error))?;
    let mounted = prepare_volume(&folder, NAME, SIZE_MIB, Allocation::Preallocated).await;
    remove(&folder).await;
    mounted.map(drop)
}

fn age(folder: &Path) -> Option<Duration> {
    fs::metadata(folder).ok()?.modified().ok()?.elapsed().ok()
}

async fn remove(folder: &Path) {
    if let Err(error) = unmount(&folder.join(NAME)).await.and_then(|()| remove_dir(folder)) {
        tracing::debug!(%error, "a trial volume stays until a later trial");
    }
}
