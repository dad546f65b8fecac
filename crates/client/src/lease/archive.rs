//! Tar archives of copied files. Those from a provider are not trusted: only files, folders and links are
//! unpacked, and none of them is outside the destination or leads there.

use std::ffi::OsString;
use std::io::{Read, Write};
use std::path::{Component, Path, PathBuf};

use super::partial_file;
use crate::error::{Error, ErrorContext, ErrorKind, Result};

/// Writes the archive and returns the size of its files.
pub(super) fn pack(writer: impl Write, from: &Path, name: &str, is_dir: bool) -> std::io::Result<u64> {
    let mut archive = tar::Builder::new(writer);
    archive.follow_symlinks(false);
    if is_dir {
        archive.append_dir_all(name, from)?;
    } else {
        archive.append_file(name, &mut std::fs::File::open(from)?)?;
    }
    archive.into_inner()?.flush()?;
    size_of(from)
}

fn size_of(path: &Path) -> std::io::Result<u64> {
    let meta = std::fs::symlink_metadata(path)?;
    if !meta.is_dir() {
        return Ok(if meta.is_file() { meta.len() } else { 0 });
    }
    std::fs::read_dir(path)?.map(|entry| size_of(&entry?.path())).sum()
}

/// The local destination: a folder, and a new name for the copied file or folder if one is given.
pub(super) struct Destination {
    /// Its real path, without links.
    folder: PathBuf,
    rename: Option<OsString>,
}

impl Destination {
    pub(super) fn new(to: &Path) -> Result<Self> {
        let slash = to.as_os_str().to_string_lossy().ends_with('/');
        if to.is_dir() || slash {
            std::fs::create_dir_all(to)
                .or_fail(ErrorKind::Usage, format_args!("cannot create {}", to.display()))?;
            return Self::in_folder(to, None);
        }
        let name = to.file_name().map(std::ffi::OsStr::to_owned);
        let name =
            name.ok_or_else(|| Error::new(ErrorKind::Usage, format!("{} is no destination", to.display())))?;
        let folder =
            to.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or_else(|| Path::new("."));
        if folder.is_dir() {
            Self::in_folder(folder, Some(name))
        } else {
            Err(Error::new(ErrorKind::Usage, format!("there is no folder {}", folder.display())))
        }
    }

    fn in_folder(folder: &Path, rename: Option<OsString>) -> Result<Self> {
        let real = folder.canonicalize();
        let folder = real.or_fail(ErrorKind::Usage, format_args!("cannot open {}", folder.display()))?;
        Ok(Self { folder, rename })
    }

    /// The path of an entry below the folder; `None` when it leads outside.
    fn entry_path(&self, entry: &Path) -> Option<PathBuf> {
        let mut parts = entry.components().filter(|part| *part != Component::CurDir);
        let plain = |part: Component<'_>| match part {
            Component::Normal(name) => Some(name.to_owned()),
            _ => None,
        };
        let first = plain(parts.next()?)?;
        let mut place = PathBuf::from(self.rename.clone().unwrap_or(first));
        for part in parts {
            place.push(plain(part)?);
        }
        Some(place)
    }

    /// Whether a real path is the destination or below it.
    fn contains(&self, path: &Path) -> bool {
        match &self.rename {
            Some(name) => path.starts_with(self.folder.join(name)),
            None => path.starts_with(&self.folder),
        }
    }

    /// Creates an entry's folder and returns its real path; `None` when an existing link leads outside.
    fn create_folder(&self, place: &Path) -> std::io::Result<Option<PathBuf>> {
        let mut folder = self.folder.clone();
        for part in place {
            folder.push(part);
            std::fs::create_dir_all(&folder)?;
            if folder.is_symlink() {
                folder = folder.canonicalize()?;
                if !self.contains(&folder) {
                    return Ok(None);
                }
            }
        }
        Ok(Some(folder))
    }

    /// Like [`Self::create_folder`] for the folder that an entry is in; returns the entry's own path.
    fn real_path(&self, place: &Path) -> std::io::Result<Option<PathBuf>> {
        let (Some(folder), Some(name)) = (place.parent(), place.file_name()) else { return Ok(None) };
        Ok(self.create_folder(folder)?.map(|folder| folder.join(name)))
    }

    /// Whether a link at this real path leads inside, whatever is copied later. So `..` may only follow a folder:
    /// a later copy can replace files and links, but not folders.
    fn keeps_inside(&self, link: &Path, target: &Path) -> bool {
        let mut end = link.to_owned();
        end.pop();
        for part in target.components() {
            match part {
                Component::Normal(name) => end.push(name),
                Component::CurDir => {}
                Component::ParentDir if self.contains(&end) && is_real_folder(&end) => _ = end.pop(),
                _ => return false,
            }
        }
        // One of the user's own links on the way may lead outside.
        self.contains(&end) && end.canonicalize().map_or(true, |real| self.contains(&real))
    }
}

/// Whether a path is a folder and has no links in it.
fn is_real_folder(path: &Path) -> bool {
    path.is_dir() && path.canonicalize().is_ok_and(|real| real == path)
}

/// Unpacks files, folders and links that stay inside; returns the bytes written and the skipped entries.
pub(super) fn unpack(reader: impl Read, to: &Destination) -> std::io::Result<(u64, Vec<String>)> {
    let mut archive = tar::Archive::new(reader);
    let (mut bytes, mut links, mut skipped) = (0, Vec::new(), Vec::new());
    for entry in archive.entries()? {
        let mut entry = entry?;
        let name = entry.path()?.into_owned();
        let shown = name.display().to_string();
        let Some(place) = to.entry_path(&name) else {
            skipped.push(shown);
            continue;
        };
        let kind = entry.header().entry_type();
        if kind.is_file()
            && let Some(path) = to.real_path(&place)?
        {
            let (size, mode) = (entry.size(), entry.header().mode().unwrap_or(0o644));
            partial_file::write(&mut entry, size, mode, &path)?;
            bytes += size;
        } else if kind.is_symlink()
            && let Some(target) = entry.link_name()?
        {
            links.push((shown, place, target.into_owned()));
        } else if !kind.is_dir() || to.create_folder(&place)?.is_none() {
            skipped.push(shown);
        }
    }
    // Links come last: no entry is unpacked through them, and the folders that they lead through exist.
    for (shown, place, target) in links {
        match to.real_path(&place)? {
            Some(path) if to.keeps_inside(&path, &target) && !is_real_folder(&path) => {
                let _ = std::fs::remove_file(&path);
                std::os::unix::fs::symlink(&target, &path)?;
            }
            _ => skipped.push(shown),
        }
    }
    Ok((bytes, skipped))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn folders_are_packed_and_unpacked() {
        let dir = tempfile::tempdir().unwrap();
        let from = dir.path().join("tree");
        std::fs::create_dir_all(from.join("deep")).unwrap();
        std::fs::write(from.join("deep/file"), "hello").unwrap();
        std::os::unix::fs::symlink("deep/file", from.join("link")).unwrap();
        std::os::unix::fs::symlink("../deep/../link", from.join("deep/back")).unwrap();
        let mut archive = Vec::new();
        assert_eq!(pack(&mut archive, &from, "tree", true).unwrap(), 5);
        let to = Destination::new(&dir.path().join("copy")).unwrap();
        let (bytes, skipped) = unpack(archive.as_slice(), &to).unwrap();
        assert_eq!((bytes, skipped.len()), (5, 0));
        assert_eq!(std::fs::read_to_string(dir.path().join("copy/deep/back")).unwrap(), "hello");
    }

    /// Name, kind and link target.
    type Entry<'a> = (&'a str, tar::EntryType, &'a str);

    /// An archive with names that the tar library refuses to write.
    fn malicious_archive(entries: &[Entry<'_>]) -> Vec<u8> {
        let mut builder = tar::Builder::new(Vec::new());
        for (name, kind, link) in entries {
            let content: &[u8] = if kind.is_file() { b"evil" } else { b"" };
            let mut header = tar::Header::new_gnu();
            header.set_entry_type(*kind);
            header.set_size(content.len() as u64);
            header.set_mode(0o4777);
            header.as_gnu_mut().unwrap().name[..name.len()].copy_from_slice(name.as_bytes());
            if !link.is_empty() {
                header.set_link_name(link).unwrap();
            }
            header.set_cksum();
            builder.append(&header, content).unwrap();
        }
        builder.into_inner().unwrap()
    }

    #[test]
    fn entries_stay_inside_the_folder() {
        let dir = tempfile::tempdir().unwrap();
        let inner = dir.path().join("inner");
        std::fs::create_dir(&inner).unwrap();
        let to = Destination::new(&inner).unwrap();
        let assert_skipped = |entry: Entry<'_>| {
            let (bytes, skipped) = unpack(malicious_archive(&[entry]).as_slice(), &to).unwrap();
            assert_eq!((bytes, skipped.len()), (0, 1), "{}", entry.0);
        };
        assert_skipped(("../evil", tar::EntryType::Regular, ""));
        assert_skipped(("/evil", tar::EntryType::Regular, ""));
        assert_skipped(("a/../../evil", tar::EntryType::Regular, ""));
        assert_skipped(("link", tar::EntryType::Symlink, "/etc/passwd"));
        assert_skipped(("link", tar::EntryType::Symlink, "../evil"));
        assert_skipped(("device", tar::EntryType::Char, ""));
        assert_skipped(("hard", tar::EntryType::Link, "../evil"));
        // The user's own links are not followed either.
        std::os::unix::fs::symlink(dir.path(), inner.join("out")).unwrap();
        assert_skipped(("out/evil", tar::EntryType::Regular, ""));
        assert_skipped(("out/new/evil", tar::EntryType::Regular, ""));
        assert_skipped(("link", tar::EntryType::Symlink, "out"));
        assert_eq!(std::fs::read_dir(dir.path()).unwrap().count(), 1);
    }

    /// Checks that no link below a path leads out of `top`.
    fn assert_links_stay_in(top: &Path, path: &Path) {
        if path.is_symlink() {
            let stays = path.canonicalize().map_or(true, |real| real.starts_with(top));
            assert!(stays, "{} leads outside", path.display());
        } else if path.is_dir() {
            for entry in std::fs::read_dir(path).unwrap() {
                assert_links_stay_in(top, &entry.unwrap().path());
            }
        }
    }

    #[test]
    fn links_cannot_combine_to_lead_outside() {
        let (file, link) = (tar::EntryType::Regular, tar::EntryType::Symlink);
        let attacks: [&[Entry<'_>]; 4] = [
            // The second link is not where its name says.
            &[("a/s", link, ".."), ("a/s/l", link, "../.."), ("a/s/l/new/evil", file, "")],
            // The first link leads elsewhere once there is the second.
            &[("a/l", link, "s/.."), ("a/s", link, "..")],
            &[("a/s", file, ""), ("a/l", link, "s/.."), ("a/s", link, "..")],
            // The destination itself becomes a link.
            &[("x", link, "."), ("x/evil", file, "")],
        ];
        for (attack, exists) in attacks.iter().flat_map(|attack| [(attack, true), (attack, false)]) {
            // In one archive, and in one copy after the other.
            for size in [attack.len(), 1] {
                let dir = tempfile::tempdir().unwrap();
                let near = dir.path().canonicalize().unwrap().join("far/near");
                let inner = near.join("inner");
                std::fs::create_dir_all(if exists { &inner } else { &near }).unwrap();
                for entries in attack.chunks(size) {
                    let to = Destination::new(&inner).unwrap();
                    unpack(malicious_archive(entries).as_slice(), &to).unwrap();
                }
                assert_links_stay_in(&inner, &inner);
                for outside in inner.ancestors().skip(1).take(3) {
                    let found = std::fs::read_dir(outside).unwrap().count();
                    assert_eq!(found, 1, "{attack:?} wrote to {}", outside.display());
                }
            }
        }
    }

    #[test]
    fn setuid_bits_are_removed() {
        use std::os::unix::fs::PermissionsExt;
        let dir = tempfile::tempdir().unwrap();
        let to = Destination::new(&dir.path().join("mine")).unwrap();
        unpack(malicious_archive(&[("theirs", tar::EntryType::Regular, "")]).as_slice(), &to).unwrap();
        let mode = std::fs::metadata(dir.path().join("mine")).unwrap().permissions().mode();
        assert_eq!(mode & 0o7777, 0o755);
    }
}
