//! Copies files and folders to and from a vault.

use std::path::{Component, Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use futures::{StreamExt as _, TryStreamExt as _, stream};
use iono_client::{Error, ErrorContext as _, ErrorKind, Result};
use iono_vault::ObjectName;
use serde::Serialize;
use tokio::io::{AsyncWrite, AsyncWriteExt as _, BufReader};

use crate::listing::Entry;
use crate::stage::require_size;
use crate::vault::Vault;
use crate::writer::Writer;

const DOWNLOADS: usize = 8;
const PAGE: u32 = 1_000;

/// Gets the bytes that are done, and all bytes.
pub type Progress<'a> = &'a (dyn Fn(u64, u64) + Sync);

/// What a copy or a removal did.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Transferred {
    /// Their number.
    pub objects: usize,
    /// Of all of them.
    pub bytes: u64,
    /// What was left out, each with its reason.
    pub skipped: Vec<String>,
}

impl Vault {
    /// Stores a file as `to`, or in it if that ends with a slash or is a bucket. The files of a folder go below `to`.
    pub async fn put_path(
        self: &Arc<Self>,
        from: &Path,
        to: &ObjectName,
        progress: Progress<'_>,
    ) -> Result<Transferred> {
        let (files, mut done) = tokio::task::block_in_place(|| find_files(from, to))?;
        let (total, sent, mut writer) = (done.bytes, AtomicU64::new(0), Writer::new(Arc::clone(self)).await?);
        done.bytes = 0;
        for (path, name) in files {
            let file = tokio::fs::File::open(&path)
                .await
                .or_fail(ErrorKind::Failed, format_args!("cannot read {}", path.display()))?;
            let progress = |bytes| progress(sent.fetch_add(bytes, Relaxed) + bytes, total);
            done.bytes += writer.put(name, BufReader::with_capacity(256 << 10, file), &progress).await?;
        }
        writer.flush().await?;
        Ok(done)
    }

    /// Writes the object `from` to the file or into the folder `to`; if there is none, those below `from/` into the
    /// folder. A file gets its name only when it is complete.
    pub async fn get_path(
        &self,
        from: &ObjectName,
        to: &Path,
        progress: Progress<'_>,
    ) -> Result<Transferred> {
        let (entries, prefix) = self.select(from, true).await?;
        let (mut done, mut files, received) = (Transferred::default(), Vec::new(), AtomicU64::new(0));
        let is_folder = to.is_dir() || to.as_os_str().as_encoded_bytes().ends_with(b"/");
        for Entry { name, size, .. } in entries {
            // S3 clients mark folders with empty objects.
            let marked = prefix.as_ref().map(|prefix| &name.key()[prefix.len()..]);
            if let Some(key) = marked.filter(|_| size == 0 && name.key().ends_with('/'))
                && let Some(path) = key.strip_suffix('/').map_or(Some(to.to_owned()), |key| below(to, key))
            {
                if let Err(error) = std::fs::create_dir_all(&path) {
                    done.skipped.push(format!("cannot create {}: {error}", path.display()));
                }
                continue;
            }
            let path = match &prefix {
                Some(prefix) => below(to, &name.key()[prefix.len()..]),
                None if is_folder => below(to, name.key().rsplit('/').next().unwrap_or_default()),
                None => Some(to.to_owned()),
            };
            match path {
                Some(path) => {
                    (done.objects, done.bytes) = (done.objects + 1, done.bytes + size);
                    files.push((name, path));
                }
                None => done.skipped.push(format!("{:?} is no path within the folder", name.to_string())),
            }
        }
        let progress = |bytes| progress(received.fetch_add(bytes, Relaxed) + bytes, done.bytes);
        let downloads: Vec<_> =
            files.iter().map(|(name, path)| self.get_file(name, path, &progress)).collect();
        // One that fails does not stop the others.
        let mut failures: Vec<Error> = stream::iter(downloads)
            .buffer_unordered(DOWNLOADS)
            .filter_map(async |got| got.err())
            .collect()
            .await;
        match failures.pop() {
            Some(last) => Err(Error {
                message: format!(
                    "{} of {} objects were not written; {last}",
                    failures.len() + 1,
                    files.len()
                ),
                ..last
            }),
            None => Ok(done),
        }
    }

    /// The bytes that [`Vault::get_path`] would fetch.
    pub async fn size_of(&self, name: &ObjectName) -> Result<u64> {
        Ok(self.select(name, true).await?.0.iter().map(|entry| entry.size).sum())
    }

    /// Writes an object to a stream.
    pub async fn get_into(
        &self,
        name: &ObjectName,
        mut to: impl AsyncWrite + Unpin,
        progress: &(dyn Fn(u64) + Sync),
    ) -> Result<()> {
        let (mut chunks, doing) =
            (std::pin::pin!(self.read(name, 0..u64::MAX).await?), format!("cannot write the data of {name}"));
        while let Some(chunk) = chunks.try_next().await? {
            to.write_all(&chunk).await.or_fail(ErrorKind::Failed, &doing)?;
            progress(chunk.len() as u64);
        }
        to.flush().await.or_fail(ErrorKind::Failed, &doing)
    }

    /// Removes the object; if there is none and `is_recursive`, those below `name/`.
    pub async fn remove(self: &Arc<Self>, name: &ObjectName, is_recursive: bool) -> Result<Transferred> {
        let (entries, _) = self.select(name, is_recursive).await?;
        let (mut writer, bytes) =
            (Writer::new(Arc::clone(self)).await?, entries.iter().map(|entry| entry.size).sum());
        let done = Transferred { objects: entries.len(), bytes, skipped: Vec::new() };
        for entry in entries {
            writer.delete(entry.name).await?;
        }
        writer.flush().await.map(|()| done)
    }

    /// All objects that begin with `prefix`.
    pub async fn list_all(&self, prefix: &str) -> Result<Vec<Entry>> {
        let mut all: Vec<Entry> = Vec::new();
        loop {
            let page = self.list(prefix, all.last().map(|entry| &entry.name), PAGE).await?;
            let is_last = page.len() < PAGE as usize;
            all.extend(page);
            if is_last {
                return Ok(all);
            }
        }
    }

    /// The object of this name; or those below it, with the common part of their keys.
    async fn select(&self, name: &ObjectName, is_recursive: bool) -> Result<(Vec<Entry>, Option<String>)> {
        let first = self.list(&name.to_string(), None, 1).await?;
        let is_folder = is_recursive && name.key().ends_with('/');
        if !is_folder && first.first().is_some_and(|entry| entry.name == *name) {
            return Ok((first, None));
        }
        let prefix = folder_prefix(name);
        let all = self.list_all(&format!("{}/{prefix}", name.bucket())).await?;
        let missing = Error::new(ErrorKind::NotFound, format!("there is no object {name}"));
        match all.len() {
            0 => Err(missing.hint("`iono storage ls` shows all")),
            _ if is_recursive => Ok((all, Some(prefix))),
            count => Err(missing.hint(format!("--recursive takes the {count} below it"))),
        }
    }

    async fn get_file(&self, name: &ObjectName, path: &Path, progress: &(dyn Fn(u64) + Sync)) -> Result<()> {
        let doing = format!("cannot write {}", path.display());
        // A rename would replace a device or a pipe.
        if path.metadata().is_ok_and(|present| !present.is_file()) {
            let file = tokio::fs::OpenOptions::new()
                .write(true)
                .open(path)
                .await
                .or_fail(ErrorKind::Failed, &doing)?;
            return self.get_into(name, file, progress).await;
        }
        let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."));
        let created = std::fs::create_dir_all(folder)
            .and_then(|()| tempfile::Builder::new().prefix(".iono-").tempfile_in(folder));
        let (file, temporary) = created.or_fail(ErrorKind::Failed, &doing)?.into_parts();
        let mut file = tokio::fs::File::from_std(file);
        self.get_into(name, &mut file, progress).await?;
        file.sync_data().await.or_fail(ErrorKind::Failed, &doing)?;
        temporary.persist(path).or_fail(ErrorKind::Failed, &doing)
    }
}

/// Checks all names and sizes before anything is sent.
fn find_files(from: &Path, to: &ObjectName) -> Result<(Vec<(PathBuf, ObjectName)>, Transferred)> {
    let (doing, prefix) = (format!("cannot read {}", from.display()), folder_prefix(to));
    let (mut files, mut found) = (Vec::new(), Transferred::default());
    let mut add = |path: &Path, relative: Option<&Path>, size| {
        let refuse = |why: &dyn std::fmt::Display| {
            Error::new(ErrorKind::Usage, format!("{}: {why}", path.display())).hint("nothing was sent")
        };
        let key = match relative {
            Some(relative) => {
                prefix.clone() + relative.to_str().ok_or_else(|| refuse(&"its name is not UTF-8"))?
            }
            None => to.key().to_owned(),
        };
        let name = ObjectName::new(to.bucket(), &key).map_err(|why| refuse(&why))?;
        require_size(&name, size)?;
        files.push((path.to_owned(), name));
        (found.objects, found.bytes) = (found.objects + 1, found.bytes + size);
        Ok::<_, Error>(())
    };
    let (top, mut skipped) = (from.metadata().or_fail(ErrorKind::Usage, &doing)?, Vec::new());
    if top.is_dir() {
        for entry in
            ignore::WalkBuilder::new(from).standard_filters(false).sort_by_file_name(Ord::cmp).build().skip(1)
        {
            let entry = entry.or_fail(ErrorKind::Failed, &doing)?;
            let about = entry.metadata().or_fail(ErrorKind::Failed, &doing)?;
            if about.is_file() {
                add(entry.path(), entry.path().strip_prefix(from).ok(), about.len())?;
            } else if !about.is_dir() {
                skipped.push(format!("{} is a link or a special file", entry.path().display()));
            }
        }
    } else {
        add(from, from.file_name().map(Path::new).filter(|_| prefix == to.key()), top.len())?;
    }
    Ok((files, Transferred { skipped, ..found }))
}

fn folder_prefix(name: &ObjectName) -> String {
    if name.key().is_empty() || name.key().ends_with('/') {
        name.key().to_owned()
    } else {
        format!("{}/", name.key())
    }
}

/// `None` for a key that would leave the folder, or that two keys could share.
fn below(folder: &Path, key: &str) -> Option<PathBuf> {
    let is_name = |part: &str| {
        matches!(Path::new(part).components().next(), Some(Component::Normal(_))) && !part.contains('\0')
    };
    key.split('/').all(is_name).then(|| folder.join(key))
}
