//! Decides what an observation means. Nothing here does I/O.

mod funds;
mod leases;
mod providers;
mod services;
mod vaults;

use iono_bindings::StageAnnouncement;
use iono_client::succession::{Succession, SuccessionStatus};
use iono_time::{DAY, HOUR};

pub(crate) use self::leases::of_end;
use crate::finding::{Finding, Kind, Severity, Subject};
use crate::history::History;
use crate::observation::Observation;
use crate::text::foreign;

/// A deadline is reported again whenever less than one of these times is left.
const DEADLINE_STAGES: [u64; 5] = [7 * DAY, 3 * DAY, DAY, 6 * HOUR, HOUR];

/// All that needs attention now. `history` has recorded the observation, and `now` is in unix seconds.
pub(crate) fn of(observation: &Observation, history: &History, now: u64) -> Vec<Finding> {
    let market = match &observation.market {
        Ok(market) => market,
        Err(reason) => return vec![unreadable_chain(reason)],
    };
    let mut findings = funds::of(market);
    for lease in &market.leases {
        findings.extend(leases::of(lease, history, market.now));
    }
    findings.extend(providers::of(market));
    findings.extend(market.succession.map(successor));
    findings.extend(market.announcements.iter().map(|(number, stage)| announcement(*number, stage)));
    findings.extend(services::of(&observation.services, market.now));
    findings.extend(vaults::of(&observation.vaults, now));
    findings
}

fn unreadable_chain(reason: &str) -> Finding {
    let text = format!("the chain cannot be read, so nothing is watched: {}", foreign(reason));
    let remedy = "Check this computer's connection, or name another RPC with --rpc".to_owned();
    let finding = Finding::new("chain".to_owned(), Kind::Chain, Subject::Chain, text, remedy);
    finding.with_severity(Severity::Critical).once_it_has_lasted()
}

/// It is reported again when users can move, since providers leave from then on.
fn successor(succession: Succession) -> Finding {
    let remedy = "docs/guides/next-market.md says what to move, and how".to_owned();
    let name = "market:successor".to_owned();
    let finding = Finding::new(name, Kind::Notice, Subject::Chain, succession.to_string(), remedy);
    finding.with_level(u64::from(succession.status == SuccessionStatus::Open))
}

fn announcement(number: u64, announced: &StageAnnouncement) -> Finding {
    let message = format!("governance has announced new contracts as the stage {:?}", announced.stage);
    let remedy = "read `iono admin stage list`, and leave before the notice ends if you distrust them";
    Finding::new(
        format!("market:announcement:{number}"),
        Kind::Notice,
        Subject::Chain,
        message,
        remedy.to_owned(),
    )
}

/// The level of a finding with a deadline: the number of stages that it has passed.
fn nearness(seconds_left: u64) -> u64 {
    DEADLINE_STAGES.iter().map(|stage| u64::from(seconds_left < *stage)).sum()
}

#[cfg(test)]
mod tests;
