//! Writes files that anybody may read: address books, and what belongs to them.

use std::path::Path;

use iono_bindings::AddressBook;
use iono_error::{ErrorContext as _, ErrorKind, Result};
use serde::Serialize;
use serde_json::Value;

use crate::network_file::NetworkFile;

const READABLE: u32 = 0o644;

/// Replaces an address book in one step.
pub fn write_book(path: &Path, book: &AddressBook) -> Result<()> {
    write_json(path, book)
}

/// Replaces a network file in one step.
pub fn write_network(path: &Path, network: &NetworkFile) -> Result<()> {
    write_json(path, network)
}

/// Sets the start block in an address book's file, if the file has 0 or a later block than `block`. Returns whether it
/// did. The file is edited as plain JSON, so that keys which this release does not know are kept.
pub fn set_start_block(path: &Path, block: u64) -> Result<bool> {
    let doing = format!("cannot read {}", path.display());
    let text = iono_private_files::read_bytes(path, ErrorKind::Setup)?;
    let mut book: Value = serde_json::from_slice(&text).or_fail(ErrorKind::Setup, &doing)?;
    let needs_correction = book["startBlock"].as_u64().is_some_and(|written| written == 0 || written > block);
    if !needs_correction {
        return Ok(false);
    }
    book["startBlock"] = block.into();
    // A link has to stay a link, so the file that it leads to is replaced.
    let file = path.canonicalize().or_fail(ErrorKind::Setup, doing)?;
    write_json(&file, &book)?;
    Ok(true)
}

pub(crate) fn write_json(path: &Path, value: &impl Serialize) -> Result<()> {
    let write = || {
        if let Some(folder) = path.parent() {
            std::fs::create_dir_all(folder)?;
        }
        let text = serde_json::to_string_pretty(value)? + "\n";
        iono_files::replace(path, READABLE, text.as_bytes())
    };
    write().or_fail(ErrorKind::Setup, format_args!("cannot write {}", path.display()))
}
