//! Who runs, and who reaches whom.

use std::collections::BTreeMap;
use std::time::Duration;

use iono_primitives::ProviderId;
use iono_time::Timestamp;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Party {
    Chain,
    Client,
    Indexer(usize),
    Holder(ProviderId),
}

/// The party's round or command ends here. What it has written so far stays.
pub(crate) struct Aborted;
pub(crate) type Step<T = ()> = Result<T, Aborted>;

/// A crash that is about to happen.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Crash {
    pub(crate) party: Party,
    pub(crate) steps_left: u32,
    pub(crate) downtime: Duration,
}

#[derive(Debug, Clone, Copy)]
pub(crate) struct Cut {
    pub(crate) party: Party,
    /// The link's other end, or `None` for all links of the party.
    pub(crate) from: Option<Party>,
    pub(crate) until: Timestamp,
}

#[derive(Default)]
pub(crate) struct Network {
    pub(crate) crashes: Vec<Crash>,
    pub(crate) cuts: Vec<Cut>,
    /// The parties that are down, with the time of their next start.
    pub(crate) restarts: BTreeMap<Party, Timestamp>,
}

impl Network {
    /// A moment at which a party can crash. There is one before and after each request and transaction.
    pub(crate) fn step(&mut self, party: Party, now: Timestamp) -> Step {
        if !self.is_running(party) {
            return Err(Aborted);
        }
        let Some(position) = self.crashes.iter().position(|crash| crash.party == party) else {
            return Ok(());
        };
        if self.crashes[position].steps_left > 0 {
            self.crashes[position].steps_left -= 1;
            return Ok(());
        }
        let crash = self.crashes.remove(position);
        self.restarts.insert(party, now + crash.downtime);
        Err(Aborted)
    }

    pub(crate) fn is_running(&self, party: Party) -> bool {
        !self.restarts.contains_key(&party)
    }

    pub(crate) fn connects(&self, one: Party, other: Party) -> bool {
        let is_cut = |party, from| {
            self.cuts.iter().any(|cut| cut.party == party && cut.from.is_none_or(|end| end == from))
        };
        self.is_running(one) && self.is_running(other) && !is_cut(one, other) && !is_cut(other, one)
    }

    /// The time at which the next outage ends.
    pub(crate) fn next_return(&self) -> Option<Timestamp> {
        self.cuts.iter().map(|cut| cut.until).chain(self.restarts.values().copied()).min()
    }
}
