//! Digests and the trees that commit to many of them.

use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

/// A SHA-256 digest.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Digest(#[serde(with = "crate::hexadecimal")] pub [u8; 32]);

impl Digest {
    pub(crate) fn of(bytes: &[u8]) -> Self {
        Self(Sha256::digest(bytes).into())
    }

    /// The digest whose big-endian words are these.
    pub(crate) fn from_words(words: [u32; 8]) -> Self {
        let mut bytes = [0; 32];
        bytes.as_chunks_mut().0.iter_mut().zip(words).for_each(|(bytes, word)| *bytes = word.to_be_bytes());
        Self(bytes)
    }

    /// The node above two others.
    pub(crate) fn above(left: Self, right: Self) -> Self {
        Self::of([left.0, right.0].as_flattened())
    }

    /// The root of a tree of at most 64 levels in which this is leaf number `leaf`.
    pub(crate) fn root(self, leaf: u64, siblings: &[Self]) -> Self {
        siblings.iter().enumerate().fold(self, |digest, (level, sibling)| match leaf >> level & 1 {
            0 => Self::above(digest, *sibling),
            _ => Self::above(*sibling, digest),
        })
    }
}
