//! Copies objects out of a vault, into files or a stream.

use std::io;
use std::path::{Component, Path, PathBuf};

use futures::stream::BoxStream;
use futures::{StreamExt as _, TryStreamExt as _};
use iono_client::{Error, ErrorContext as _, ErrorKind, Result};
use iono_vault::{Object, ObjectName};
use tokio::io::{AsyncWrite, AsyncWriteExt as _};

use super::Transferred;
use super::attributes::Attributes;
use super::names::{ESCAPED_HEADER, unescape};
use super::restore::{self, Folder};
use super::selection::{Purpose, Selection, select};
use super::tally::{Fetched, Tally};
use crate::continuations;
use crate::listing::Entry;
use crate::progress::{Progress, ProgressCounter};
use crate::vault::Vault;

const CONCURRENT_DOWNLOADS: usize = 8;
/// The longest target of a link that Linux takes.
const MAX_LINK_BYTES: u64 = 4_095;

/// What an object becomes on this machine.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Destination {
    File(PathBuf),
    Folder(PathBuf),
    /// Its key is no path within the target folder, so it is left out.
    Outside,
}

pub(crate) async fn get_path(
    vault: &Vault,
    from: &ObjectName,
    to: &Path,
    is_archive: bool,
    progress: Progress<'_>,
) -> Result<Transferred> {
    let Selection { entries, bytes, folder, skipped } = select(vault, from, Purpose::Download).await?;
    let download = Download { vault, folder, to, is_archive, counter: ProgressCounter::new(progress, bytes) };
    let mut outcomes = download.fetch_all(entries);
    let mut tally = Tally::default();
    while let Some(outcome) = outcomes.try_next().await? {
        tally.add(outcome);
    }
    for reason in restore::finish_folders(to, tally.take_archived_folders()) {
        tally.add(Ok(Fetched::Skipped { reason }));
    }
    let mut done = tally.finish()?;
    done.skipped.extend(skipped);
    Ok(done)
}

/// An object, and the place that it gets on this machine.
struct Output<'a> {
    name: &'a ObjectName,
    object: Object,
    path: &'a Path,
}

/// What the objects of one [`get_path`] share.
struct Download<'a> {
    vault: &'a Vault,
    /// What all keys begin with, unless one object is fetched.
    folder: Option<String>,
    to: &'a Path,
    /// Whether links and attributes are restored.
    is_archive: bool,
    counter: ProgressCounter<'a>,
}

impl Download<'_> {
    /// The outer error is the listing's. The inner one is that of one object, and does not stop the others.
    fn fetch_all<'a>(
        &'a self,
        entries: BoxStream<'a, Result<Entry>>,
    ) -> BoxStream<'a, Result<Result<Fetched>>> {
        let downloads = entries.map_ok(move |entry| async move { Ok::<_, Error>(self.fetch(entry).await) });
        downloads.try_buffer_unordered(CONCURRENT_DOWNLOADS).boxed()
    }

    async fn fetch(&self, entry: Entry) -> Result<Fetched> {
        let name = &entry.name;
        let object = self.vault.object(name).await?.ok_or_else(|| self.vault.missing(name))?;
        let attributes = Attributes::of_object(&object);
        match self.destination(&entry, object.headers.contains_key(ESCAPED_HEADER)) {
            Destination::File(path) => self.fetch_file(&entry, object, &path, attributes).await,
            Destination::Folder(path) => create_folder(self.to, path, self.is_archive, attributes),
            Destination::Outside => {
                let reason = format!("{:?} is no path within the folder", name.to_string());
                Ok(Fetched::Skipped { reason })
            }
        }
    }

    async fn fetch_file(
        &self,
        entry: &Entry,
        object: Object,
        path: &Path,
        attributes: Option<Attributes>,
    ) -> Result<Fetched> {
        let name = &entry.name;
        // The file would take the path that all objects in the folder need.
        if self.folder.is_some() && self.has_folder(name).await? {
            if entry.size == 0 {
                return Ok(Fetched::Folder);
            }
            return Err(Error::new(
                ErrorKind::Failed,
                format!("{:?} has the name of a folder", name.to_string()),
            )
            .hint("fetch this object alone, into a file of another name; `iono storage sync` keeps only the one that your folder has"));
        }
        let link = attributes.filter(|attributes| attributes.is_link());
        if link.is_some() && !self.is_archive {
            let reason = format!("{:?} is a symbolic link, which only --archive restores", name.to_string());
            return Ok(Fetched::Skipped { reason });
        }
        let bytes = object.size();
        let file = Output { name, object, path };
        match link {
            Some(attributes) => self.write_link(file, attributes).await?,
            None if self.is_device(path) => self.write_device(file).await?,
            None => self.write_file(file, attributes.filter(|_| self.is_archive)).await?,
        }
        Ok(Fetched::File { bytes })
    }

    /// A rename would replace a device or a pipe, so a single object is written into it. Only a link that the user has
    /// named may lead there.
    fn is_device(&self, path: &Path) -> bool {
        let may_be_followed = self.folder.is_none() && (path == self.to || !path.is_symlink());
        may_be_followed && path.metadata().is_ok_and(|present| !present.is_file())
    }

    async fn write_device(&self, Output { name, object, path }: Output<'_>) -> Result<()> {
        let device = tokio::fs::OpenOptions::new().write(true).open(path).await;
        let device = device.or_fail(ErrorKind::Failed, format_args!("cannot write {}", path.display()))?;
        copy(self.vault, name, object, device, &|bytes| self.counter.add(bytes)).await
    }

    async fn write_link(
        &self,
        Output { name, object, path }: Output<'_>,
        attributes: Attributes,
    ) -> Result<()> {
        let cannot_write = format!("cannot create the link {}", path.display());
        if object.size() > MAX_LINK_BYTES {
            return Err(Error::new(ErrorKind::Failed, format!("{cannot_write}: its target is too long")));
        }
        let mut link_target = Vec::new();
        copy(self.vault, name, object, &mut link_target, &|bytes| self.counter.add(bytes)).await?;
        let folder = self.folder_of(path).or_fail(ErrorKind::Failed, &cannot_write)?;
        let link = folder.create_link(&link_target, attributes).or_fail(ErrorKind::Failed, &cannot_write)?;
        link.name(path.file_name().unwrap_or_default()).or_fail(ErrorKind::Failed, &cannot_write)
    }

    /// The file gets its name only when it is complete.
    async fn write_file(
        &self,
        Output { name, object, path }: Output<'_>,
        attributes: Option<Attributes>,
    ) -> Result<()> {
        let cannot_write = format!("cannot write {}", path.display());
        let folder = self.folder_of(path).or_fail(ErrorKind::Failed, &cannot_write)?;
        let (unnamed, file) = folder.create_file().or_fail(ErrorKind::Failed, &cannot_write)?;
        let mut file = tokio::fs::File::from_std(file);
        copy(self.vault, name, object, &mut file, &|bytes| self.counter.add(bytes)).await?;
        if let Some(attributes) = attributes {
            attributes.apply(&file).or_fail(ErrorKind::Failed, &cannot_write)?;
        }
        file.sync_data().await.or_fail(ErrorKind::Failed, &cannot_write)?;
        unnamed.name(path.file_name().unwrap_or_default()).or_fail(ErrorKind::Failed, &cannot_write)
    }

    /// Creates and opens the folder of a file. That of a single object is one that the user has named.
    fn folder_of(&self, path: &Path) -> io::Result<Folder> {
        let parent = path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
        match self.folder {
            Some(_) => Folder::create(self.to, parent, self.is_archive),
            None => Folder::create(parent, parent, false),
        }
    }

    async fn has_folder(&self, name: &ObjectName) -> Result<bool> {
        let first_below = self.vault.list(&format!("{name}/"), None, 1).await?;
        Ok(!first_below.is_empty())
    }

    fn destination(&self, entry: &Entry, is_escaped: bool) -> Destination {
        let to = self.to;
        if let Some(prefix) = &self.folder {
            return destination_in_tree(entry, prefix, to, is_escaped);
        }
        let is_to_folder = to.is_dir() || to.as_os_str().as_encoded_bytes().ends_with(b"/");
        if is_to_folder {
            destination_in_folder(entry.name.key(), to, is_escaped)
        } else {
            Destination::File(to.to_owned())
        }
    }
}

/// Creates a folder that is `to` or below it. An empty one has no file that would fail in its place.
fn create_folder(
    to: &Path,
    path: PathBuf,
    is_archive: bool,
    attributes: Option<Attributes>,
) -> Result<Fetched> {
    let created = Folder::create(to, &path, is_archive);
    created.or_fail(ErrorKind::Failed, format_args!("cannot create the folder {}", path.display()))?;
    Ok(match attributes.filter(|_| is_archive) {
        Some(attributes) => Fetched::ArchivedFolder { path, attributes },
        None => Fetched::Folder,
    })
}

pub(crate) async fn get_into(
    vault: &Vault,
    name: &ObjectName,
    to: impl AsyncWrite + Unpin,
    progress: &(dyn Fn(u64) + Sync),
) -> Result<()> {
    let object = vault.object(name).await?.ok_or_else(|| vault.missing(name))?;
    copy(vault, name, object, to, progress).await
}

async fn copy(
    vault: &Vault,
    name: &ObjectName,
    object: Object,
    mut to: impl AsyncWrite + Unpin,
    progress: &(dyn Fn(u64) + Sync),
) -> Result<()> {
    let cannot_write = format!("cannot write the data of {name}");
    let mut chunks = continuations::read(&vault.reader, object, 0..u64::MAX);
    while let Some(chunk) = chunks.try_next().await? {
        to.write_all(&chunk).await.or_fail(ErrorKind::Failed, &cannot_write)?;
        progress(chunk.len() as u64);
    }
    to.flush().await.or_fail(ErrorKind::Failed, &cannot_write)
}

/// For one of the objects whose keys begin with `prefix`. It keeps its path below that.
pub(super) fn destination_in_tree(entry: &Entry, prefix: &str, to: &Path, is_escaped: bool) -> Destination {
    let relative = &entry.name.key()[prefix.len()..];
    if !entry.is_folder_marker() {
        return path_below(to, relative, is_escaped).map_or(Destination::Outside, Destination::File);
    }
    match relative.strip_suffix('/') {
        Some(subfolder) => {
            path_below(to, subfolder, is_escaped).map_or(Destination::Outside, Destination::Folder)
        }
        // The object marks the folder that was asked for.
        None => Destination::Folder(to.to_owned()),
    }
}

/// For a single object, which keeps only the last part of its key.
fn destination_in_folder(key: &str, to: &Path, is_escaped: bool) -> Destination {
    let file_name = key.rsplit('/').next().unwrap_or_default();
    path_below(to, file_name, is_escaped).map_or(Destination::Outside, Destination::File)
}

/// It is `None` for a key that would leave the folder, or whose path two keys could share.
fn path_below(folder: &Path, key: &str, is_escaped: bool) -> Option<PathBuf> {
    let is_plain_name = |part: &str| {
        matches!(Path::new(part).components().next(), Some(Component::Normal(_))) && !part.contains('\0')
    };
    let relative = if is_escaped { unescape(key) } else { PathBuf::from(key) };
    key.split('/').all(is_plain_name).then(|| folder.join(relative))
}

#[cfg(test)]
mod tests;
