//! Copies objects out of a vault, into files or a stream.

use std::path::{Component, Path, PathBuf};

use futures::{StreamExt as _, TryStreamExt as _, stream};
use iono_client::{Error, ErrorContext as _, ErrorKind, Result};
use iono_vault::ObjectName;
use tokio::io::{AsyncWrite, AsyncWriteExt as _};

use super::{Selection, Transferred, select};
use crate::listing::Entry;
use crate::progress::{Progress, ProgressCounter};
use crate::vault::Vault;

const CONCURRENT_DOWNLOADS: usize = 8;

/// What an object becomes on this machine.
#[derive(Debug, PartialEq, Eq)]
enum Destination {
    File(PathBuf),
    Folder(PathBuf),
    /// Its key is no path within the target folder, so it is left out.
    Outside,
}

pub(crate) async fn get_path(
    vault: &Vault,
    from: &ObjectName,
    to: &Path,
    progress: Progress<'_>,
) -> Result<Transferred> {
    let Selection { entries, folder } = select(vault, from, true).await?;
    let is_to_folder = to.is_dir() || to.as_os_str().as_encoded_bytes().ends_with(b"/");
    let mut done = Transferred::default();
    let mut files = Vec::new();
    for entry in entries {
        let destination = match &folder {
            Some(prefix) => destination_in_tree(&entry, prefix, to),
            None if is_to_folder => destination_in_folder(entry.name.key(), to),
            None => Destination::File(to.to_owned()),
        };
        match destination {
            Destination::File(path) => {
                done.objects += 1;
                done.bytes += entry.size;
                files.push((entry.name, path));
            }
            Destination::Folder(path) => {
                if let Err(error) = std::fs::create_dir_all(&path) {
                    done.skipped.push(format!("cannot create {}: {error}", path.display()));
                }
            }
            Destination::Outside => {
                done.skipped.push(format!("{:?} is no path within the folder", entry.name.to_string()));
            }
        }
    }

    let counter = ProgressCounter::new(progress, done.bytes);
    let count = |bytes| counter.add(bytes);
    let downloads: Vec<_> = files.iter().map(|(name, path)| get_file(vault, name, path, &count)).collect();
    // One download that fails does not stop the others.
    let outcomes: Vec<Result<()>> =
        stream::iter(downloads).buffer_unordered(CONCURRENT_DOWNLOADS).collect().await;
    let mut failures: Vec<Error> = outcomes.into_iter().filter_map(Result::err).collect();
    let failed = failures.len();
    let Some(last) = failures.pop() else { return Ok(done) };
    Err(Error { message: format!("{failed} of {} objects were not written; {last}", files.len()), ..last })
}

pub(crate) async fn get_into(
    vault: &Vault,
    name: &ObjectName,
    mut to: impl AsyncWrite + Unpin,
    progress: &(dyn Fn(u64) + Sync),
) -> Result<()> {
    let cannot_write = format!("cannot write the data of {name}");
    let mut chunks = std::pin::pin!(vault.read(name, 0..u64::MAX).await?);
    while let Some(chunk) = chunks.try_next().await? {
        to.write_all(&chunk).await.or_fail(ErrorKind::Failed, &cannot_write)?;
        progress(chunk.len() as u64);
    }
    to.flush().await.or_fail(ErrorKind::Failed, &cannot_write)
}

/// The file gets its name only when it is complete.
async fn get_file(
    vault: &Vault,
    name: &ObjectName,
    path: &Path,
    progress: &(dyn Fn(u64) + Sync),
) -> Result<()> {
    let cannot_write = format!("cannot write {}", path.display());
    // A rename would replace a device or a pipe, so these are written directly.
    if path.metadata().is_ok_and(|present| !present.is_file()) {
        let file = tokio::fs::OpenOptions::new().write(true).open(path).await;
        return get_into(vault, name, file.or_fail(ErrorKind::Failed, &cannot_write)?, progress).await;
    }
    let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."));
    std::fs::create_dir_all(folder).or_fail(ErrorKind::Failed, &cannot_write)?;
    let temporary = tempfile::Builder::new().prefix(".iono-").tempfile_in(folder);
    let (file, temporary_path) = temporary.or_fail(ErrorKind::Failed, &cannot_write)?.into_parts();
    let mut file = tokio::fs::File::from_std(file);
    get_into(vault, name, &mut file, progress).await?;
    file.sync_data().await.or_fail(ErrorKind::Failed, &cannot_write)?;
    temporary_path.persist(path).or_fail(ErrorKind::Failed, &cannot_write)
}

/// For one of the objects whose keys begin with `prefix`. It keeps its path below that.
fn destination_in_tree(entry: &Entry, prefix: &str, to: &Path) -> Destination {
    let relative = &entry.name.key()[prefix.len()..];
    if !entry.is_folder_marker() {
        return path_below(to, relative).map_or(Destination::Outside, Destination::File);
    }
    match relative.strip_suffix('/') {
        Some(subfolder) => path_below(to, subfolder).map_or(Destination::Outside, Destination::Folder),
        // The object marks the folder that was asked for.
        None => Destination::Folder(to.to_owned()),
    }
}

/// For a single object, which keeps only the last part of its key.
fn destination_in_folder(key: &str, to: &Path) -> Destination {
    let file_name = key.rsplit('/').next().unwrap_or_default();
    path_below(to, file_name).map_or(Destination::Outside, Destination::File)
}

/// It is `None` for a key that would leave the folder, or whose path two keys could share.
fn path_below(folder: &Path, key: &str) -> Option<PathBuf> {
    let is_plain_name = |part: &str| {
        matches!(Path::new(part).components().next(), Some(Component::Normal(_))) && !part.contains('\0')
    };
    key.split('/').all(is_plain_name).then(|| folder.join(key))
}

#[cfg(test)]
mod tests;
