//! Memory full of chunks, and long walks through it: each step reads at places that follow from what the last one read.

use std::fs::File;
use std::io::{self, Write as _};
use std::os::unix::fs::FileExt as _;
use std::path::Path;
use std::thread;
use std::time::Instant;

use nix::fcntl::{FcntlArg, OFlag, fcntl};

use crate::chain::Work;
use crate::chunk::{CHUNK_WORDS, CHUNKS_PER_MIB, ChunkMaker};
use crate::hash::{below, mix, pseudo_random};
use crate::{Puzzle, PuzzleError};

/// A step reads so often, each time at places that follow from what it has read before.
const READS: usize = 4;
/// Words of a read. The machine fetches them at once, so that they take hardly longer than one; but the step has to wait
/// if only one of them is missing.
const WORDS: usize = 4;
/// From version 2 on chunks take so many times as long, so that little memory can be filled during a round.
pub(crate) const PASSES: u32 = 4;

/// Bytes that are read from a disk at once.
const PAGE: usize = 4_096;

/// What a machine does that lacks a part of the asked memory, to measure how well that is found.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MissingPart {
    /// It makes the missing part anew whenever it is read.
    MadeAnew,
    /// It keeps the missing part on its disk.
    OnDisk,
    /// It has no disk either, and makes its blocks anew as well.
    NoDisk,
}

/// The memory that a puzzle asks for. A chunk that is not held is made anew for each read, unless it is on the disk.
#[derive(Debug)]
pub(crate) struct Memory {
    puzzle: Puzzle,
    words: Vec<u64>,
    /// What follows after the words.
    rest: Option<File>,
    /// Number of words that the puzzle asks for.
    asked: u64,
}

impl Memory {
    /// Holds nothing.
    pub(crate) fn empty(puzzle: &Puzzle) -> Self {
        let asked = u64::from(puzzle.size.memory_mib) * CHUNKS_PER_MIB * CHUNK_WORDS as u64;
        Self { puzzle: *puzzle, words: Vec::new(), rest: None, asked }
    }

    /// Fills the first `held_mib` of the memory.
    pub(crate) fn fill(puzzle: &Puzzle, held_mib: u32, end: Instant) -> Result<Self, PuzzleError> {
        let mut memory = Self::empty(puzzle);
        let chunks = held_mib as usize * CHUNKS_PER_MIB as usize;
        let length = chunks * CHUNK_WORDS;
        // The second allocation would end the process if it failed.
        Vec::<u64>::new().try_reserve_exact(length).map_err(|_| PuzzleError::Memory(held_mib))?;
        memory.words = vec![0; length];
        let part = chunks.div_ceil(puzzle.chains().max(1)).max(1);
        let in_time = thread::scope(|scope| {
            let parts = memory.words.chunks_mut(part * CHUNK_WORDS).enumerate();
            let fill = |(number, words): (usize, &mut [u64])| {
                let mut maker = maker(puzzle);
                words.chunks_mut(CHUNK_WORDS).zip((number * part) as u64..).all(|(chunk, number)| {
                    maker.make(number, chunk);
                    Instant::now() < end
                })
            };
            let threads: Vec<_> = parts.map(|part| scope.spawn(move || fill(part))).collect();
            threads.into_iter().all(|thread| thread.join().unwrap_or(false))
        });
        if in_time { Ok(memory) } else { Err(PuzzleError::Late) }
    }

    /// Writes what is not held to a file.
    pub(crate) fn keep_rest_on_disk(&mut self, folder: &Path) -> Result<(), PuzzleError> {
        let (mut maker, mut chunk) = (maker(&self.puzzle), vec![0; CHUNK_WORDS]);
        let mut file = tempfile::tempfile_in(folder)?;
        for number in (self.words.len() / CHUNK_WORDS) as u64..self.asked / CHUNK_WORDS as u64 {
            maker.make(number, &mut chunk);
            file.write_all(chunk.iter().flat_map(|word| word.to_le_bytes()).collect::<Vec<_>>().as_slice())?;
        }
        file.sync_data()?;
        // Reads have to come from the disk: the page cache is memory as well.
        fcntl(&file, FcntlArg::F_SETFL(OFlag::O_DIRECT)).map_err(io::Error::from)?;
        self.rest = Some(file);
        Ok(())
    }
}

fn maker(puzzle: &Puzzle) -> ChunkMaker {
    ChunkMaker::with_passes("memory", &puzzle.seed, if puzzle.is_in_rounds() { PASSES } else { 1 })
}

/// Memory into which a disk can write directly.
#[repr(align(4096))]
struct Page([u8; PAGE]);

/// Walks through memory.
pub(crate) struct Walk<'a> {
    memory: &'a Memory,
    maker: ChunkMaker,
    chunk: Vec<u64>,
    page: Box<Page>,
}

impl<'a> Walk<'a> {
    pub(crate) fn new(memory: &'a Memory) -> Self {
        let (maker, chunk) = (maker(&memory.puzzle), vec![0; CHUNK_WORDS]);
        Self { memory, maker, chunk, page: Box::new(Page([0; PAGE])) }
    }

    /// A word that is not held; `None` if the disk fails.
    #[cold]
    fn missing(&mut self, place: u64) -> Option<u64> {
        if let Some(file) = &self.memory.rest {
            let byte = (place as usize - self.memory.words.len()) * 8;
            file.read_exact_at(&mut self.page.0, (byte / PAGE * PAGE) as u64).ok()?;
            return self.page.0.as_chunks().0.get(byte % PAGE / 8).map(|word| u64::from_le_bytes(*word));
        }
        let length = CHUNK_WORDS as u64;
        self.maker.make(place / length, &mut self.chunk);
        Some(self.chunk[(place % length) as usize])
    }
}

impl Work for Walk<'_> {
    const STEPS: usize = 64;
    const SAMPLES: usize = 24;

    fn verified(&self) -> usize {
        // Each takes 16 chunks. A machine without a tenth of the memory has to make up most of its steps.
        16
    }

    fn step(&mut self, input: u64) -> Option<u64> {
        (0..READS).try_fold(input, |last, _| {
            let mut random = pseudo_random(last);
            let places: [u64; WORDS] = std::array::from_fn(|_| below(random(), self.memory.asked));
            let mut words = [0; WORDS];
            for (word, place) in words.iter_mut().zip(places) {
                *word = match self.memory.words.get(place as usize) {
                    Some(held) => *held,
                    None => self.missing(place)?,
                };
            }
            Some(mix(words))
        })
    }
}
