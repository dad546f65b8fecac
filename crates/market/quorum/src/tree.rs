//! A Merkle tree that OpenZeppelin's `MerkleProof` verifies: the two hashes of a pair are sorted before hashing.
//! The last node of a level with an odd number of nodes moves up unchanged. A leaf is the hash of more than 64 bytes and
//! an inner node of 64, so that neither can be mistaken for the other.

use alloy_primitives::{B256, keccak256};

/// A Merkle tree as the list of its levels, the leaves first.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MerkleTree(Vec<Vec<B256>>);

impl MerkleTree {
    /// Builds the tree over these leaves; `None` without leaves.
    #[must_use]
    pub fn new(leaves: Vec<B256>) -> Option<Self> {
        if leaves.is_empty() {
            return None;
        }
        let mut levels = vec![leaves];
        while let Some(level) = levels.last().filter(|level| level.len() > 1) {
            let above = level.chunks(2).map(|pair| match pair {
                [left, right] => hash_pair(*left, *right),
                single => single[0],
            });
            levels.push(above.collect());
        }
        Some(Self(levels))
    }

    /// The root hash.
    #[must_use]
    pub fn root(&self) -> B256 {
        self.0[self.0.len() - 1][0]
    }

    /// The path from leaf `index` to the root.
    ///
    /// # Panics
    /// When there is no such leaf.
    #[must_use]
    pub fn proof(&self, mut index: usize) -> Vec<B256> {
        assert!(index < self.0[0].len(), "leaf {index} of {}", self.0[0].len());
        let mut path = Vec::new();
        for level in &self.0 {
            path.extend(level.get(index ^ 1).filter(|_| level.len() > 1));
            index /= 2;
        }
        path
    }

    /// Whether `path` proves that a tree with this root contains `leaf`, as the contract checks it.
    #[cfg(test)]
    pub(crate) fn verify(leaf: B256, path: &[B256], root: B256) -> bool {
        path.iter().fold(leaf, |hash, sibling| hash_pair(hash, *sibling)) == root
    }
}

fn hash_pair(a: B256, b: B256) -> B256 {
    let (low, high) = if a < b { (a, b) } else { (b, a) };
    keccak256([low, high].concat())
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn leaves(count: u64) -> Vec<B256> {
        (0..count).map(|index| keccak256(index.to_be_bytes())).collect()
    }

    #[test]
    fn a_single_leaf_is_the_root() {
        let tree = MerkleTree::new(leaves(1)).unwrap();
        assert_eq!((tree.root(), tree.proof(0)), (leaves(1)[0], vec![]));
        assert_eq!(MerkleTree::new(vec![]), None);
    }

    proptest! {
        #[test]
        fn only_leaves_of_the_tree_have_a_valid_proof(count in 1_u64..70, pick in any::<prop::sample::Index>()) {
            let leaves = leaves(count);
            let tree = MerkleTree::new(leaves.clone()).unwrap();
            for (index, leaf) in leaves.iter().enumerate() {
                prop_assert!(MerkleTree::verify(*leaf, &tree.proof(index), tree.root()));
            }
            let index = pick.index(leaves.len());
            prop_assert!(!MerkleTree::verify(B256::repeat_byte(9), &tree.proof(index), tree.root()));
            prop_assert!(tree.proof(index).len() <= 7);
        }
    }
}
