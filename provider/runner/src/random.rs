//! Randomness that is the same on all nodes.

use chacha20::ChaCha20;
use chacha20::cipher::{KeyIvInit, StreamCipher};

/// The ChaCha20 stream of a seed.
pub(crate) struct Random(ChaCha20);

impl Random {
    pub(crate) fn new(seed: &[u8; 32]) -> Self {
        Self(ChaCha20::new(seed.into(), &[0; 12].into()))
    }

    /// Fills a buffer with the next bytes. After its 256 GiB, the stream has only zeros.
    pub(crate) fn fill(&mut self, bytes: &mut [u8]) {
        bytes.fill(0);
        let _ = self.0.try_apply_keystream(bytes);
    }

    pub(crate) fn bytes(&mut self, length: usize) -> Vec<u8> {
        let mut bytes = vec![0; length];
        self.fill(&mut bytes);
        bytes
    }

    pub(crate) fn number(&mut self) -> u64 {
        let mut bytes = [0; 8];
        self.fill(&mut bytes);
        u64::from_le_bytes(bytes)
    }

    /// Up to `count` different numbers below `end`, ascending. If there are no more than that, all of them.
    pub(crate) fn sample(&mut self, count: usize, end: u64) -> Vec<u64> {
        let mut chosen = std::collections::BTreeSet::new();
        // Floyd's algorithm.
        for last in end.saturating_sub(count as u64)..end {
            if !chosen.insert(self.number() % (last + 1)) {
                chosen.insert(last);
            }
        }
        chosen.into_iter().collect()
    }
}
