//! What memory and files are filled with: chunks that take much longer to make than to read.

use argon2::{Algorithm, Argon2, Block, Params, Version};

use crate::hash::{Hash, hash};

/// The number of words in a chunk, which has 64 KiB.
pub(crate) const CHUNK_WORDS: usize = 8_192;
pub(crate) const CHUNKS_PER_MIB: u64 = 16;
/// Blocks of 1 KiB that Argon2d fills for a chunk.
const BLOCKS: usize = 128;

/// Makes the chunks of one seed.
pub(crate) struct ChunkMaker {
    seed: Hash,
    argon2: Argon2<'static>,
    blocks: Vec<Block>,
}

impl ChunkMaker {
    /// A maker of the chunks for one purpose and seed. Each purpose has chunks of its own.
    pub(crate) fn new(purpose: &str, seed: &Hash) -> Self {
        Self::with_passes(purpose, seed, 1)
    }

    /// A maker whose chunks take `passes` times as long to make.
    pub(crate) fn with_passes(purpose: &str, seed: &Hash, passes: u32) -> Self {
        let params = Params::new(BLOCKS as u32, passes, 1, None).expect("constants within Argon2's limits");
        let argon2 = Argon2::new(Algorithm::Argon2d, Version::V0x13, params);
        Self { seed: hash(&[purpose.as_bytes(), seed]), argon2, blocks: vec![Block::new(); BLOCKS] }
    }

    /// Writes the chunk with this number to `chunk`.
    pub(crate) fn make(&mut self, number: u64, chunk: &mut [u64]) {
        self.argon2
            .fill_memory(&self.seed, &number.to_le_bytes(), &mut self.blocks)
            .expect("the blocks are as many as the parameters say");
        // The chunk is the XOR of the two halves of Argon2d's blocks. So a missing block of the chunk cannot be
        // computed from those beside it, only from the seed.
        let (first, second) = self.blocks.split_at(BLOCKS / 2);
        let pairs = first.iter().zip(second).flat_map(|(one, other)| one.as_ref().iter().zip(other.as_ref()));
        chunk.iter_mut().zip(pairs).for_each(|(word, (one, other))| *word = one ^ other);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::hash::mix;

    #[test]
    fn chunks_are_the_same_on_every_machine() {
        let mut chunk = vec![0; CHUNK_WORDS];
        let mut sum = |purpose, number| {
            ChunkMaker::new(purpose, &[7; 32]).make(number, &mut chunk);
            mix(chunk.iter().copied())
        };
        let sums = [sum("memory", 0), sum("memory", 1), sum("disk", 0)];
        assert_eq!(sums, [9_843_308_983_611_840_774, 15_823_243_002_915_371_435, 10_668_556_809_601_927_713]);
    }
}
