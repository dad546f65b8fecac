//! How an owner finds missing copies without the indexer's word, from its journal and the holders' lists.

use alloy_primitives::B256;
use iono_vault::Piece;

/// The first 8 bytes of a piece's root, the hash of its content. They take a quarter of the root's memory. Nobody gains
/// by a collision: an honest holder lists only pieces that the vault has named, and a dishonest one could just as well
/// list the true root.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ShortRoot([u8; 8]);

impl From<B256> for ShortRoot {
    fn from(root: B256) -> Self {
        Self(std::array::from_fn(|place| root.0[place]))
    }
}

/// The pieces that each holder says it has in use.
#[derive(Debug, Default)]
pub struct Inventory {
    sorted_lists: Vec<Vec<ShortRoot>>,
}

impl Inventory {
    /// Adds the whole list of one holder.
    pub fn add_list(&mut self, mut roots: Vec<ShortRoot>) {
        roots.sort_unstable();
        self.sorted_lists.push(roots);
    }

    /// The copies that the `pieces` of one slice lack, if each should have `wanted_copies`.
    ///
    /// A holder counts for one piece of a slice. Otherwise a single accomplice of the indexer could list all shards.
    #[must_use]
    pub fn missing_copies(&self, pieces: &[Piece], wanted_copies: u8) -> usize {
        let mut numbers_by_holder: Vec<Vec<usize>> =
            self.sorted_lists.iter().map(|list| listed_numbers(list, pieces)).collect();
        // A holder with several shards comes last, so that it counts for one which the others lack.
        numbers_by_holder.sort_by_key(Vec::len);
        let mut missing_by_number = vec![usize::from(wanted_copies); pieces.len()];
        for numbers in numbers_by_holder {
            let needed = numbers.into_iter().find(|number| missing_by_number[*number] > 0);
            if let Some(number) = needed {
                missing_by_number[number] -= 1;
            }
        }
        missing_by_number.into_iter().sum()
    }
}

/// The places in `pieces` of those that the list has.
fn listed_numbers(sorted_list: &[ShortRoot], pieces: &[Piece]) -> Vec<usize> {
    let is_listed =
        |number: &usize| sorted_list.binary_search(&ShortRoot::from(pieces[*number].root)).is_ok();
    (0..pieces.len()).filter(is_listed).collect()
}

#[cfg(test)]
mod tests;
