//! Treats a vault's objects as files, and the slashes in their keys as folders.

mod download;
mod upload;

use std::sync::Arc;

use iono_client::{Error, ErrorKind, Result};
use iono_vault::ObjectName;
use serde::Serialize;

pub(crate) use self::download::{get_into, get_path};
pub(crate) use self::upload::{FILE_BUFFER_BYTES, put_path};
use crate::listing::Entry;
use crate::vault::Vault;
use crate::writer::Writer;

/// What a copy or a removal did.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Transferred {
    /// The number of objects.
    pub objects: usize,
    /// The size of all objects together.
    pub bytes: u64,
    /// What was left out, each with its reason.
    pub skipped: Vec<String>,
}

/// The objects that a name stands for.
struct Selection {
    entries: Vec<Entry>,
    /// What all keys begin with if the name is a folder's, and `None` if it is one object's.
    folder: Option<String>,
}

impl Selection {
    fn bytes(&self) -> u64 {
        self.entries.iter().map(|entry| entry.size).sum()
    }
}

pub(crate) async fn size_of(vault: &Vault, name: &ObjectName) -> Result<u64> {
    Ok(select(vault, name, true).await?.bytes())
}

pub(crate) async fn remove(vault: &Arc<Vault>, name: &ObjectName, is_recursive: bool) -> Result<Transferred> {
    let selection = select(vault, name, is_recursive).await?;
    let removed =
        Transferred { objects: selection.entries.len(), bytes: selection.bytes(), skipped: Vec::new() };
    let mut writer = Writer::new(Arc::clone(vault)).await?;
    for entry in selection.entries {
        writer.delete(entry.name).await?;
    }
    writer.flush().await?;
    Ok(removed)
}

/// Selects the object of this name. If there is none and `is_recursive`, it selects those below the name.
async fn select(vault: &Vault, name: &ObjectName, is_recursive: bool) -> Result<Selection> {
    let first = vault.list(&name.to_string(), None, 1).await?;
    let means_folder = is_recursive && name.key().ends_with('/');
    if !means_folder && first.first().is_some_and(|entry| entry.name == *name) {
        return Ok(Selection { entries: first, folder: None });
    }
    let folder = folder_prefix(name);
    let entries = vault.list_all(&format!("{}/{folder}", name.bucket())).await?;
    let missing = Error::new(ErrorKind::NotFound, format!("there is no object {name}"));
    if entries.is_empty() {
        return Err(missing.hint("`iono storage ls` shows all"));
    }
    if !is_recursive {
        return Err(missing.hint(format!("--recursive takes the {} below it", entries.len())));
    }
    Ok(Selection { entries, folder: Some(folder) })
}

/// What the keys below a name begin with.
fn folder_prefix(name: &ObjectName) -> String {
    if is_folder(name) { name.key().to_owned() } else { format!("{}/", name.key()) }
}

/// Whether the name is a bucket's, or ends with a slash.
fn is_folder(name: &ObjectName) -> bool {
    name.key().is_empty() || name.key().ends_with('/')
}
