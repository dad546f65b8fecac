//! A file full of chunks or extents, and reads of blocks that follow from what was read before.

use std::fs::File;
use std::io::{self, Write};
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::time::{Duration, Instant};

use nix::fcntl::{PosixFadviseAdvice, posix_fadvise};

use crate::chain::Work;
use crate::chunk::{CHUNK_WORDS, ChunkMaker};
use crate::extent::{EXTENT_MIB, ExtentMaker};
use crate::hash::{below, mix};
use crate::{Puzzle, PuzzleError};

/// Bytes that are read at once.
const BLOCK: usize = 4_096;
const BLOCK_WORDS: usize = BLOCK / 8;
const BLOCKS_PER_MIB: u64 = (1 << 20) / BLOCK as u64;
/// The disk has to keep up: otherwise the page cache hides how slow it is, and needs memory.
const SYNC_EVERY_BLOCKS: u64 = 32 * BLOCKS_PER_MIB;

/// The disk space that a puzzle asks for. Without a file, each block is made anew when it is read.
#[derive(Debug)]
pub(crate) struct Disk {
    puzzle: Puzzle,
    file: Option<File>,
}

/// Makes the pieces of a file.
enum Content {
    Chunks(ChunkMaker, Vec<u64>),
    Extents(ExtentMaker),
}

impl Content {
    fn of(puzzle: &Puzzle) -> Self {
        if puzzle.is_in_rounds() {
            return Self::Extents(ExtentMaker::new(&puzzle.seed));
        }
        Self::Chunks(ChunkMaker::new("disk", &puzzle.seed), vec![0; CHUNK_WORDS])
    }

    fn blocks_per_piece(&self) -> u64 {
        match self {
            Self::Chunks(..) => (CHUNK_WORDS / BLOCK_WORDS) as u64,
            Self::Extents(_) => u64::from(EXTENT_MIB) * BLOCKS_PER_MIB,
        }
    }

    fn make(&mut self, piece: u64) -> Box<dyn Iterator<Item = u64> + '_> {
        match self {
            Self::Chunks(maker, chunk) => {
                maker.make(piece, chunk);
                Box::new(chunk.iter().copied())
            }
            Self::Extents(maker) => Box::new(maker.make(piece)),
        }
    }
}

impl Disk {
    /// Has no file.
    pub(crate) fn empty(puzzle: &Puzzle) -> Self {
        Self { puzzle: *puzzle, file: None }
    }

    /// Writes a file without a name, so that nothing of it can remain. Returns the speed in MiB/s as well.
    pub(crate) fn write(puzzle: &Puzzle, folder: &Path, end: Instant) -> Result<(Self, u32), PuzzleError> {
        let mut disk = Self::empty(puzzle);
        if disk.blocks() == 0 {
            return Ok((disk, 0));
        }
        let mut file = tempfile::tempfile_in(folder)?;
        let (mut content, mut bytes) = (Content::of(puzzle), Vec::with_capacity(CHUNK_WORDS * 8));
        let (per_piece, mut time) = (content.blocks_per_piece(), Duration::ZERO);
        for piece in 0..disk.blocks() / per_piece {
            let mut words = content.make(piece).peekable();
            while words.peek().is_some() {
                bytes.clear();
                bytes.extend(words.by_ref().take(CHUNK_WORDS).flat_map(u64::to_le_bytes));
                let start = Instant::now();
                file.write_all(&bytes)?;
                time += start.elapsed();
            }
            let written = (piece + 1) * per_piece;
            if written.is_multiple_of(SYNC_EVERY_BLOCKS) || written == disk.blocks() {
                let start = Instant::now();
                file.sync_data()?;
                time += start.elapsed();
                // What is read later has to come from the disk.
                posix_fadvise(&file, 0, 0, PosixFadviseAdvice::POSIX_FADV_DONTNEED)
                    .map_err(io::Error::from)?;
            }
            if Instant::now() > end {
                return Err(PuzzleError::Late);
            }
        }
        posix_fadvise(&file, 0, 0, PosixFadviseAdvice::POSIX_FADV_RANDOM).map_err(io::Error::from)?;
        disk.file = Some(file);
        Ok((disk, (f64::from(puzzle.size.disk_mib) / time.as_secs_f64()) as u32))
    }

    fn blocks(&self) -> u64 {
        u64::from(self.puzzle.size.disk_mib) * BLOCKS_PER_MIB
    }
}

/// Reads blocks.
pub(crate) struct Reads<'a> {
    disk: &'a Disk,
    content: Content,
}

impl<'a> Reads<'a> {
    pub(crate) fn new(disk: &'a Disk) -> Self {
        Self { disk, content: Content::of(&disk.puzzle) }
    }
}

impl Work for Reads<'_> {
    const STEPS: usize = 4;
    const SAMPLES: usize = 24;

    fn verified(&self) -> usize {
        match self.content {
            Content::Chunks(..) => Self::SAMPLES,
            // Each takes an extent. A machine without the file has to make up most of its steps.
            Content::Extents(_) => 3,
        }
    }

    fn step(&mut self, input: u64) -> Option<u64> {
        let place = below(input, self.disk.blocks());
        let Some(file) = &self.disk.file else {
            let per_piece = self.content.blocks_per_piece();
            let first = (place % per_piece) as usize * BLOCK_WORDS;
            return Some(mix(self.content.make(place / per_piece).skip(first).take(BLOCK_WORDS)));
        };
        let mut block = [0; BLOCK];
        file.read_exact_at(&mut block, place * BLOCK as u64).ok()?;
        Some(mix(block.as_chunks().0.iter().map(|word| u64::from_le_bytes(*word))))
    }
}
