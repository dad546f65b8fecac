//! From the operators' votes to a report's bytes and to the references of models.
#![allow(clippy::unwrap_used)]

use std::collections::BTreeMap;

use alloy_primitives::{Address, B256, hex};
use iono_bls::SecretKey;
use iono_challenge::Slots;
use iono_measurements::GpuOutcome::{Measured, Unknown, Wrong};
use iono_measurements::*;
use iono_primitives::{GpuModel, ProviderId};
use iono_puzzle_gpu::Speed;
use iono_quorum::{Member, OperatorSet};

const PROVIDER: ProviderId = ProviderId(7);

fn model() -> GpuModel {
    "h100-sxm-80gi".parse().unwrap()
}

fn key(operator: u32) -> SecretKey {
    SecretKey::derive(&[operator as u8; 32])
}

/// Operators from 1 on.
fn set(weights: &[u128]) -> OperatorSet {
    let member = |(operator, weight)| Member { operator, point: 0, weight, key: key(operator).public_key() };
    OperatorSet { era: 1, point: 0, members: (1..).zip(weights.iter().copied()).map(member).collect() }
}

fn vote(outcome: GpuOutcome, speed: u64) -> GpuEntry {
    let speed = Speed { products: speed, steps: 2 * speed };
    GpuEntry { outcome, cards: 4, version: 1, speed, ..GpuEntry::unknown(PROVIDER, model()) }
}

/// Outcome, seats and speed after the votes of operators from 1 on.
fn count(seats: &[u32], votes: &[GpuEntry]) -> Option<(GpuOutcome, u8, u64)> {
    let targets = [(PROVIDER, GpuTarget { seats: seats.to_vec(), model: model(), free: 4 })].into();
    let votes =
        (1..).zip(votes).map(|(voter, vote)| (voter, Report { gpus: vec![*vote], responses: vec![] }));
    let report = tally(&targets, &set(&[1; 7]), &votes.collect());
    report.gpus.first().map(|entry| (entry.outcome, entry.seats, entry.speed.products))
}

#[test]
fn speeds_are_the_median_of_the_seats_whatever_a_minority_claims() {
    let (five, measured) =
        ([1, 2, 3, 4, 5], |speeds: &[u64]| speeds.iter().map(|s| vote(Measured, *s)).collect::<Vec<_>>());
    assert_eq!(count(&five, &measured(&[100, 102, 101, 9_000, 9_000])), Some((Measured, 5, 102)));
    assert_eq!(count(&five, &measured(&[100, 102, 101, 0, 0])), Some((Measured, 5, 100)));
    assert_eq!(count(&[1, 1, 1, 2, 3], &measured(&[100, 500, 600])), Some((Measured, 5, 100)), "seats count");
    assert_eq!(
        count(&[1, 2, 3], &measured(&[100, 101, 102, 9_000, 9_000, 9_000, 9_000])),
        Some((Measured, 3, 101))
    );
}

#[test]
fn an_outcome_needs_more_than_half_of_all_seats() {
    let (five, right, wrong) = ([1, 2, 3, 4, 5], vote(Measured, 100), vote(Wrong, 100));
    assert_eq!(count(&five, &[right, right, right, wrong, wrong]), Some((Measured, 3, 100)));
    assert_eq!(count(&five, &[right, right, wrong, wrong, wrong]), Some((Wrong, 3, 0)));
    assert_eq!(count(&five, &[right, right, wrong, wrong, vote(Unknown, 5)]), Some((Unknown, 1, 0)));
    assert_eq!(count(&five, &[right, right, GpuEntry { version: 2, ..right }]), Some((Unknown, 0, 0)));
    assert_eq!(count(&five, &[right, right]), None);
}

#[test]
fn response_times_are_the_median_of_the_others_by_weight() {
    let times = |times: &[(u32, u16)]| Report {
        gpus: vec![],
        responses: times.iter().map(|&(operator, millis)| ResponseEntry { operator, millis }).collect(),
    };
    let votes = [
        (1, times(&[(4, 120), (9, 1)])),
        (2, times(&[(4, 9_000), (1, 50), (3, 70)])),
        (3, times(&[(4, 9_000), (1, 60), (3, 1)])),
        (4, times(&[(4, 1), (1, 70)])),
    ];
    let report = tally(&BTreeMap::new(), &set(&[30, 10, 10, 10]), &votes.into());
    assert_eq!(report, times(&[(1, 60), (4, 120)]), "too few have timed 2 and 3, and 9 is no member");
}

#[test]
fn entries_have_the_bytes_of_the_contract() {
    let report = Report {
        gpus: vec![GpuEntry { seats: 5, ..vote(Measured, 0x0102) }],
        responses: vec![ResponseEntry { operator: 3, millis: 300 }],
    };
    let (gpus, responses) = report.pack();
    let name = hex::encode("h100-sxm-80gi\0\0\0");
    assert_eq!(hex::encode(&gpus), format!("0000000701040105{name}00000000000001020000000000000204"));
    assert_eq!(hex::encode(&responses), "00000003012c");
    let later_kind = [[9; 40].as_slice(), &gpus, &[1; 39]].concat();
    assert_eq!(Report::unpack(&later_kind, &responses), report);
}

#[test]
fn a_ballot_counts_only_as_its_operator_signed_it() {
    let (domain, slot) =
        (Domain { chain_id: 1, contract: Address::repeat_byte(1) }, (5, B256::repeat_byte(2)));
    let votes =
        Report { gpus: vec![vote(Wrong, 0)], responses: vec![ResponseEntry { operator: 2, millis: 9 }] };
    let verify_after = |change: fn(&mut Ballot)| {
        let mut ballot = Ballot::signed(slot, 1, &votes, &domain, &key(1));
        change(&mut ballot);
        ballot.verify(slot, &set(&[1, 1]), &domain).map(|()| ballot.votes())
    };
    assert_eq!(verify_after(|_| {}), Ok(votes.clone()));
    assert_eq!(verify_after(|ballot| ballot.seed = B256::ZERO), Err(BallotError::OtherSlot(1)));
    assert_eq!(verify_after(|ballot| ballot.operator = 3), Err(BallotError::NotMember(3)));
    assert_eq!(verify_after(|ballot| ballot.operator = 2), Err(BallotError::WrongSignature(2)));
    assert_eq!(verify_after(|ballot| ballot.gpus.clear()), Err(BallotError::WrongSignature(1)));
    assert_eq!(verify_after(|ballot| ballot.responses.clear()), Err(BallotError::WrongSignature(1)));
}

#[test]
fn a_reference_needs_five_owners_and_each_counts_once() {
    let mut entries: Vec<(u8, GpuEntry)> =
        [(1, 90), (2, 100), (3, 110), (4, 100)].map(|(owner, speed)| (owner, vote(Measured, speed))).into();
    entries.extend([(4, vote(Measured, 9_000)); 50]);
    entries.push((5, vote(Wrong, 100)));
    entries.push((6, GpuEntry { version: 2, ..vote(Measured, 100) }));
    entries.push((7, GpuEntry { model: "h100-pcie-80gi".parse().unwrap(), ..vote(Measured, 100) }));
    let percent = |entries: &[(u8, GpuEntry)]| {
        let owned = entries.iter().map(|(owner, entry)| (Address::repeat_byte(*owner), entry));
        References::new(owned).percent(model(), 1, Speed { products: 25, steps: 210 })
    };
    assert_eq!(percent(&entries), None);
    entries.push((8, vote(Measured, 95)));
    assert_eq!(percent(&entries), Some([25, 105]));
}

#[test]
fn the_check_lies_in_the_second_half_of_a_slot() {
    let times = |length: u64| GpuTimes::of(&Slots::new(24 * length, 0).unwrap().times(0));
    assert_eq!(times(3_600), GpuTimes { fills_at: 1_800, asks_at: 2_100, ends_at: 2_700 });
    for length in [1, 10, 60, 600, 86_400] {
        let GpuTimes { fills_at, asks_at, ends_at } = times(length);
        assert!([length / 2, fills_at, asks_at, ends_at, length].is_sorted(), "{length}");
    }
}
