//! Seeded tests of deviations and of bytes from outside.

use alloy_primitives::{I256, U256, U512};
use iono_rounds::{Action, Body, Deviation, Packet};
use rand::rngs::SmallRng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};

use crate::bytes::feed;
use crate::group::{Group, false_salt};

fn extreme(random: &mut SmallRng) -> I256 {
    let any = I256::from_raw(U256::from_be_bytes(random.random::<[u8; 32]>()));
    let near = [I256::MIN, I256::MAX, I256::ZERO, I256::unchecked_from(10_000), any.asr(190), any];
    near[random.random_range(0..near.len())]
        .wrapping_add(I256::unchecked_from(random.random_range(-2..=2_i64)))
}

/// Moves integers above zero and keeps their order.
fn shifted(value: I256) -> U512 {
    U512::from(value.into_raw() ^ I256::MIN.into_raw())
}

fn encode(fields: &[I256]) -> Vec<u8> {
    fields.iter().flat_map(I256::to_be_bytes::<32>).collect()
}

#[test]
fn deviations_match_wider_arithmetic() {
    let random = &mut SmallRng::seed_from_u64(1);
    for _ in 0..5_000 {
        let median = extreme(random);
        let value = extreme(random);
        let distance = shifted(median).abs_diff(shifted(value));
        let size = shifted(median).abs_diff(shifted(I256::ZERO));
        let allows =
            |deviation: Deviation| deviation.allows(&encode(&[median; 2]), &encode(&[median, value]));
        let amount = *[0, 1, 2, u64::MAX].choose(random).unwrap();
        assert_eq!(allows(Deviation::Absolute(amount)), distance <= U512::from(amount), "{median} {value}");
        let bp = *[0, 1, 2, 9_999, 10_000, 20_000, u32::MAX].choose(random).unwrap();
        let is_near = distance * U512::from(10_000) <= size * U512::from(bp);
        assert_eq!(allows(Deviation::Relative(bp)), is_near, "{median} {value} {bp}");
    }
    assert!(!Deviation::Absolute(u64::MAX).allows(&[0; 64], &[0; 32]));
}

#[test]
fn the_median_is_the_lower_one_of_each_field() {
    let random = &mut SmallRng::seed_from_u64(2);
    for _ in 0..300 {
        let count = random.random_range(2..=16);
        let lists: Vec<_> = (0..count).map(|_| [extreme(random), extreme(random)]).collect();
        let model = [0, 1].map(|field| {
            let is_high = |value: &I256| {
                lists.iter().filter(|l| shifted(l[field]) <= shifted(*value)).count() * 2 >= count
            };
            lists.iter().map(|list| list[field]).filter(is_high).min_by_key(|value| shifted(*value)).unwrap()
        });
        let outputs: Vec<_> =
            lists.iter().map(|list| encode(list)).chain([vec![1; 33], vec![1; 32]]).collect();
        let outputs: Vec<_> = outputs.iter().map(Vec::as_slice).collect();
        assert_eq!(Deviation::median(&outputs), Some(encode(&model)));
    }
    assert_eq!(Deviation::median(&[&[1; 33]]), None);
}

#[test]
fn no_bytes_make_a_round_panic() {
    let mut group = Group::new(4).computed(&[0; 4]);
    group.send(0, &[3], Body::Salt(false_salt(4, 3)));
    let outcome = Packet::Outcome(group.end());
    let sent = group.actions.into_iter().filter_map(|(from, action)| match action {
        Action::Send(_, packet) | Action::Broadcast(packet) if from != 0 => Some(packet),
        _ => None,
    });
    let packets: Vec<_> = sent.chain([outcome]).map(|packet| postcard::to_vec(&packet).unwrap()).collect();
    assert_eq!(feed(&packets.concat()), 2);

    let random = &mut SmallRng::seed_from_u64(3);
    for _ in 0..500 {
        let mut changed = packets.clone();
        for _ in 0..random.random_range(1..4) {
            let mut packet = packets.choose(random).unwrap().clone();
            // Tags, nodes and lengths are at the start.
            let end = if random.random() { 5 } else { packet.len() };
            packet[random.random_range(0..end)] =
                *[0, 1, 3, 4, 16, 127, 255, random.random()].choose(random).unwrap();
            feed(&packet);
            changed.insert(random.random_range(0..changed.len()), packet);
        }
        feed(&changed.concat());
        feed(&(0..300).map(|_| random.random::<u8>() >> random.random_range(0..8)).collect::<Vec<_>>());
    }
}
