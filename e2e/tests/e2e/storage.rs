//! Vaults, S3, links and sites.

pub(crate) mod accounts;
mod backups;
mod clients;
mod crashes;
mod faults;
mod init;
mod jobs;
mod locks;
mod losses;
mod merging;
mod money;
mod s3;
mod sharing;
pub(crate) mod tutorials;
mod undo;
mod vaults;

use std::path::Path;

use serde_json::Value;

/// Writes a file of about `size` bytes that repeats its own name, and gives its path.
pub(crate) fn write(folder: &Path, name: &str, size: usize) -> String {
    std::fs::create_dir_all(folder).unwrap();
    std::fs::write(folder.join(name), name.repeat(size / name.len())).unwrap();
    folder.join(name).to_str().unwrap().to_owned()
}

/// An amount of tokens in a `--json` document.
pub(crate) fn amount(value: &Value) -> f64 {
    value.as_str().unwrap().parse().unwrap()
}
