//! Treats a vault's objects as files, and the slashes in their keys as folders.

mod archived;
mod attributes;
mod download;
mod exclusions;
mod hard_links;
mod holes;
mod linked_files;
mod losses;
mod names;
mod new_headers;
mod originals;
mod plan;
mod restore;
mod selection;
mod source;
mod stamps;
mod surplus;
mod tally;
mod tree;
mod upload;
mod uploaded;
mod xattrs;

use std::sync::Arc;

use futures::TryStreamExt as _;
use iono_client::Result;
use iono_vault::ObjectName;
use serde::Serialize;

pub(crate) use self::download::{get_into, get_path};
use self::selection::{Purpose, select};
pub(crate) use self::source::{FILE_BUFFER_BYTES, open_below};
pub(crate) use self::tree::{Member, Origin, Tree};
pub(crate) use self::upload::{PlannedUpload, upload};
pub use self::uploaded::{Action, Step, UploadOptions, Uploaded};
use crate::vault::Vault;
use crate::writer::Writer;

/// What a copy or a removal did.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Transferred {
    /// The number of objects that were copied or removed.
    pub objects: usize,
    /// The size of those objects together, in bytes.
    pub bytes: u64,
    /// What was left out, each with its reason.
    pub skipped: Vec<String>,
}

pub(crate) async fn size_of(vault: &Vault, name: &ObjectName) -> Result<u64> {
    Ok(select(vault, name, Purpose::Download).await?.bytes)
}

pub(crate) async fn remove(vault: &Arc<Vault>, name: &ObjectName, is_recursive: bool) -> Result<Transferred> {
    let purpose = if is_recursive { Purpose::RemoveRecursively } else { Purpose::RemoveOne };
    let mut selection = select(vault, name, purpose).await?;
    let mut removed = Transferred { skipped: selection.skipped, ..Transferred::default() };
    let mut writer = Writer::new(Arc::clone(vault)).await?;
    while let Some(entry) = selection.entries.try_next().await? {
        removed.objects += 1;
        removed.bytes += entry.size;
        writer.delete(entry.name).await?;
    }
    writer.flush().await?;
    Ok(removed)
}

/// What the keys below a name begin with.
fn folder_prefix(name: &ObjectName) -> String {
    if is_folder(name) { name.key().to_owned() } else { format!("{}/", name.key()) }
}

/// Whether the name is a bucket's, or ends with a slash.
fn is_folder(name: &ObjectName) -> bool {
    name.key().is_empty() || name.key().ends_with('/')
}
