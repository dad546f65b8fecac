//! The tar archive in which a link carries a folder.
//!
//! It has only folders and regular files. The first entry is the shared folder, and each folder comes before its content.

use std::ffi::OsStr;
use std::fs::{DirBuilder, OpenOptions};
use std::io::{self, Read};
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::{DirBuilderExt as _, OpenOptionsExt as _};
use std::path::{Component, Path, PathBuf};
use std::time::{Duration, UNIX_EPOCH};

use tar::EntryType;

/// Largest number of files and folders below a shared folder.
pub const MAX_ENTRIES: usize = 100_000;
/// What follows the last entry.
pub const END: &[u8] = &[0; 2 * BLOCK_BYTES as usize];

const BLOCK_BYTES: u64 = 512;
/// Largest length of a path below the shared folder.
const MAX_PATH_BYTES: usize = 1_024;
/// Largest length of one name in the usual file systems.
const MAX_NAME_BYTES: usize = 255;
/// A path in the archive also has the shared folder's name, a slash and a final zero.
const MAX_LONG_NAME_BYTES: usize = MAX_PATH_BYTES + MAX_NAME_BYTES + 2;
const FILE_MODE: u32 = 0o644;
const PROGRAM_OR_FOLDER_MODE: u32 = 0o755;
const OWNER_EXECUTES: u32 = 0o100;
const PRIVATE_FOLDER_MODE: u32 = 0o700;

/// What an archive keeps of a file or a folder, beside its path and its content.
#[derive(Debug, Clone, Copy)]
pub struct Entry {
    kind: EntryType,
    mode: u32,
    size: u64,
    modified: u64,
}

impl Entry {
    /// A folder that was modified at this Unix time.
    #[must_use]
    pub fn folder(modified: u64) -> Self {
        Self { kind: EntryType::Directory, mode: PROGRAM_OR_FOLDER_MODE, size: 0, modified }
    }

    /// A file that was modified at this Unix time. Its mode only decides whether it is a program.
    #[must_use]
    pub fn file(size: u64, mode: u32, modified: u64) -> Self {
        Self { kind: EntryType::Regular, mode: plain_mode(mode), size, modified }
    }

    /// The size of the entry's content, in bytes.
    #[must_use]
    pub fn size(self) -> u64 {
        self.size
    }

    /// The bytes before the entry's content. The path begins with the name of the shared folder.
    pub fn head(self, path: &Path) -> io::Result<Vec<u8>> {
        let mut header = tar::Header::new_gnu();
        header.set_entry_type(self.kind);
        header.set_mode(self.mode);
        header.set_uid(0);
        header.set_gid(0);
        header.set_size(self.size);
        header.set_mtime(self.modified);
        let mut builder = tar::Builder::new(Vec::new());
        builder.append_data(&mut header, path, io::empty())?;
        Ok(std::mem::take(builder.get_mut()))
    }

    /// The zeros after the entry's content.
    #[must_use]
    pub fn padding(self) -> &'static [u8] {
        let length = self.size.next_multiple_of(BLOCK_BYTES) - self.size;
        &END[..length as usize]
    }
}

/// Whether a recipient can create this path below its folder.
#[must_use]
pub fn is_path(path: &Path) -> bool {
    let is_name = |part| matches!(part, Component::Normal(name) if name.len() <= MAX_NAME_BYTES);
    path.as_os_str().len() <= MAX_PATH_BYTES && path.components().all(is_name)
}

/// Unpacks a stranger's archive as the new folder `to`, and syncs it. Returns the size of all its files.
///
/// No other user can enter that folder, and it gets no links. So a path without `..` cannot lead out of it.
pub fn unpack(archive: impl Read, to: &Path) -> io::Result<u64> {
    DirBuilder::new().mode(PRIVATE_FOLDER_MODE).create(to)?;
    let mut folders = vec![to.to_owned()];
    let mut entries = 0;
    let mut bytes = 0;
    let mut long_name = None;
    // Without `raw`, the library would read a name of any length into memory.
    for entry in tar::Archive::new(archive).entries()?.raw(true) {
        let mut entry = entry?;
        let kind = entry.header().entry_type();
        if kind == EntryType::GNULongName {
            long_name = Some(read_long_name(&mut entry)?);
            continue;
        }
        if entries > MAX_ENTRIES {
            return Err(refusal("more than 100,000 files and folders"));
        }
        entries += 1;
        let name = long_name.take().unwrap_or_else(|| entry.path_bytes().into_owned());
        let path = to.join(below_shared_folder(&name).ok_or_else(|| refusal("a path that is not allowed"))?);
        match kind {
            EntryType::Regular => bytes += write_file(&mut entry, &path)?,
            EntryType::Directory if path == to => {}
            EntryType::Directory => {
                std::fs::create_dir(&path)?;
                folders.push(path);
            }
            _ => return Err(refusal("a link or a special file")),
        }
    }
    folders.iter().try_for_each(|folder| iono_files::sync_folder(folder))?;
    Ok(bytes)
}

fn read_long_name(entry: &mut tar::Entry<'_, impl Read>) -> io::Result<Vec<u8>> {
    if entry.size() > MAX_LONG_NAME_BYTES as u64 {
        return Err(refusal("a path that is too long"));
    }
    let mut name = Vec::new();
    entry.read_to_end(&mut name)?;
    name.pop_if(|last| *last == 0);
    Ok(name)
}

fn below_shared_folder(name: &[u8]) -> Option<PathBuf> {
    let mut parts = Path::new(OsStr::from_bytes(name)).components();
    let has_folder = matches!(parts.next(), Some(Component::Normal(_)));
    let below: PathBuf = parts.collect();
    (has_folder && is_path(&below)).then_some(below)
}

fn write_file(entry: &mut tar::Entry<'_, impl Read>, path: &Path) -> io::Result<u64> {
    let mode = plain_mode(entry.header().mode()?);
    let mut file = OpenOptions::new().write(true).create_new(true).mode(mode).open(path)?;
    if io::copy(entry, &mut file)? != entry.size() {
        return Err(refusal("a file that is cut short"));
    }
    if let Some(modified) = UNIX_EPOCH.checked_add(Duration::from_secs(entry.header().mtime()?)) {
        file.set_modified(modified)?;
    }
    file.sync_data()?;
    Ok(entry.size())
}

/// Reduces a file's mode to that of a plain file or of a program. A sender must not make a program that runs with its
/// recipient's rights, or that others can change.
fn plain_mode(mode: u32) -> u32 {
    if mode & OWNER_EXECUTES == 0 { FILE_MODE } else { PROGRAM_OR_FOLDER_MODE }
}

fn refusal(what: &str) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, format!("the sender's archive has {what}"))
}
