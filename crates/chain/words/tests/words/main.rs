//! Packed words keep every bit.

use alloy_primitives::U256;
use iono_words::{BidWord, LeaseWords, OrderWords, ProfileWord, TermsWord, TokenWord};
use proptest::prelude::*;

fn word() -> impl Strategy<Value = U256> {
    any::<[u64; 4]>().prop_map(U256::from_limbs)
}

/// The lowest `bits` bits.
fn low(word: U256, bits: usize) -> U256 {
    if bits == 256 { word } else { word & ((U256::from(1) << bits) - U256::from(1)) }
}

proptest! {
    #[test]
    fn every_bit_of_a_word_is_kept(a in word(), b in word()) {
        prop_assert_eq!(ProfileWord::read([a]).packed(), [a]);
        prop_assert_eq!(BidWord::read([a]).packed(), [low(a, 238)]);
        prop_assert_eq!(OrderWords::read([a, b]).packed(), [low(a, 256), b]);
        prop_assert_eq!(LeaseWords::read([a, b]).packed(), [a, low(b, 248)]);
        prop_assert_eq!(TokenWord::read([a]).packed(), [a]);
        prop_assert_eq!(TermsWord::read([a]).packed(), [low(a, 216)]);
    }

    #[test]
    fn a_bid_starts_with_the_profile(a in word()) {
        let (profile, bid) = (ProfileWord::read([a]), BidWord::read([a]));
        prop_assert_eq!(profile.id, bid.provider);
        prop_assert_eq!(profile.stake, bid.stake);
        prop_assert_eq!(profile.attributes, bid.attributes);
    }
}

#[test]
fn values_that_are_too_large_do_not_change_other_fields() {
    let words = OrderWords { requirements: u32::MAX, ..OrderWords::default() }.packed();
    assert_eq!(OrderWords::read(words), OrderWords { requirements: (1 << 18) - 1, ..OrderWords::default() });
}

#[test]
fn payable_seconds_never_underflow() {
    let lease = LeaseWords { end: 10, settled_to: 20, unbilled: 5, ..LeaseWords::default() };
    assert_eq!(lease.payable_seconds(), 0);
}
