//! Which operator aggregates the shares of a closing block: a sequence that every operator computes from the
//! block's hash. After a few blocks the next operator takes over, so that none can withhold results for long.

use alloy_primitives::{B256, keccak256};

use crate::OperatorSet;

/// Blocks after which the next operator's turn begins; all operators must use the same number. On a chain with several
/// blocks a second, each of them stands for two seconds.
pub const TURN_BLOCKS: u64 = 2;

/// The members of a set in the sequence in which they take turns as aggregator of a closing block.
#[must_use]
pub fn aggregators(set: &OperatorSet, close_hash: B256) -> Vec<u32> {
    let sort_key = |operator: u32| {
        keccak256([close_hash.as_slice(), &set.era.to_be_bytes(), &operator.to_be_bytes()].concat())
    };
    let mut sequence: Vec<(B256, u32)> =
        set.members.iter().map(|member| (sort_key(member.operator), member.operator)).collect();
    sequence.sort_unstable();
    sequence.into_iter().map(|(_, operator)| operator).collect()
}

/// Number of the turn at block `head`, from 0. The first turn begins at block `seeded`, in which the seed becomes
/// known: the one after the closing block where seeds are block hashes.
#[must_use]
pub fn turn_at(seeded: u64, head: u64, turn_blocks: u64) -> u64 {
    head.saturating_sub(seeded) / turn_blocks
}

#[cfg(test)]
mod tests {
    use iono_bls::SecretKey;

    use super::*;
    use crate::Member;

    fn set(members: u32) -> OperatorSet {
        let key = SecretKey::derive(&[7; 32]).public_key();
        let member = |operator| Member { operator, point: 1, weight: 1, key };
        OperatorSet { era: 3, point: 1, members: (1..=members).map(member).collect() }
    }

    #[test]
    fn every_member_has_a_turn_and_the_sequence_depends_on_the_block() {
        let hash = B256::repeat_byte(1);
        let mut first = aggregators(&set(20), hash);
        let mut backwards = set(20);
        backwards.members.reverse();
        assert_eq!(aggregators(&backwards, hash), first);
        assert_ne!(aggregators(&set(20), B256::repeat_byte(2)), first);
        first.sort_unstable();
        assert_eq!(first, (1..=20).collect::<Vec<_>>());
    }

    #[test]
    fn a_turn_lasts_two_blocks() {
        let turns = [9, 11, 12, 13, 14, 15].map(|head| turn_at(11, head, TURN_BLOCKS));
        assert_eq!(turns, [0, 0, 0, 1, 1, 2]);
    }
}
