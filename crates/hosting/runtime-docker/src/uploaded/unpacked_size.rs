//! Works out from a layer's headers how much disk space it takes when it is unpacked.
//!
//! The engine reads layers with Go's `archive/tar`. If Go could find other entries in an archive than this module does,
//! the size would be wrong, so such an archive is refused. The iterator of the crate `tar` would not do: it reads
//! extended headers of any size into memory.

use std::io::{self, ErrorKind, Read, Seek, SeekFrom};

use tar::{EntryType, Header};

const TAR_BLOCK_BYTES: u64 = 512;
const DISK_BLOCK_BYTES: u64 = 4_096;
/// The largest extended header or long name.
const MAX_EXTENSION_BYTES: u64 = 1 << 20;
/// Why a layer with a sparse file is refused. The engine fills the holes of such a file, so a few bytes of an archive
/// could fill a disk.
const SPARSE_FILE: &str = "it has a sparse file";

/// What earlier headers say about the next entry.
#[derive(Default)]
struct Extensions {
    size: Option<u64>,
    path: Option<Vec<u8>>,
}

/// The bytes that a layer takes on a disk. A layer that is refused gives [`ErrorKind::InvalidData`].
pub(crate) fn unpacked_bytes(mut layer: impl Read + Seek) -> io::Result<u64> {
    let archive_bytes = layer.seek(SeekFrom::End(0))?;
    let mut position = 0;
    let mut total_bytes = 0;
    let mut extensions = Extensions::default();
    let mut previous_path = Vec::new();
    while position + TAR_BLOCK_BYTES <= archive_bytes {
        layer.seek(SeekFrom::Start(position))?;
        let mut header = Header::new_old();
        layer.read_exact(header.as_mut_bytes())?;
        if header.as_bytes() == &[0; 512] {
            break;
        }
        position += TAR_BLOCK_BYTES;
        let kind = header.entry_type();
        let is_extension =
            matches!(kind, EntryType::XHeader | EntryType::GNULongName | EntryType::GNULongLink);
        let own_size = header.entry_size().map_err(|_| refused("it is not an uncompressed tar archive"))?;
        let size = if is_extension { own_size } else { extensions.size.unwrap_or(own_size) };
        if size > archive_bytes - position {
            return Err(refused("it is cut off"));
        }
        if is_extension {
            extensions.read(&mut layer, kind, size)?;
            total_bytes += size;
        } else {
            let path = extensions.path.unwrap_or_else(|| header.path_bytes().into_owned());
            check_entry(kind, &path, size, own_size)?;
            total_bytes += size.max(1).next_multiple_of(DISK_BLOCK_BYTES);
            total_bytes += new_folders(&previous_path, &path) * DISK_BLOCK_BYTES;
            previous_path = path;
            extensions = Extensions::default();
        }
        position += size.next_multiple_of(TAR_BLOCK_BYTES);
    }
    Ok(total_bytes.max(archive_bytes))
}

/// Refuses an entry after which the engine could look for the next header elsewhere than this module. `own_size` is the
/// size in the entry's own header, and `size` is the one that counts after an extended header has overridden it.
fn check_entry(kind: EntryType, path: &[u8], size: u64, own_size: u64) -> io::Result<()> {
    match kind {
        EntryType::GNUSparse => Err(refused(SPARSE_FILE)),
        EntryType::Regular if !path.ends_with(b"/") => Ok(()),
        EntryType::XGlobalHeader if size == own_size => Ok(()),
        _ if size == 0 && own_size == 0 => Ok(()),
        _ => Err(refused("an entry that is no file has content")),
    }
}

/// The number of folders that the engine may have to make for `path`. Those of the previous entry exist.
fn new_folders(previous_path: &[u8], path: &[u8]) -> u64 {
    fn parts(path: &[u8]) -> impl Iterator<Item = &[u8]> {
        path.split(|byte| *byte == b'/').filter(|part| !part.is_empty())
    }
    let common = parts(previous_path).zip(parts(path)).take_while(|(old, new)| old == new).count();
    parts(path).count().saturating_sub(common + 1) as u64
}

impl Extensions {
    fn read(&mut self, layer: impl Read, kind: EntryType, size: u64) -> io::Result<()> {
        if size > MAX_EXTENSION_BYTES {
            return Err(refused("it has a header of more than 1 MiB"));
        }
        if kind == EntryType::GNULongLink {
            return Ok(());
        }
        if self.size.is_some() || self.path.is_some() {
            return Err(refused("an entry has several extended headers"));
        }
        let mut content = Vec::new();
        layer.take(size).read_to_end(&mut content)?;
        if kind == EntryType::GNULongName {
            return self.set_path(content.split(|byte| *byte == 0).next().unwrap_or_default());
        }
        let mut rest = content.as_slice();
        while !rest.is_empty() {
            let record = take_record(&mut rest).ok_or_else(|| refused("an extended header is damaged"))?;
            if record.starts_with(b"GNU.sparse.") {
                return Err(refused(SPARSE_FILE));
            } else if let Some(digits) = record.strip_prefix(b"size=") {
                self.size = Some(number(digits).ok_or_else(|| refused("a size is no number"))?);
            } else if let Some(path) = record.strip_prefix(b"path=") {
                self.set_path(path)?;
            }
        }
        Ok(())
    }

    fn set_path(&mut self, path: &[u8]) -> io::Result<()> {
        if path.is_empty() {
            return Err(refused("an entry has an empty name"));
        }
        self.path = Some(path.to_vec());
        Ok(())
    }
}

/// Takes `LENGTH KEY=VALUE\n` from the front, and returns `KEY=VALUE`. A value may have any bytes.
fn take_record<'a>(rest: &mut &'a [u8]) -> Option<&'a [u8]> {
    let all = *rest;
    let space = all.iter().position(|byte| *byte == b' ')?;
    let length = usize::try_from(number(&all[..space])?).ok()?;
    *rest = all.get(length..)?;
    all.get(space + 1..length)?.strip_suffix(b"\n")
}

fn number(digits: &[u8]) -> Option<u64> {
    std::str::from_utf8(digits).ok()?.parse().ok()
}

fn refused(why: &str) -> io::Error {
    io::Error::new(ErrorKind::InvalidData, why)
}

#[cfg(test)]
mod tests;
