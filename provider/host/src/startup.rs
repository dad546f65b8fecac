//! Startup steps that both daemons and their commands share.

use std::io::Write as _;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::Path;

use anyhow::{Context as _, Result};
use iono_database::{Change, SharedStore};
use iono_time::Timestamp;

/// Store namespace for the daemon's own data.
pub const DAEMON_NAMESPACE: &str = "self";

/// Creates a directory that only this user can access.
///
/// # Errors
/// When it cannot be created.
pub fn create_private_dir(path: &Path) -> Result<()> {
    let mut builder = std::fs::DirBuilder::new();
    builder.recursive(true).mode(0o700).create(path).with_context(|| crate::data_folder::unwritable(path))
}

/// When a daemon's records begin: the time of its first start on this store.
///
/// # Errors
/// The store's errors.
pub async fn records_since(store: &SharedStore) -> Result<Timestamp> {
    if let Some(stored) = store.document(DAEMON_NAMESPACE, "records_since").await? {
        return Ok(stored.parse()?);
    }
    let now = Timestamp::now();
    store.change(&[Change::put(DAEMON_NAMESPACE, "records_since", &now)?]).await?;
    Ok(now)
}

/// Writes a commented configuration file; replaces an existing one only with `force`.
///
/// # Errors
/// When the file exists already or cannot be written.
pub fn write_template(path: &Path, text: &str, force: bool) -> Result<()> {
    if let Some(folder) = path.parent().filter(|folder| !folder.as_os_str().is_empty()) {
        std::fs::create_dir_all(folder).with_context(|| format!("cannot make {}", folder.display()))?;
    }
    let mut options = std::fs::OpenOptions::new();
    options.write(true);
    if force {
        options.create(true).truncate(true)
    } else {
        options.create_new(true)
    };
    let mut file = options
        .open(path)
        .with_context(|| format!("cannot write {}; --force replaces a file that is there", path.display()))?;
    Ok(file.write_all(text.as_bytes())?)
}
