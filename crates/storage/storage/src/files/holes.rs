//! Sparse files, whose holes read as zeros and take no room on the disk.
//!
//! The object of such a file has the zeros, so that every client reads the right content. A header marks it, and a
//! download then makes a hole of each block of zeros. Other files get none, since a swap file, for one, must have none.

use std::fs::{File, Metadata};
use std::io::{self, Seek as _};
use std::ops::Range;
use std::os::unix::fs::{FileExt as _, MetadataExt as _};
use std::sync::Arc;

use bytes::Bytes;
use nix::unistd::{Whence, lseek};

use super::losses::Loss;

/// The header that marks the object of a file with holes.
pub(super) const HEADER: &str = "x-amz-meta-iono-sparse";

/// The usual file systems have holes in steps of this size.
const BLOCK_BYTES: usize = 4 << 10;
/// The unit in which stat(2) counts what a file takes.
const SECTOR_BYTES: u64 = 512;
/// A file system with large blocks fills smaller holes, which is not worth a warning.
const MIN_MISSED_BYTES: u64 = 1 << 20;

/// Whether a file has holes. Afterwards it is at its start.
pub(super) fn has_holes(mut file: &File, metadata: &Metadata) -> io::Result<bool> {
    if !takes_less_than_its_size(metadata) {
        return Ok(false);
    }
    // A compressed file takes less too. The end of a file counts as a hole.
    let Ok(first_hole) = lseek(file, 0, Whence::SeekHole) else { return Ok(true) };
    file.rewind()?;
    Ok(first_hole.cast_unsigned() < metadata.len())
}

fn takes_less_than_its_size(metadata: &Metadata) -> bool {
    metadata.blocks().saturating_mul(SECTOR_BYTES) < metadata.len()
}

/// Fills an empty file from its start, and leaves out the blocks of zeros.
pub(super) struct SparseWriter {
    file: Arc<File>,
    offset: u64,
    written_bytes: u64,
}

impl SparseWriter {
    pub(super) fn new(file: &File, size: u64) -> io::Result<Self> {
        // No write would make a hole at the end.
        file.set_len(size)?;
        Ok(Self { file: Arc::new(file.try_clone()?), offset: 0, written_bytes: 0 })
    }

    pub(super) async fn write(&mut self, chunk: Bytes) -> io::Result<()> {
        let offset = self.offset;
        self.offset += chunk.len() as u64;
        let file = Arc::clone(&self.file);
        let writing = tokio::task::spawn_blocking(move || write_data(&file, offset, &chunk));
        self.written_bytes += writing.await??;
        Ok(())
    }

    /// Returns a loss if the file system has filled the holes.
    pub(super) fn finish(self) -> io::Result<Option<Loss>> {
        let hole_bytes = self.offset - self.written_bytes;
        let is_filled = hole_bytes >= MIN_MISSED_BYTES && !takes_less_than_its_size(&self.file.metadata()?);
        Ok(is_filled.then(|| Loss::new("the holes", "the file system has filled them with zeros")))
    }
}

/// Returns how many of the bytes it has written.
fn write_data(file: &File, offset: u64, chunk: &[u8]) -> io::Result<u64> {
    let mut written_bytes = 0;
    for range in data_ranges(offset, chunk) {
        written_bytes += range.len() as u64;
        file.write_all_at(&chunk[range.clone()], offset + range.start as u64)?;
    }
    Ok(written_bytes)
}

/// The parts of a chunk that lie in blocks with more than zeros. The chunk begins at `offset` in its file.
fn data_ranges(offset: u64, chunk: &[u8]) -> Vec<Range<usize>> {
    let mut ranges: Vec<Range<usize>> = Vec::new();
    let mut start = 0;
    while start < chunk.len() {
        let place_in_block = ((offset + start as u64) % BLOCK_BYTES as u64) as usize;
        let end = chunk.len().min(start + BLOCK_BYTES - place_in_block);
        if !is_zeros(&chunk[start..end]) {
            match ranges.last_mut() {
                Some(last) if last.end == start => last.end = end,
                _ => ranges.push(start..end),
            }
        }
        start = end;
    }
    ranges
}

/// Whether all bytes are zero. Comparing slices is many times faster than looking at each byte.
fn is_zeros(block: &[u8]) -> bool {
    static ZEROS: [u8; BLOCK_BYTES] = [0; BLOCK_BYTES];
    block == &ZEROS[..block.len()]
}

#[cfg(test)]
mod tests {
    use rand::rngs::StdRng;
    use rand::{RngExt as _, SeedableRng as _};

    use super::*;

    #[test]
    fn exactly_the_blocks_with_data_are_written_wherever_a_chunk_begins() {
        let mut random = StdRng::seed_from_u64(1);
        for _ in 0..200 {
            let offset = random.random_range(0..3 * BLOCK_BYTES);
            let mut chunk = vec![0; random.random_range(1..6 * BLOCK_BYTES)];
            let places = [0; 3].map(|_| random.random_range(0..chunk.len()));
            for place in places {
                chunk[place] = 1;
            }
            let block_of = |place: usize| (offset + place) / BLOCK_BYTES;
            let blocks_with_data = places.map(block_of);

            let written = data_ranges(offset as u64, &chunk).into_iter().flatten();
            let expected = (0..chunk.len()).filter(|place| blocks_with_data.contains(&block_of(*place)));
            assert!(written.eq(expected), "{places:?} at {offset}");
        }
    }
}
