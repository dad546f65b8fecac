//! A service's folder. Commands write the description into it, and the controller its status.

use std::fs::{File, OpenOptions, TryLockError};
use std::io::ErrorKind::NotFound;
use std::path::{Path, PathBuf};
use std::time::Duration;

use async_trait::async_trait;
use iono_client::{Error, ErrorContext as _, ErrorKind, Result};
use iono_tasks::Backoff;
use iono_time::unix_now;

use crate::control::Control;
use crate::description::Description;
use crate::signers::SignerSecret;
use crate::status::Status;

/// The file with the [`Description`]. A controller reads it each second, and ends when it is removed.
pub const DESCRIPTION_FILE: &str = "description.json";
/// The file with the [`SignerSecret`].
pub const SIGNER_FILE: &str = "signer";
/// The file with the controller's [`Status`].
pub const STATUS_FILE: &str = "status.json";
/// The archives of the images that no registry has.
pub const IMAGES_FOLDER: &str = "images";
/// The file with what the controller remembers across restarts.
pub(crate) const STATE_FILE: &str = "state.json";
/// The output of a controller that runs in the background.
const LOG_FILE: &str = "controller.log";
/// The file on which a running controller holds a lock.
const CONTROLLER_LOCK_FILE: &str = "lock";
/// The file that asks the controller to end. A signal could hit another process, since the controller may run in a
/// container.
const STOP_FILE: &str = "stop";

/// A controller writes its status every ten seconds. One that has not done so for this long hangs.
const MAX_STATUS_AGE_SECS: u64 = 120;
/// The retries for taking a lock. Other commands hold a lock for a moment to see whether it is taken.
const LOCK_RETRY: Backoff = Backoff::constant(Duration::from_millis(100)).attempts(20);
/// The retries while a command waits for a controller to end. A controller lets its requests finish for half a minute.
const STOP_RETRY: Backoff = Backoff::constant(Duration::from_millis(100)).attempts(1_200);

/// The folder of one service.
#[derive(Debug, Clone)]
pub struct Folder {
    path: PathBuf,
}

/// A lock that is held until it is dropped.
#[must_use]
pub struct FolderLock {
    _file: File,
}

impl Folder {
    /// A folder that need not exist yet.
    pub fn new(path: impl Into<PathBuf>) -> Self {
        Self { path: path.into() }
    }

    /// The folder of a service among those of a home. It is an error if no service can have this name.
    pub fn of_service(services_folder: &Path, name: &str) -> Result<Self> {
        crate::groups::check_name(name)?;
        Ok(Self::new(services_folder.join(name)))
    }

    /// The folder's path.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// The folder of the images that no registry has.
    pub fn images(&self) -> PathBuf {
        self.path.join(IMAGES_FOLDER)
    }

    /// The log of a controller that runs in the background.
    pub fn log_file(&self) -> PathBuf {
        self.path.join(LOG_FILE)
    }

    pub(crate) fn certificates(&self) -> PathBuf {
        self.path.join("certificates")
    }

    /// Where the controller caches the names in the service's vault.
    pub(crate) fn vault_cache(&self) -> PathBuf {
        self.path.join("vault")
    }

    /// Where the controller's client keeps the manifests of its orders.
    pub(crate) fn client_folder(&self) -> PathBuf {
        self.path.join("client")
    }

    /// The description, if there is one.
    pub fn read_description(&self) -> Result<Option<Description>> {
        self.read(DESCRIPTION_FILE)?.map(|bytes| Description::from_json(&bytes)).transpose()
    }

    /// Replaces the description.
    pub fn write_description(&self, description: &Description) -> Result<()> {
        self.write(DESCRIPTION_FILE, &description.to_json())
    }

    pub(crate) fn read(&self, name: &str) -> Result<Option<Vec<u8>>> {
        let path = self.path.join(name);
        let exists =
            path.try_exists().or_fail(ErrorKind::Setup, format_args!("cannot read {}", path.display()))?;
        exists.then(|| iono_private_files::read_bytes(&path, ErrorKind::Setup)).transpose()
    }

    pub(crate) fn write(&self, name: &str, content: &[u8]) -> Result<()> {
        iono_private_files::write_private(&self.path.join(name), content)
    }

    pub(crate) fn remove_file(&self, name: &str) -> Result<()> {
        let path = self.path.join(name);
        match std::fs::remove_file(&path) {
            Err(error) if error.kind() == NotFound => Ok(()),
            removed => removed.or_fail(ErrorKind::Setup, format_args!("cannot remove {}", path.display())),
        }
    }

    pub(crate) fn has_secret(&self, secret: &SignerSecret) -> bool {
        let stored = SignerSecret::read(&self.path.join(SIGNER_FILE));
        stored.is_ok_and(|stored| stored.address() == secret.address())
    }

    /// Stops the controller, and deletes the folder with its secrets.
    pub async fn remove(&self) -> Result<()> {
        self.stop_controller().await?;
        match std::fs::remove_dir_all(&self.path) {
            Err(error) if error.kind() == NotFound => Ok(()),
            removed => {
                removed.or_fail(ErrorKind::Setup, format_args!("cannot remove {}", self.path.display()))
            }
        }
    }

    /// Keeps other commands from changing the service at the same time.
    pub async fn lock_for_change(&self) -> Result<FolderLock> {
        let busy = Error::new(ErrorKind::Failed, "another command is changing this service")
            .hint("try again when it is done");
        // The file lies beside the folder, which a command may delete or never make. No service's name begins with a dot.
        let name = self.path.file_name().unwrap_or_default().display();
        let file = self.path.with_file_name(format!(".{name}.lock"));
        lock(&file).await?.ok_or(busy)
    }

    /// Makes this process the folder's controller, and removes what was meant for an earlier one.
    pub(crate) async fn lock_for_controller(&self) -> Result<FolderLock> {
        let busy =
            Error::new(ErrorKind::Failed, format!("a controller already runs in {}", self.path.display()))
                .hint("`iono service status` shows its process");
        let lock = lock(&self.path.join(CONTROLLER_LOCK_FILE)).await?.ok_or(busy)?;
        self.remove_file(STATUS_FILE)?;
        self.remove_file(STOP_FILE)?;
        Ok(lock)
    }

    /// Whether a controller has run in the folder since it was last meant for another machine.
    pub(crate) fn has_had_controller(&self) -> bool {
        self.path.join(STATUS_FILE).exists()
    }

    /// Whether a controller runs in the folder.
    pub fn has_controller(&self) -> bool {
        let lock = File::open(self.path.join(CONTROLLER_LOCK_FILE));
        lock.is_ok_and(|file| matches!(file.try_lock_shared(), Err(TryLockError::WouldBlock)))
    }

    pub(crate) fn is_asked_to_stop(&self) -> bool {
        self.path.join(STOP_FILE).exists()
    }

    /// Stops the folder's controller, and returns when none runs. The replicas go on.
    pub(crate) async fn stop_controller(&self) -> Result<()> {
        if !self.has_controller() {
            return Ok(());
        }
        self.write(STOP_FILE, b"")?;
        let mut retries = STOP_RETRY.start();
        // A supervisor may start the next controller at once, which then removes the request.
        while self.has_controller() && self.is_asked_to_stop() {
            if !retries.wait().await {
                let why = format!("the controller in {} does not end", self.path.display());
                return Err(Error::new(ErrorKind::Timeout, why)
                    .hint(format!("kill the process that {STATUS_FILE} there names, and try again")));
            }
        }
        Ok(())
    }
}

/// Creates and locks a file. Returns `None` if another process keeps it locked.
async fn lock(path: &Path) -> Result<Option<FolderLock>> {
    if let Some(folder) = path.parent() {
        iono_private_files::private_dir(folder)?;
    }
    let failure = format!("cannot lock {}", path.display());
    let file = OpenOptions::new().create(true).append(true).open(path).or_fail(ErrorKind::Setup, &failure)?;
    let mut retries = LOCK_RETRY.start();
    loop {
        match file.try_lock() {
            Ok(()) => return Ok(Some(FolderLock { _file: file })),
            Err(TryLockError::Error(error)) => return Err(error).or_fail(ErrorKind::Setup, &failure),
            Err(TryLockError::WouldBlock) => {}
        }
        if !retries.wait().await {
            return Ok(None);
        }
    }
}

#[async_trait]
impl Control for Folder {
    async fn description(&self) -> Result<Option<Description>> {
        self.read_description()
    }

    async fn set_description(&self, description: &Description) -> Result<()> {
        self.write_description(description)
    }

    async fn status(&self) -> Result<Option<Status>> {
        if !self.has_controller() {
            return Ok(None);
        }
        let status = self.read(STATUS_FILE)?.map(|bytes| Status::from_json(&bytes)).transpose()?;
        Ok(status.filter(|status| unix_now().saturating_sub(status.written_at) <= MAX_STATUS_AGE_SECS))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_folder_has_one_controller_which_can_be_asked_to_stop() {
        let home = tempfile::tempdir().unwrap();
        let folder = Folder::of_service(home.path(), "chat").unwrap();
        let lock = folder.lock_for_controller().await.unwrap();
        assert!(folder.has_controller());
        assert!(folder.lock_for_controller().await.is_err());

        let controller = async {
            while !folder.is_asked_to_stop() {
                tokio::task::yield_now().await;
            }
            drop(lock);
        };
        let (removed, ()) = tokio::join!(folder.remove(), controller);
        removed.unwrap();
        assert!(!folder.path().exists());
    }

    #[tokio::test]
    async fn commands_take_turns_without_making_the_folder() {
        let home = tempfile::tempdir().unwrap();
        let folder = Folder::of_service(&home.path().join("services"), "chat").unwrap();
        let _first = folder.lock_for_change().await.unwrap();
        assert!(folder.lock_for_change().await.is_err());
        assert!(!folder.path().exists());
    }
}
