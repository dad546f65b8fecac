//! A file for each piece, `pieces/VAULT/AB/ROOT`: its bytes, the inner hashes of its tree, and a version byte.
//! All calls block.

use std::collections::HashSet;
use std::fs::{self, File};
use std::io::{self, Read, Write as _};
use std::ops::Range;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use alloy::primitives::B256;
use iono_vault::Piece;
use nix::errno::Errno;
use parking_lot::Mutex;
use tempfile::NamedTempFile;

const VERSION: u8 = 1;

#[derive(Clone)]
pub(crate) struct PieceFiles {
    pieces: PathBuf,
    incoming: PathBuf,
    /// Folders whose names are known to be on the disk, by vault and first byte.
    synced: Arc<Mutex<HashSet<(B256, u8)>>>,
}

/// Writes to a file what is read.
struct Tee<'a, R>(R, &'a File);

impl<R: Read> Read for Tee<'_, R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.0.read(buffer)?;
        self.1.write_all(&buffer[..count])?;
        Ok(count)
    }
}

impl PieceFiles {
    pub(crate) fn open(data_dir: &Path) -> io::Result<Self> {
        let files = Self {
            pieces: data_dir.join("pieces"),
            incoming: data_dir.join("incoming"),
            synced: Arc::default(),
        };
        fs::create_dir_all(&files.pieces)?;
        fs::create_dir_all(&files.incoming)?;
        File::open(data_dir)?.sync_all()?;
        Ok(files)
    }

    pub(crate) fn available(&self) -> io::Result<u64> {
        fs4::available_space(&self.pieces)
    }

    /// Stores a piece durably; `None` if the bytes are those of another. Keep the returned name in `incoming` until the
    /// database has the piece: after a crash it shows which file may have no row.
    pub(crate) fn store(
        &self,
        vault: B256,
        piece: Piece,
        data: impl Read,
    ) -> io::Result<Option<NamedTempFile>> {
        let mut file = tempfile::Builder::new()
            .prefix(&format!("{vault:x}-{:x}-", piece.root))
            .tempfile_in(&self.incoming)?;
        let reader =
            io::BufReader::with_capacity(256 << 10, Tee(data.take(piece.size.into()), file.as_file()));
        let Some(mut hashes) = piece.outboard(reader)? else { return Ok(None) };
        hashes.push(VERSION);
        file.write_all(&hashes)?;
        file.as_file().sync_all()?;

        let path = self.path(vault, piece.root);
        let folder = path.parent().expect("it is in a folder");
        fs::create_dir_all(folder)?;
        // It replaces a file that is there, which may be damaged.
        let link = file.path().with_extension("link");
        fs::hard_link(file.path(), &link)?;
        fs::rename(&link, &path)?;
        // Another upload may have created a folder, and not synced its name yet.
        let levels = if self.synced.lock().contains(&(vault, piece.root[0])) { 1 } else { 3 };
        folder.ancestors().take(levels).try_for_each(|folder| File::open(folder)?.sync_all())?;
        self.synced.lock().insert((vault, piece.root[0]));
        Ok(Some(file))
    }

    /// A range with its proof; `None` if the file is missing or damaged.
    pub(crate) fn prove(&self, vault: B256, piece: Piece, range: &Range<u32>) -> io::Result<Option<Vec<u8>>> {
        let read = || {
            let (file, mut hashes) =
                (File::open(self.path(vault, piece.root))?, vec![0; piece.outboard_bytes()]);
            file.read_exact_at(&mut hashes, piece.size.into())?;
            piece.prove(&file, hashes, range)
        };
        // A disk may fail once and then read the sector.
        match read().or_else(|_| read()) {
            Err(error) if is_loss(&error) => Ok(None),
            other => other,
        }
    }

    pub(crate) fn has(&self, vault: B256, root: B256) -> bool {
        self.path(vault, root).is_file()
    }

    pub(crate) fn remove(&self, vault: B256, root: B256) -> io::Result<()> {
        unless_missing(fs::remove_file(self.path(vault, root)))
    }

    pub(crate) fn remove_vault(&self, vault: B256) -> io::Result<()> {
        self.synced.lock().retain(|(other, _)| *other != vault);
        unless_missing(fs::remove_dir_all(self.pieces.join(format!("{vault:x}"))))
    }

    /// What interrupted uploads have left, with the vault and root of each.
    pub(crate) fn interrupted(&self) -> io::Result<Vec<(PathBuf, B256, B256)>> {
        let entries = fs::read_dir(&self.incoming)?.collect::<io::Result<Vec<_>>>()?;
        let read = |entry: &fs::DirEntry| {
            let name = entry.file_name().into_string().ok()?;
            let mut parts = name.split('-').map(str::parse);
            Some((entry.path(), parts.next()?.ok()?, parts.next()?.ok()?))
        };
        Ok(entries.iter().filter_map(read).collect())
    }

    fn path(&self, vault: B256, root: B256) -> PathBuf {
        self.pieces.join(format!("{vault:x}/{:02x}/{root:x}", root[0]))
    }
}

fn unless_missing(result: io::Result<()>) -> io::Result<()> {
    result.or_else(|error| if error.kind() == io::ErrorKind::NotFound { Ok(()) } else { Err(error) })
}

/// Whether an error of reading means that the piece is lost. Such a piece leaves the holder's list and is repaired. If the
/// holder said "try later" for it, the indexer would ask for it until it gave up the whole holder.
fn is_loss(error: &io::Error) -> bool {
    let is_missing = matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::UnexpectedEof);
    // A bad sector, and what file systems report for damaged structures and wrong checksums.
    let damages = [Errno::EIO, Errno::EUCLEAN, Errno::EBADMSG];
    is_missing || error.raw_os_error().is_some_and(|code| damages.contains(&Errno::from_raw(code)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_damaged_disk_loses_a_piece_and_a_busy_machine_does_not() {
        for errno in [Errno::ENOENT, Errno::EIO, Errno::EUCLEAN] {
            assert!(is_loss(&errno.into()), "{errno}");
        }
        for errno in [Errno::EMFILE, Errno::ENOMEM, Errno::EACCES] {
            assert!(!is_loss(&errno.into()), "{errno}");
        }
    }
}
