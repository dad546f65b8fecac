//! What files are filled with from version 2 on. A block of an extent depends on all of it, so making one anew takes many
//! times as long as the slowest disk needs to read it.

use argon2::{Algorithm, Argon2, Block, Params, Version};

use crate::hash::{Hash, hash};

/// Disk space is asked for in multiples of this.
pub const EXTENT_MIB: u32 = 32;
/// Times that Argon2d goes through an extent.
const PASSES: u32 = 16;
/// The number of blocks of 1 KiB in an extent.
const BLOCKS: u32 = EXTENT_MIB * 1_024;

/// Makes the extents of one seed.
pub(crate) struct ExtentMaker {
    seed: Hash,
    /// Empty until an extent is made.
    blocks: Vec<Block>,
}

impl ExtentMaker {
    pub(crate) fn new(seed: &Hash) -> Self {
        Self { seed: hash(&[b"extent", seed]), blocks: Vec::new() }
    }

    /// The words of the extent with this number.
    pub(crate) fn make(&mut self, number: u64) -> impl Iterator<Item = u64> {
        let params = Params::new(BLOCKS, PASSES, 1, None).expect("constants within Argon2's limits");
        self.blocks.resize(BLOCKS as usize, Block::new());
        Argon2::new(Algorithm::Argon2d, Version::V0x13, params)
            .fill_memory(&self.seed, &number.to_le_bytes(), &mut self.blocks)
            .expect("the blocks are as many as the parameters say");
        self.blocks.iter().flat_map(|block| block.as_ref().iter().copied())
    }
}
