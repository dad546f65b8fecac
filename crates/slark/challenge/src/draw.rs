//! Random numbers that everybody derives from a seed.

use alloy_primitives::{B256, keccak256};

/// Numbers from each hash: enough for a provider that is not challenged.
const NUMBERS: usize = 6;
/// Bits of a number.
const BITS: u32 = 40;

/// An endless sequence of random numbers for one id.
pub(crate) struct Draw {
    /// Seed 32 | id 4 | number of the hash 4.
    input: [u8; 40],
    hashes: u32,
    numbers: [u64; NUMBERS],
    left: usize,
}

impl Draw {
    pub(crate) fn new(seed: B256, id: u32) -> Self {
        let mut input = [0; 40];
        input[..32].copy_from_slice(seed.as_slice());
        input[32..36].copy_from_slice(&id.to_be_bytes());
        Self { input, hashes: 0, numbers: [0; NUMBERS], left: 0 }
    }

    /// The next number from 0 to `limit` − 1; 0 when the limit is 0. Limits are far below 2^40, so all numbers are
    /// as good as equally likely.
    pub(crate) fn below(&mut self, limit: u64) -> u64 {
        if self.left == 0 {
            self.input[36..].copy_from_slice(&self.hashes.to_be_bytes());
            self.hashes += 1;
            let hash = keccak256(self.input);
            for (number, bytes) in self.numbers.iter_mut().zip(hash.as_chunks().0) {
                let [a, b, c, d, e] = *bytes;
                *number = u64::from_be_bytes([0, 0, 0, a, b, c, d, e]);
            }
            self.left = self.numbers.len();
        }
        self.left -= 1;
        ((u128::from(self.numbers[self.left]) * u128::from(limit)) >> BITS) as u64
    }
}
