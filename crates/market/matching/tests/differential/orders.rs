//! The order book's code and this crate place and resolve the same random orders and bids. Every slot, winner,
//! score and forfeit must be the same.

use alloy_primitives::{B256, U256, keccak256};
use iono_matching::{Bid, BidOutcome, BidTable, ScoringTerms, Weights, select};
use iono_primitives::{OrderId, OrderState, Rate, Region, order_flags};
use iono_words::{BidWord, OrderWords};
use rand::RngExt as _;
use rand::rngs::StdRng;

use crate::{replay, skewed};

/// Profile flags of an eligible provider: active, staked, offers its own machines and has a gateway.
const MAY_BID: u64 = 1 | 2 | 16 | 32;

/// Mostly valid weights, sometimes random bits.
fn weights(random: &mut StdRng) -> U256 {
    if random.random_ratio(1, 16) {
        return U256::from_limbs(random.random());
    }
    let mut left = 9_500_u64;
    let mut word = U256::ZERO;
    for index in 0..6 {
        let weight = random.random_range(0..=left);
        left -= weight;
        word |= U256::from(weight) << (16 * index);
    }
    word | U256::from(left) << 96 | U256::from(500) << 112 | U256::from(skewed(random, 32)) << 128
}

/// Writes the record of one order with the expected results.
fn record(order: u64, random: &mut StdRng, file: &mut Vec<u8>) {
    let mut put = |word: U256| file.extend(word.to_be_bytes::<32>());
    let weights = weights(random);
    let seed = B256::from(random.random::<[u8; 32]>());
    let max_rate = skewed(random, 80).max(1);
    let region = skewed(random, 16) as u16;
    let terms = ScoringTerms {
        weights: Weights::from_word(weights),
        max_rate: Rate(max_rate),
        region: Region(region),
    };
    let words = OrderWords {
        close_block: 100,
        state: OrderState::Open.code(),
        // Every order gets its own policy version, since a version cannot be changed.
        policy: order as u16,
        decimals: random.random_range(0..=18),
        region,
        flags: order_flags::PROVIDER | order_flags::FIZZ,
        max_rate,
        match_fee: skewed(random, 80),
        ..OrderWords::default()
    };
    put(weights);
    put(U256::from_be_bytes(seed.0));
    words.packed().into_iter().for_each(&mut put);
    // Mostly a few bids, sometimes more than there are slots.
    let bids =
        if random.random_ratio(1, 50) { random.random_range(64..160) } else { random.random_range(1..8) };
    let providers = if random.random_ratio(1, 4) { 8 } else { u32::MAX };
    put(U256::from(bids));
    let mut table = BidTable::new(OrderId(order), terms);
    for _ in 0..bids {
        let mut profile = U256::from(random.random_range(1..=providers));
        for (offset, width) in [(32, 4), (36, 10), (46, 8), (54, 24), (78, 8), (86, 16), (102, 24)] {
            profile |= U256::from(skewed(random, width)) << offset;
        }
        if random.random_ratio(1, 3) {
            let area = (U256::from(region >> 8) << 94) | (U256::from(random.random::<u8>() & 3) << 86);
            let mask: U256 = U256::from(0xffff) << 86;
            profile = (profile & !mask) | area;
        }
        let (rate, light_node) = ((skewed(random, 80) % max_rate).max(1), skewed(random, 32) as u32);
        put(profile | U256::from(1) << 186 | U256::from(MAY_BID) << 234);
        put(U256::from(rate) << 32 | U256::from(light_node));
        put(U256::from(match table.place(Bid::pack(profile, light_node, rate)) {
            BidOutcome::New => 0,
            BidOutcome::Replaced(_) => 1,
            BidOutcome::Outbid(_) => 2,
        }));
    }
    let bids: Vec<Bid> = table.bids().copied().collect();
    let (winner, scored) = select(&terms, &bids, &seed).unwrap();
    put(bids[winner].0);
    put(U256::from(scored.score));
    let stored: Vec<u8> = bids.iter().flat_map(|bid| bid.0.to_be_bytes::<32>()).collect();
    put(U256::from_be_bytes(keccak256(stored).0));
    let bids: Vec<BidWord> = bids.iter().map(|bid| BidWord::read([bid.0])).collect();
    put(words.forfeit(&bids));
}

#[test]
fn orders_and_bids_resolve_alike() {
    replay("Replay.t.sol", 40, 2_500, record);
}
