//! A seeded simulation of providers of all sizes through the real plan, placement and judgement. Only the machines and the
//! contract's suspensions are models. `REPLAY_ALL` makes it longer; `--nocapture` shows its tables.
#![allow(clippy::print_stdout)]

mod machines;
mod run;

use machines::{FLEETS, Lack};
use run::{Conditions, Counts, Run, Strategy};

fn is_long() -> bool {
    std::env::var_os("REPLAY_ALL").is_some()
}

/// Idle and with changing leases, near and far, with fast and slow blocks.
fn all_conditions() -> impl Iterator<Item = Conditions> {
    (0..8).map(|bits| Conditions {
        has_leases: bits & 1 != 0,
        round_trip_ms: if bits & 2 == 0 { 5 } else { 250 },
        block_seconds: if bits & 4 == 0 { 2 } else { 12 },
    })
}

#[test]
fn honest_fleets_keep_their_stake_and_hardly_ever_fail() {
    let eras = if is_long() { 1_000 } else { 10 };
    println!("| fleet | challenges | excused | failed | slashed |");
    let mut unfair = Vec::new();
    for fleet in &FLEETS {
        let mut all = Counts::default();
        for (seed, conditions) in (0..).zip(all_conditions()) {
            let mut run = Run::new(fleet, conditions, None, seed);
            (0..eras * 24).for_each(|_| run.slot());
            let counts = run.counts;
            if counts.challenges - counts.excused < eras || counts.failed * 1_000 >= counts.challenges {
                unfair.push((fleet.name, conditions, counts));
            }
            all.add(counts);
        }
        let Counts { challenges, excused, failed, slashed } = all;
        println!("| {} | {challenges} | {excused} | {failed} | {slashed} |", fleet.name);
        assert_eq!(slashed, 0, "{}", fleet.name);
    }
    assert!(unfair.is_empty(), "{unfair:?}");
}

#[test]
fn fleets_with_half_of_their_memory_or_cores_are_suspended_within_five_eras() {
    let runs = if is_long() { 100 } else { 2 };
    let mut least = 100;
    println!("| fleet | lacks | answers | suspended within five eras, % |");
    for fleet in &FLEETS {
        for lack in [Lack::Memory, Lack::Cores] {
            for strategy in [Strategy::Answers, Strategy::NeverReady, Strategy::ArrangesExcuses] {
                let is_found = |(conditions, seed)| {
                    let mut run = Run::new(fleet, conditions, Some((lack, strategy)), seed);
                    (0..5 * 24).any(|_| {
                        run.slot();
                        run.is_suspended()
                    })
                };
                let all = all_conditions().flat_map(|conditions| std::iter::repeat_n(conditions, runs));
                let percent = all.zip(0..).filter(|run| is_found(*run)).count() * 100 / (8 * runs);
                println!("| {} | {lack:?} | {strategy:?} | {percent} |", fleet.name);
                least = least.min(percent);
            }
        }
    }
    // Sixteen runs cannot tell 90% from 80%.
    assert!(least >= if is_long() { 90 } else { 80 }, "{least}%");
}
