//! Gives a description to the controller on this machine, and starts that as a process of its own.

use std::fs::OpenOptions;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use iono_client::{Error, ErrorContext as _, ErrorKind, Result};
use iono_service_rules::State as RuleState;
use iono_tasks::Backoff;
use tokio::process::Command;

use crate::control::Control as _;
use crate::description::Description;
use crate::folder::{DESCRIPTION_FILE, Folder, SIGNER_FILE, STATE_FILE, STATUS_FILE};
use crate::signers::SignerSecret;
use crate::span_export::OTLP_VARIABLE;
use crate::status::State;

/// Largest log that is kept when a controller starts. A larger one is started anew.
const MAX_LOG_BYTES: u64 = 16 << 20;
const START_RETRY: Backoff = Backoff::constant(Duration::from_millis(100)).attempts(1_200);

/// Who starts a controller on this machine.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Start {
    /// This program starts the controller in the background.
    InBackground,
    /// The owner starts the controller, or a supervisor such as systemd does.
    ByOwner,
}

/// Writes a service's folder, and sees to it that a controller in the background follows it. That controller gets the
/// owner's `cache`.
pub async fn install(
    folder: &Folder,
    description: &Description,
    secret: &SignerSecret,
    start: Start,
    cache: Option<&Path>,
) -> Result<()> {
    if start == Start::InBackground && needs_restart(folder, description, secret).await? {
        folder.stop_controller().await?;
    }
    folder.write(SIGNER_FILE, secret.to_hex().as_bytes())?;
    folder.write_description(description)?;
    if folder.has_controller() {
        return Ok(());
    }
    match start {
        Start::InBackground => start_process(folder, cache).await,
        // The next controller may run on another machine, so none is missing here.
        Start::ByOwner => folder.remove_file(STATUS_FILE),
    }
}

/// Stops the controller on this machine and deletes its secrets, since another one has taken its place. The images stay.
pub async fn hand_over(folder: &Folder) -> Result<()> {
    folder.stop_controller().await?;
    [DESCRIPTION_FILE, SIGNER_FILE, STATE_FILE].into_iter().try_for_each(|name| folder.remove_file(name))
}

/// Whether the controller has to be restarted. A running controller cannot change its secret or its sockets. Nor does
/// it take the service back once another controller has claimed it, or once it has ended.
async fn needs_restart(folder: &Folder, description: &Description, secret: &SignerSecret) -> Result<bool> {
    let Some(previous) = folder.read_description()? else { return Ok(true) };
    let Some(status) = folder.status().await? else { return Ok(true) };
    let has_lost_claim = matches!(status.state, State::Known(RuleState::Superseded | RuleState::Ended));
    Ok(has_lost_claim
        || !folder.has_secret(secret)
        || !previous.listener.has_same_sockets(&description.listener))
}

/// Returns when the controller has written its first status.
async fn start_process(folder: &Folder, cache: Option<&Path>) -> Result<()> {
    let failure = "cannot start the controller";
    let log_path = folder.log_file();
    if log_path.metadata().is_ok_and(|log| log.len() > MAX_LOG_BYTES) {
        std::fs::remove_file(&log_path).or_fail(ErrorKind::Setup, failure)?;
    }
    let log = OpenOptions::new().create(true).append(true).mode(iono_files::OWNER_ONLY).open(&log_path);
    let log = log.or_fail(ErrorKind::Setup, failure)?;
    folder.remove_file(STATUS_FILE)?;

    let mut command = Command::new(std::env::current_exe().or_fail(ErrorKind::Setup, failure)?);
    command.args(["service", "run", "--folder"]).arg(folder.path()).current_dir("/");
    if let Some(cache) = cache {
        command.arg("--cache").arg(std::path::absolute(cache).or_fail(ErrorKind::Setup, failure)?);
    }
    // The controller must not get the owner's passphrase, and needs nothing else of the owner's home.
    for (name, _) in std::env::vars_os().filter(|(name, _)| name.as_encoded_bytes().starts_with(b"IONO_")) {
        command.env_remove(name);
    }
    command.env("IONO_HOME", folder.path());
    if let Some(file) = iono_time::clock_offset_file() {
        command.env(iono_time::CLOCK_OFFSET_VARIABLE, file);
    }
    if let Some(url) = std::env::var_os(OTLP_VARIABLE) {
        command.env(OTLP_VARIABLE, url);
    }
    command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(log);
    // In a process group of its own, it gets no Ctrl-C from the terminal.
    command.process_group(0);
    let mut child = command.spawn().or_fail(ErrorKind::Setup, failure)?;

    let hint =
        format!("its log is {}; the service stays funded until `iono service down`", log_path.display());
    let mut retries = START_RETRY.start();
    while folder.status().await?.is_none() {
        if let Some(exit) = child.try_wait().or_fail(ErrorKind::Failed, failure)? {
            return Err(Error::new(ErrorKind::Failed, format!("the controller has ended at once ({exit})"))
                .hint(hint));
        }
        if !retries.wait().await {
            return Err(Error::new(ErrorKind::Timeout, "the controller does not report").hint(hint));
        }
    }
    Ok(())
}
