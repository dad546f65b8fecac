//! Seeded histories of one service: its owner, its controllers, the providers and the chain, without I/O.
//!
//! A history has a time of [`faults`], then a calm time in which the service has to reach its target, and then a time
//! in which it has to stay there. [`checks`] has what must hold throughout, and [`watch`] what the owner must have
//! been told. Re-orgs and the gateway's traffic are left out.
//!
//! | variable | effect |
//! |---|---|
//! | `IONO_SEED` | The seed of the first history. The others count up from it. |
//! | `IONO_HISTORIES` | The number of histories, 1,000 by default. |
//! | `IONO_TRACE=1` | Prints the faults, the actions and the states. |

mod chain;
mod checks;
mod controller;
mod data;
mod faults;
mod history;
mod market;
mod updates;
mod watch;
mod world;

use std::collections::BTreeSet;

use iono_service_rules::{CloseReason, State};

use self::faults::Fault;
use self::history::History;
use self::world::{Event, Tally};

const DEFAULT_HISTORIES: u64 = 1_000;
/// A run ends after so many failed histories.
const MAX_FAILURES: usize = 10;

#[test]
fn a_service_stays_within_its_bounds_and_returns_to_its_target() {
    let first_seed = variable("IONO_SEED").unwrap_or(0);
    let histories = variable("IONO_HISTORIES").unwrap_or(DEFAULT_HISTORIES);
    let is_traced = variable("IONO_TRACE") == Some(1);

    let mut tally = Tally::new();
    let mut failures = Vec::new();
    for seed in first_seed..first_seed + histories {
        let mut history = History::new(seed, is_traced);
        if let Err(violation) = history.run() {
            failures
                .push(format!("IONO_SEED={seed} IONO_HISTORIES=1: after {} s {violation}", history.secs()));
        }
        for (event, count) in history.tally() {
            *tally.entry(*event).or_default() += count;
        }
        if failures.len() >= MAX_FAILURES {
            break;
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));

    println!("{histories} histories from seed {first_seed}:");
    for (event, count) in &tally {
        println!("{count:>10} {event:?}");
    }
    if histories >= DEFAULT_HISTORIES {
        let missing: Vec<Event> =
            expected_events().into_iter().filter(|event| !tally.contains_key(event)).collect();
        assert!(missing.is_empty(), "no history has {missing:?}");
    }
}

#[test]
fn histories_with_rare_faults_pass() {
    let cases = [
        (1_283_158_398, "the clock is set 40 s ahead during a drain"),
        (1_283_159_441, "the maximum is lowered while the key is revoked"),
        (2_645_622_007, "a provider fails during an update in place"),
        (894_753_145, "a new version comes while a replaced replica drains"),
    ];
    for (seed, fault) in cases {
        assert_eq!(History::new(seed, false).run(), Ok(()), "{fault}");
    }
}

fn expected_events() -> BTreeSet<Event> {
    let reasons = [
        CloseReason::Surplus,
        CloseReason::Outdated,
        CloseReason::Moved,
        CloseReason::Replaced,
        CloseReason::Abandoned,
        CloseReason::NeverStarted,
        CloseReason::Ended,
    ];
    let mut events = BTreeSet::from([
        Event::VoidOrder,
        Event::OrderWhilePartitioned,
        Event::ExtensionWhilePartitioned,
        Event::OrderOfKilledRunLanded,
        Event::OrderOfOtherControllerRefused,
        Event::MemoryLost,
        Event::DataLost,
        Event::OutageReported,
        Event::PastOutageReported,
        Event::SilentLook,
        Event::UpdateInPlace,
        Event::WayBackInPlace,
    ]);
    events.extend(Fault::ALL.map(Event::Fault));
    events.extend(State::ALL.map(Event::State));
    // No simulated lease waits for the data of another. The tables of the volume handover reach this state.
    events.remove(&Event::State(State::HandoverFails));
    events.extend(reasons.map(Event::Close));
    events
}

fn variable(name: &str) -> Option<u64> {
    let text = std::env::var(name).ok()?;
    Some(text.parse().unwrap_or_else(|_| panic!("{name} is not a number: {text}")))
}
