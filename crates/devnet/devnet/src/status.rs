//! What the supervisor tells the commands: its processes, and how far it is with a request.

use std::collections::BTreeMap;
use std::io::Write as _;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::SystemTime;

use iono_error::{Error, ErrorKind};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use crate::folder::Folder;
use crate::json_file;
use crate::process::Process;

#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Status {
    pub(crate) supervisor: Option<Process>,
    pub(crate) anvil: Option<Process>,
    pub(crate) daemons: BTreeMap<String, DaemonStatus>,
    pub(crate) answer: SupervisorResponse,
    /// Why the supervisor has ended, unless it was told to.
    pub(crate) failure: Option<Failure>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct DaemonStatus {
    pub(crate) process: Option<Process>,
    pub(crate) ready_url: String,
    /// How often the daemon has ended by itself.
    pub(crate) exits: u32,
}

/// The answer to the latest request.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct SupervisorResponse {
    pub(crate) request: Option<u64>,
    /// The steps that have begun, in words for the user.
    pub(crate) steps: Vec<String>,
    /// The result of the request; `None` while the supervisor works on it.
    pub(crate) outcome: Option<Result<(), Failure>>,
}

/// An error on its way from the supervisor to the command.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Failure {
    pub(crate) message: String,
    hint: Option<String>,
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        Self { message: error.message, hint: error.hint }
    }
}

impl From<Failure> for Error {
    fn from(failure: Failure) -> Self {
        Self { hint: failure.hint, ..Self::new(ErrorKind::Setup, failure.message) }
    }
}

impl Status {
    /// Reads the supervisor's status. A file that is missing or damaged names no process, and must not keep a devnet
    /// from stopping or starting.
    pub(crate) fn read(folder: &Folder) -> Self {
        json_file::read(&folder.status()).ok().flatten().unwrap_or_default()
    }
}

/// The supervisor's status. Each change is written to the file.
#[derive(Clone)]
pub(crate) struct StatusFile {
    path: PathBuf,
    status: Arc<Mutex<Status>>,
}

impl StatusFile {
    pub(crate) fn new(folder: &Folder) -> Self {
        Self { path: folder.status(), status: Arc::default() }
    }

    pub(crate) fn update(&self, change: impl FnOnce(&mut Status)) {
        let mut status = self.status.lock();
        change(&mut status);
        // The devnet can go on without it, and the next change writes everything.
        if let Err(error) = json_file::write(&self.path, &*status) {
            log(&error.message);
        }
    }

    pub(crate) fn update_daemon(&self, name: &str, change: impl FnOnce(&mut DaemonStatus)) {
        self.update(|status| change(status.daemons.entry(name.to_owned()).or_default()));
    }

    pub(crate) fn exits_of(&self, daemon: &str) -> u32 {
        self.status.lock().daemons.get(daemon).map_or(0, |daemon| daemon.exits)
    }

    /// Tells the waiting user what happens next.
    pub(crate) fn begin_step(&self, step: &str) {
        log(step);
        self.update(|status| status.answer.steps.push(step.to_owned()));
    }
}

/// Writes a line to the supervisor's log, which is its standard error.
pub(crate) fn log(text: &str) {
    let time = humantime::format_rfc3339_seconds(SystemTime::now());
    let _ = writeln!(std::io::stderr(), "{time} {text}");
}
