//! The two jobs that the executable of `iono` does under other names.

use std::ffi::OsStr;
use std::path::Path;
use std::process::ExitCode;

use iono_error::{ErrorContext as _, ErrorKind, Result};
use tokio::signal::unix::{SignalKind, signal};
use tokio_util::sync::CancellationToken;

use crate::folder::Folder;
use crate::status::log;
use crate::{hello_server, supervisor};

/// The name under which the supervisor is started. Its working folder is the devnet's.
pub(crate) const SUPERVISOR_NAME: &str = "iono-devnet";

/// What the executable does when it is not started as `iono`. A devnet thus needs no further program to be installed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Role {
    /// It runs a devnet in the background.
    Supervisor,
    /// It is the web server in the devnet's image.
    HelloServer,
}

impl Role {
    /// The role that the name of this process asks for, if any.
    #[must_use]
    pub fn of_this_process() -> Option<Self> {
        let started_as = std::env::args_os().next()?;
        match Path::new(&started_as).file_name().and_then(OsStr::to_str)? {
            SUPERVISOR_NAME => Some(Self::Supervisor),
            hello_server::NAME => Some(Self::HelloServer),
            _ => None,
        }
    }

    /// Does the job until SIGTERM or SIGINT. It starts a runtime of its own.
    pub fn run(self) -> ExitCode {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        let outcome = runtime.or_fail(ErrorKind::Failed, "cannot start").and_then(|runtime| {
            let outcome = runtime.block_on(self.run_until_signal());
            runtime.shutdown_background();
            outcome
        });
        match outcome {
            Ok(()) => ExitCode::SUCCESS,
            Err(error) => {
                log(&error.message);
                ExitCode::FAILURE
            }
        }
    }

    async fn run_until_signal(self) -> Result<()> {
        let stop = CancellationToken::new();
        for kind in [SignalKind::terminate(), SignalKind::interrupt()] {
            let mut signals = signal(kind).or_fail(ErrorKind::Failed, "cannot wait for signals")?;
            let stop = stop.clone();
            tokio::spawn(async move {
                signals.recv().await;
                stop.cancel();
            });
        }
        match self {
            Self::Supervisor => {
                let root =
                    std::env::current_dir().or_fail(ErrorKind::Setup, "cannot find the devnet's folder")?;
                supervisor::run(&Folder::new(root), &stop).await
            }
            Self::HelloServer => hello_server::run(&stop).await,
        }
    }
}
