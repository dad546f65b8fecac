//! Collects the findings of an observation, each with its subject. Nothing here does I/O.
//!
//! Leases, jobs, services, vaults and functions bring their own findings, which their `status` commands show too.
//!
//! A finding is something that needs the tenant's attention. Its subject is what has to be read to tell whether the
//! finding still holds. A finding that is marked `once_it_has_lasted` is reported only after a grace period.

mod funds;
mod leases;
mod services;

use std::time::Duration;

use iono_bindings::StageAnnouncement;
use iono_client::succession::{Succession, SuccessionStatus};
use iono_health::{About, Finding, Kind, Severity};

pub(crate) use self::leases::of_end;
pub(crate) use self::services::past_outages;
use crate::history::History;
use crate::observation::{Function, Job, Market, Observation, Reading, Vault};
use crate::subject::Subject;

/// Findings with their subjects.
pub(crate) type Found = Vec<(Subject, Finding)>;

/// All that needs attention now. The caller must have recorded the observation in `history` before. A lease that
/// nothing will extend is reported at least `min_notice` before its end.
pub(crate) fn of(observation: &Observation, history: &History, min_notice: Duration) -> Found {
    let mut found = Vec::new();
    match &observation.market {
        Ok(market) => {
            found.extend(about(&Subject::Funds, funds::of(market)));
            found.extend(leases::of(
                market,
                observation.jobs.list().unwrap_or_default(),
                history,
                min_notice,
            ));
            found.extend(about(&Subject::Chain, of_governance(market)));
        }
        Err(reason) => found.push((Subject::Chain, unreadable_chain(reason))),
    }
    let leases = observation.market.as_ref().map(|market| market.leases.as_slice()).unwrap_or_default();
    let services = observation.services.list().unwrap_or_default();
    found.extend(services.iter().flat_map(|service| services::of(service, leases)));
    found.extend(observation.jobs.list().unwrap_or_default().iter().flat_map(of_job));
    found.extend(observation.vaults.list().unwrap_or_default().iter().flat_map(of_vault));
    found.extend(of_functions(&observation.functions, Subject::Function));
    found.extend(of_functions(&observation.budgets, Subject::FunctionBudgets));
    found.extend(unreadable_lists(observation));
    found
}

fn about(subject: &Subject, findings: impl IntoIterator<Item = Finding>) -> Found {
    findings.into_iter().map(|finding| (subject.clone(), finding)).collect()
}

fn of_job(job: &Job) -> Found {
    about(&Subject::Job(job.id.clone()), job.findings.clone().unwrap_or_default())
}

fn of_vault(vault: &Vault) -> Found {
    let subject =
        if vault.is_readable { Subject::VaultHealth(vault.fund) } else { Subject::Vault(vault.fund) };
    about(&subject, vault.findings.clone())
}

fn of_functions(functions: &Reading<Vec<Function>>, subject: fn(String) -> Subject) -> Found {
    let of_one = |function: &Function| about(&subject(function.name.clone()), function.findings.clone());
    functions.list().unwrap_or_default().iter().flat_map(of_one).collect()
}

fn unreadable_chain(reason: &str) -> Finding {
    let text = format!("it cannot be read, so only controllers on this computer are watched: {reason}");
    let remedy = "Check this computer's connection, or name another RPC with --rpc";
    let finding = About::new("chain", "the chain").finding(Kind::Chain, "", text, remedy);
    finding.with_severity(Severity::Critical).once_it_has_lasted()
}

fn unreadable_lists(observation: &Observation) -> Found {
    let Observation { services, jobs, vaults, functions, budgets, .. } = observation;
    let lists = [
        (services.failure(), Subject::Services, Kind::Service, "services", "`iono service ls`"),
        (jobs.failure(), Subject::Jobs, Kind::Job, "jobs", "`iono jobs list`"),
        (vaults.failure(), Subject::Vaults, Kind::Vault, "vaults", "`iono storage vaults`"),
        (functions.failure(), Subject::Functions, Kind::Function, "functions", "`iono fn show`"),
        (budgets.failure(), Subject::Budgets, Kind::Function, "budgets", "`iono fn show NAME`"),
    ];
    let mut found = Vec::new();
    for (failure, subject, kind, name, command) in lists {
        let Some(reason) = failure else { continue };
        let text = format!("they cannot be listed, so they are not watched: {reason}");
        let finding = About::new(name, format!("the {name}")).finding(
            kind,
            "",
            text,
            format!("{command} may say more"),
        );
        found.push((subject, finding.once_it_has_lasted()));
    }
    found
}

fn of_governance(market: &Market) -> Vec<Finding> {
    let about = About::new("market", "the market");
    let mut findings = Vec::from_iter(market.succession.map(|succession| successor(&about, succession)));
    findings.extend(market.announcements.iter().map(|(number, stage)| announcement(&about, *number, stage)));
    findings
}

/// The finding that the market has a successor. It is reported again when users can move, since providers leave from
/// then on.
fn successor(about: &About, succession: Succession) -> Finding {
    let remedy = "docs/guides/next-market.md says what to move, and how";
    let finding = about.finding(Kind::Notice, "successor", succession.to_string(), remedy);
    finding.worse_by(u64::from(succession.status == SuccessionStatus::Open))
}

fn announcement(about: &About, number: u64, announced: &StageAnnouncement) -> Finding {
    let text = format!("governance has announced new contracts as the stage {:?}", announced.stage);
    let remedy = "Read `iono admin stage list`, and leave before the notice ends if you distrust them";
    about.finding(Kind::Notice, &format!("announcement:{number}"), text, remedy)
}

#[cfg(test)]
mod tests;
