//! Seeded histories of one vault: its owner, an indexer, a standby, the holders and the chain, without I/O.
//!
//! Each party takes the steps of its program in the same order, and leaves the decisions to the rules of this crate.
//! Its database is a few maps. [`history`] has the faults, and [`checks`] and [`lock`] what must hold in spite of them.
//!
//! All parties but a thief of the vault's keys are honest, and one round or command runs at a time. Signatures, traffic, the indexer's fee, snapshots,
//! temporary slices and full disks are left out.
//!
//! | variable | effect |
//! |---|---|
//! | `IONO_SEED` | The seed of the first history. The others count up from it. |
//! | `IONO_HISTORIES` | At least so many histories run, each of a year. |
//! | `IONO_SECONDS` | Further ones run until this time is over. |
//! | `IONO_TRACE=1` | Prints the events, and the manager's records once a day. |
#![expect(clippy::print_stdout, reason = "a run reports what it has covered")]

mod chain;
mod checks;
mod client;
mod history;
mod holder;
mod indexer;
mod journal;
mod lock;
mod meter;
mod network;
mod parties;
mod time;
mod world;

use std::ops::Range;
use std::time::{Duration, Instant};

use crate::history::History;
use crate::world::Tally;

/// A run ends after so many failed histories.
const MAX_FAILURES: usize = 10;

#[test]
fn short_histories_lose_no_object_holder_or_rent() {
    let tally = run(0..16, 30, Duration::ZERO);
    for what in [
        "takeovers",
        "raised limits",
        "failed writes",
        "repairs",
        "released holders",
        "objects read",
        "agreed accounts",
        "thefts",
        "pinned slices read",
        "deletions after a lock",
    ] {
        assert!(tally.contains_key(what), "the histories have no {what}");
    }
}

#[test]
#[ignore = "long: `tools/soak vaults`"]
fn histories_of_a_year_lose_no_object_holder_or_rent() {
    let first_seed = variable("IONO_SEED").unwrap_or(0);
    let histories = variable("IONO_HISTORIES").unwrap_or(1_000);
    let min_time = Duration::from_secs(variable("IONO_SECONDS").unwrap_or(0));
    run(first_seed..first_seed + histories, 365, min_time);
}

fn variable(name: &str) -> Option<u64> {
    let text = std::env::var(name).ok()?;
    Some(text.parse().unwrap_or_else(|_| panic!("{name} is not a number")))
}

fn run(seeds: Range<u64>, min_days: u64, min_time: Duration) -> Tally {
    let began_at = Instant::now();
    let mut tally = Tally::new();
    let mut failures = Vec::new();
    let mut seed = seeds.start;
    while (seed < seeds.end || began_at.elapsed() < min_time) && failures.len() < MAX_FAILURES {
        let history = || History::new(seed, variable("IONO_TRACE").is_some()).run(min_days);
        match std::panic::catch_unwind(history) {
            Ok(counts) => {
                for (what, count) in counts {
                    *tally.entry(what).or_default() += count;
                }
            }
            Err(_) => failures.push(seed),
        }
        seed += 1;
    }
    println!("{} histories in {:.0?}: {tally:#?}", seed - seeds.start, began_at.elapsed());
    assert!(
        failures.is_empty(),
        "the seeds {failures:?} fail; `SEED=N HISTORIES=1 VAULT_SECONDS=0 IONO_TRACE=1 tools/soak vaults` shows one"
    );
    tally
}
