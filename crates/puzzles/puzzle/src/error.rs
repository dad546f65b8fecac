//! Why a puzzle cannot be solved or an answer not be judged.

use std::io;

use crate::{EXTENT_MIB, ROUNDS_VERSION};

/// Why a puzzle cannot be solved or an answer not be judged.
#[derive(Debug, thiserror::Error)]
pub enum PuzzleError {
    /// The puzzle is from another version of this software.
    #[error(
        "the puzzle has version {0}, but this software knows those up to {ROUNDS_VERSION}: update the older one"
    )]
    Version(u16),
    /// The puzzle asks for a part of an extent.
    #[error("the puzzle asks for {0} MiB of disk, which is no multiple of {EXTENT_MIB}")]
    Extents(u32),
    /// The puzzle asks for graphics processors.
    #[error("the puzzle asks for {0} GPUs, which have puzzles of their own")]
    Gpus(u8),
    /// The system does not give so much memory.
    #[error("the system does not give {0} MiB of memory: free some, or register less")]
    Memory(u32),
    /// The disk cannot be written to.
    #[error("cannot use the disk: {0}; free some space, or register less")]
    Disk(#[from] io::Error),
    /// The time is over.
    #[error("the time was over before the puzzle was solved: the machine is too slow for what it registered")]
    Late,
    /// The answer is not for the verifier's nonce.
    #[error("the answer does not belong to this nonce")]
    Nonce,
}
