//! Decides by a seed what happens on which day.

use rand::rngs::StdRng;
use rand::seq::{IndexedRandom as _, SliceRandom as _};
use rand::{RngExt as _, SeedableRng as _};

pub(super) const PROVIDERS: u32 = 4;
/// The provider that begins with release 0.4.0.
pub(super) const OLD_PROVIDER: u32 = PROVIDERS;
pub(super) const OPERATORS: usize = 4;
pub(super) const SLARK_NODES: usize = 3;
/// A fault can take a quarter of an hour of the chain's time, and all of a day's events have to fit into one slot.
const MAX_EVENTS_A_DAY: usize = 2;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Event {
    Fault(Fault),
    /// Several tenants order at the same moment.
    Burst,
    /// Gas costs five times as much from now on.
    GasRises,
    /// [`OLD_PROVIDER`] installs this build.
    Upgrade,
}

/// Something that breaks and is mended. A holder is named by its provider's id, and other daemons by their index.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Fault {
    KillProvider(u32),
    KillHolder(u32),
    KillOperator(usize),
    KillSlarkNode(usize),
    KillIndexer,
    KillController,
    KillBundler,
    CutProviderEndpoint(u32),
    CutTenantsEndpoint,
    /// The disk returns with its data.
    UnmountIndexerDisk,
    LoseHolderDisk(u32),
    /// The provider that has the service's database loses all volumes.
    LoseDatabaseDisk,
}

/// The events of each day. `wanted` has parts of their names, separated by commas; an empty text keeps all.
pub(super) fn draw(seed: u64, days: usize, wanted: &str) -> Vec<Vec<Event>> {
    let mut random = StdRng::seed_from_u64(seed);
    let mut events = one_of_each_kind(&mut random);
    let repeatable = repeatable_events();
    while events.len() < days {
        events.push(*repeatable.choose(&mut random).unwrap());
    }
    events.retain(|event| wanted.split(',').any(|part| format!("{event:?}").contains(part)));
    events.shuffle(&mut random);
    events.truncate(days * MAX_EVENTS_A_DAY);

    let mut schedule = vec![Vec::new(); days];
    for (index, event) in events.into_iter().enumerate() {
        schedule[index % days].push(event);
    }
    schedule
}

fn one_of_each_kind(random: &mut StdRng) -> Vec<Event> {
    let faults = [
        // The old provider has the lease that renews, and each of the others a node of the function.
        Fault::KillProvider(OLD_PROVIDER),
        Fault::KillProvider(random.random_range(1..OLD_PROVIDER)),
        Fault::KillHolder(random.random_range(1..=PROVIDERS)),
        Fault::KillOperator(random.random_range(0..OPERATORS)),
        Fault::KillSlarkNode(random.random_range(0..SLARK_NODES)),
        Fault::KillIndexer,
        Fault::KillController,
        Fault::KillBundler,
        Fault::CutProviderEndpoint(random.random_range(1..=PROVIDERS)),
        Fault::CutTenantsEndpoint,
        Fault::UnmountIndexerDisk,
        Fault::LoseHolderDisk(random.random_range(1..=PROVIDERS)),
        Fault::LoseDatabaseDisk,
    ];
    faults.map(Event::Fault).into_iter().chain([Event::Burst, Event::GasRises, Event::Upgrade]).collect()
}

/// The events that fill the other days. None of them destroys data, so a vault's three replicas always suffice.
fn repeatable_events() -> Vec<Event> {
    let mut faults = vec![Fault::KillIndexer, Fault::KillController, Fault::CutTenantsEndpoint];
    for id in 1..=PROVIDERS {
        faults.extend([Fault::KillProvider(id), Fault::KillHolder(id), Fault::CutProviderEndpoint(id)]);
    }
    faults.extend((0..OPERATORS).map(Fault::KillOperator));
    faults.extend((0..SLARK_NODES).map(Fault::KillSlarkNode));
    // So about every fifth of these days has a burst.
    let bursts = vec![Event::Burst; faults.len() / 4];
    faults.into_iter().map(Event::Fault).chain(bursts).collect()
}

mod tests {
    use super::*;

    fn count(schedule: &[Vec<Event>], name: &str) -> usize {
        schedule.iter().flatten().filter(|event| format!("{event:?}").contains(name)).count()
    }

    #[test]
    fn the_seed_alone_decides() {
        assert_eq!(draw(1, 30, ""), draw(1, 30, ""));
        assert_ne!(draw(1, 30, ""), draw(2, 30, ""));
    }

    #[test]
    fn every_month_has_an_event_a_day_and_every_kind_of_them() {
        for seed in 0..100 {
            let schedule = draw(seed, 30, "");
            assert_eq!(schedule.iter().map(Vec::len).collect::<Vec<_>>(), [1; 30]);
            for once in ["Upgrade", "GasRises", "LoseHolderDisk", "LoseDatabaseDisk"] {
                assert_eq!(count(&schedule, once), 1, "{once} with seed {seed}");
            }
            for kind in ["Burst", "KillProvider", "KillSlarkNode", "CutProviderEndpoint", "CutTenants"] {
                assert_ne!(count(&schedule, kind), 0, "{kind} with seed {seed}");
            }
        }
    }

    #[test]
    fn a_short_run_has_two_events_a_day_or_the_wanted_ones() {
        assert_eq!(draw(1, 3, "").iter().map(Vec::len).collect::<Vec<_>>(), [2; 3]);
        assert_eq!(count(&draw(1, 8, ""), "Upgrade"), 1);

        let chosen = draw(1, 3, "Upgrade,Lose");
        assert_eq!([count(&chosen, ""), count(&chosen, "Upgrade"), count(&chosen, "Lose")], [3, 1, 2]);
    }
}
