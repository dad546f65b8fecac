//! The public interfaces of each release, as lines of text, and the markets that its programs made. The binary
//! `record` writes both for a release, and tests check that later versions stay compatible with them. The same
//! code reads the recorded interfaces and the present ones. docs/reference/compatibility.md has the promises.

pub mod commands;
pub mod contracts;
pub mod documents;
pub mod interface;
pub mod manifests;
pub mod next_market;
pub mod public_items;
pub mod requests;
pub mod saved_market;
pub mod services;
pub mod settings;
pub mod upgrade;

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};

pub use interface::Interface;
pub use saved_market::SavedMarket;
pub use upgrade::ObservedInterface;

/// Continues the saved markets in the folder of a release with the present programs.
///
/// # Errors
/// With the daemons' logs when a step fails.
pub async fn replay(release: &Path) -> Result<ObservedInterface> {
    let mut observed = upgrade::run(&release.join(saved_market::FILE)).await?;
    let services = release.join(services::FILE);
    if services.exists() {
        observed.documents = observed.documents.merged_with(services::replay(&services).await?);
    }
    Ok(observed)
}

/// Folders of all recorded releases, named by their commits.
///
/// # Errors
/// When there is none, or the folder cannot be read.
pub fn all() -> Result<Vec<PathBuf>> {
    let folder = folder()?;
    let entries = std::fs::read_dir(&folder).with_context(|| folder.display().to_string())?;
    let mut found: Vec<PathBuf> =
        entries.flatten().map(|entry| entry.path()).filter(|path| path.is_dir()).collect();
    found.sort();
    ensure!(!found.is_empty(), "{} has no release", folder.display());
    Ok(found)
}

/// Folder of the recorded releases.
///
/// # Errors
/// Outside of the repository.
pub fn folder() -> Result<PathBuf> {
    Ok(iono_testkit::repo_root()?.join("e2e/released"))
}
