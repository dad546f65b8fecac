//! A job's gas and the prices at its end, so that its total in dollars needs no chain. The note has a file of its own,
//! since earlier releases read no such journal entry.

use std::io;
use std::path::Path;

use iono_client::whole_price::Valuation;

const FILE: &str = "gas.json";

/// `None` also if the file is damaged, since `iono costs` has the same figures.
pub(crate) fn read(job_folder: &Path) -> Option<Valuation> {
    serde_json::from_slice(&std::fs::read(job_folder.join(FILE)).ok()?).ok()
}

pub(crate) fn write(job_folder: &Path, note: Option<&Valuation>) -> io::Result<()> {
    let path = job_folder.join(FILE);
    match note {
        Some(note) => iono_files::replace(&path, iono_files::OWNER_ONLY, &serde_json::to_vec(note)?),
        None if path.exists() => std::fs::remove_file(path),
        None => Ok(()),
    }
}
