//! Finds a file among a job's outputs. A stranger has chosen their names and their links.

use std::path::{Path, PathBuf};

use iono_client::{Error, ErrorKind, Result};

/// The file `name` in the output folder of the job `id`, if the job has such a folder.
pub fn output_file(id: &str, folder: Option<&Path>, name: &Path) -> Result<PathBuf> {
    let missing = || Error::new(ErrorKind::NotFound, format!("job {id} has no output `{}`", name.display()));
    folder.and_then(|folder| file_within(folder, name)).ok_or_else(missing)
}

/// The path of a file, if it lies within the folder. Resolves links first, since a job could return one that leads to
/// another file of this machine.
fn file_within(folder: &Path, name: &Path) -> Option<PathBuf> {
    let folder = folder.canonicalize().ok()?;
    let path = folder.join(name).canonicalize().ok()?;
    (path.starts_with(&folder) && path.is_file()).then_some(path)
}
