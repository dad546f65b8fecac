//! Why a job's latest run has ended early. It has a file of its own, since earlier releases read no such journal entry.

use std::io;
use std::path::Path;

use iono_client::Error;

const FILE: &str = "error.json";

/// `None` also if the file is damaged, since it only explains what the journal says.
pub(crate) fn read(job_folder: &Path) -> Option<Error> {
    serde_json::from_slice(&std::fs::read(job_folder.join(FILE)).ok()?).ok()
}

pub(crate) fn write(job_folder: &Path, error: Option<&Error>) -> io::Result<()> {
    let path = job_folder.join(FILE);
    match error {
        Some(error) => iono_files::replace(&path, iono_files::OWNER_ONLY, &serde_json::to_vec(error)?),
        None if path.exists() => std::fs::remove_file(path),
        None => Ok(()),
    }
}
