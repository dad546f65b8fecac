//! Copies a file or a folder into a vault.

use std::fmt::Display;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use iono_client::{Error, ErrorContext as _, ErrorKind, Result};
use iono_vault::{MAX_OBJECT_BYTES, ObjectName};
use tokio::io::BufReader;

use super::{Transferred, folder_prefix, is_folder};
use crate::progress::{Progress, ProgressCounter};
use crate::vault::Vault;
use crate::writer::Writer;

/// So much of a local file is read at a time, since each read costs a switch of threads.
pub(crate) const FILE_BUFFER_BYTES: usize = 256 << 10;

/// What an upload will send. All names and sizes are checked before anything is sent.
#[derive(Default)]
struct Plan {
    files: Vec<LocalFile>,
    skipped: Vec<String>,
}

struct LocalFile {
    path: PathBuf,
    name: ObjectName,
    size: u64,
}

pub(crate) async fn put_path(
    vault: &Arc<Vault>,
    from: &Path,
    to: &ObjectName,
    progress: Progress<'_>,
) -> Result<Transferred> {
    let Plan { files, skipped } = tokio::task::block_in_place(|| find_files(from, to))?;
    let counter = ProgressCounter::new(progress, files.iter().map(|file| file.size).sum());
    let mut done = Transferred { objects: files.len(), bytes: 0, skipped };
    let mut writer = Writer::new(Arc::clone(vault)).await?;
    for LocalFile { path, name, .. } in files {
        let file = tokio::fs::File::open(&path).await;
        let file = file.or_fail(ErrorKind::Failed, format_args!("cannot read {}", path.display()))?;
        let data = BufReader::with_capacity(FILE_BUFFER_BYTES, file);
        done.bytes += writer.put(name, data, &|bytes| counter.add(bytes)).await?;
    }
    writer.flush().await?;
    Ok(done)
}

fn find_files(from: &Path, to: &ObjectName) -> Result<Plan> {
    let cannot_read = format!("cannot read {}", from.display());
    let mut plan = Plan::default();
    let metadata = from.metadata().or_fail(ErrorKind::Usage, &cannot_read)?;
    if !metadata.is_dir() {
        let relative = if is_folder(to) { from.file_name().map(Path::new) } else { None };
        plan.files.push(local_file(from, metadata.len(), to, relative)?);
        return Ok(plan);
    }
    let walk = ignore::WalkBuilder::new(from).standard_filters(false).sort_by_file_name(Ord::cmp).build();
    // The first entry is the folder itself.
    for entry in walk.skip(1) {
        let entry = entry.or_fail(ErrorKind::Failed, &cannot_read)?;
        let metadata = entry.metadata().or_fail(ErrorKind::Failed, &cannot_read)?;
        let path = entry.path();
        if metadata.is_file() {
            plan.files.push(local_file(path, metadata.len(), to, path.strip_prefix(from).ok())?);
        } else if !metadata.is_dir() {
            plan.skipped.push(format!("{} is a link or a special file", path.display()));
        }
    }
    Ok(plan)
}

/// Names a file: `relative` below `to`, or without that `to` itself.
fn local_file(path: &Path, size: u64, to: &ObjectName, relative: Option<&Path>) -> Result<LocalFile> {
    let refuse = |why: &dyn Display| {
        Error::new(ErrorKind::Usage, format!("{}: {why}", path.display())).hint("nothing was sent")
    };
    let key = match relative {
        Some(relative) => {
            folder_prefix(to) + relative.to_str().ok_or_else(|| refuse(&"its name is not UTF-8"))?
        }
        None => to.key().to_owned(),
    };
    let name = ObjectName::new(to.bucket(), &key).map_err(|why| refuse(&why))?;
    if size > MAX_OBJECT_BYTES {
        let message = format!("{name} has more than 5 GiB, the limit of an object");
        return Err(Error::new(ErrorKind::Usage, message).hint("split it"));
    }
    Ok(LocalFile { path: path.to_owned(), name, size })
}
