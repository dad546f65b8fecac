//! Seeded rounds in virtual time, with a faulty network and liars. `IONO_ROUNDS` and `IONO_SEED` choose them.

mod checks;
mod liar;
mod plan;
mod world;

use std::panic::catch_unwind;

fn variable(name: &str, default: u64) -> u64 {
    std::env::var(name).map_or(default, |text| text.parse().unwrap_or_else(|_| panic!("{name} is no number")))
}

/// SS-1, SS-2
#[test]
fn no_wrong_result_counts_and_every_call_ends() {
    let first = variable("IONO_SEED", 1);
    let rounds = variable("IONO_ROUNDS", 1_000);
    for seed in (0..rounds).map(|round| first.wrapping_add(round)) {
        let passed = catch_unwind(|| checks::check(&world::World::run(seed))).is_ok();
        assert!(passed, "repeat it with IONO_SEED={seed} IONO_ROUNDS=1: {:?}", plan::Plan::draw(seed).0);
    }
}
