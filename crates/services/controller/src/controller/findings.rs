//! The findings of a running controller: the problems that its status reports to the owner, each with a remedy.

use std::time::Duration;

use alloy::primitives::U256;
use iono_health::Finding;
use iono_service_rules::health::Vitals;
use iono_service_rules::{Problem, State as RuleState, health};
use iono_time::{Timestamp, days};

use super::Controller;
use super::last_lines::with_last_lines;
use crate::status::{ReplicaStatus, Status};

/// The owner is warned this long before the gateway's certificate ends.
const CERTIFICATE_WARNING_TIME: Duration = days(7);

/// What the controller knows of the service's health now. `serving` is the number of replicas that get the gateway's
/// requests.
pub(super) fn vitals(controller: &Controller, serving: u32) -> Vitals {
    let decided = controller.decision.as_ref().map(|decision| &decision.status);
    Vitals::new(decided, serving, controller.description.replicas.min, controller.load.waiting > 0)
}

/// Adds the findings and the past outages to a status that has all else.
pub(super) fn add(controller: &Controller, vitals: &Vitals, serves_only: bool, status: &mut Status) {
    let description = &controller.description;
    let mut findings = Vec::from_iter(nothing_serves(controller, &status.replicas));
    // A controller that only serves as a further gateway never orders, so it is no problem that another one does.
    let states = vitals.states.iter().filter(|state| !serves_only || **state != RuleState::Superseded);
    findings.extend(states.filter_map(|state| of_state(controller, *state, status.first_end())));
    findings.extend(failed_steps(controller));
    findings.extend(tight_limit(controller, vitals));
    findings.extend(closed_gateway(controller));
    findings.extend(certificate(controller));
    if let Some(settings) = &description.snapshots {
        findings.extend(controller.data.findings(description, settings));
    }
    findings.into_iter().for_each(|finding| status.add(finding));
    status.outages = controller.outages.past().to_vec();
}

/// The failure behind a state, if the controller knows one.
pub(super) fn cause(controller: &Controller, state: RuleState) -> Option<String> {
    let causes = &controller.causes;
    match state {
        RuleState::ChainAway => causes.chain.clone(),
        RuleState::HandoverFails => controller.data.handover_obstacle(),
        RuleState::OutOfEther | RuleState::LowEther => {
            Some(format!("it has {}", controller.view.as_ref()?.gas.money))
        }
        RuleState::NoCapacity | RuleState::OrdersFail => causes.order.clone(),
        RuleState::VersionFailed | RuleState::RolledBack | RuleState::StartsFail => {
            let judged = controller.decision.as_ref().and_then(|decision| decision.status.problem);
            let reason = causes.workload.reason.as_deref().or(judged.map(Problem::describe))?;
            Some(with_last_lines(reason.to_owned(), causes.workload.last_lines.as_deref()))
        }
        _ => None,
    }
}

fn nothing_serves(controller: &Controller, replicas: &[ReplicaStatus]) -> Option<Finding> {
    let description = &controller.description;
    let problem =
        |replica: &ReplicaStatus| Some(format!("lease {}: {}", replica.lease, replica.problem.as_ref()?));
    let cause = replicas.iter().find_map(problem);
    let start_timeout = description.replicas.times.start;
    controller.outages.finding(&description.name, cause.as_deref(), start_timeout, Timestamp::now())
}

/// The finding about one of the service's states. `first_end` is when the paid time of the first replica ends.
fn of_state(controller: &Controller, state: RuleState, first_end: Option<u64>) -> Option<Finding> {
    let finding = health::of_state(&controller.description.name, state, cause(controller, state).as_deref())?;
    let Some(view) = &controller.view else { return Some(finding) };
    let deadline = match state {
        RuleState::KeyExpiring => view.key.limits.expires_at,
        _ => first_end.filter(|_| state.lets_replicas_run_out()),
    };
    Some(match deadline {
        Some(deadline) => finding.with_deadline(deadline, view.now().as_secs()),
        None => finding,
    })
}

fn failed_steps(controller: &Controller) -> Vec<Finding> {
    let name = &controller.description.name;
    let causes = &controller.causes;
    let failures = [
        ("claim", &causes.claim),
        ("quote", &causes.quote),
        ("transaction", &causes.change),
        ("description", &causes.description),
        ("disk", &causes.disk),
    ];
    let finding = |(topic, failure): (&str, &Option<String>)| {
        Some(health::warning(name, topic, failure.clone()?, health::where_to_look(name)))
    };
    failures.into_iter().filter_map(finding).collect()
}

/// The warning that the daily limit may not pay for a replacement. `up` checks the limit too, but the owner can lower
/// it or add replicas later, and prices change.
fn tight_limit(controller: &Controller, vitals: &Vitals) -> Option<Finding> {
    // During a replacement or an update, open orders and further leases hold a part of the limit for a short time.
    let is_settled = vitals.states.contains(&RuleState::Ready) || vitals.states.contains(&RuleState::Idle);
    let view = controller.view.as_ref().filter(|_| is_settled)?;
    let needed = U256::from(controller.order_cost?.reserve) + controller.description.terms.reserve;
    (view.key.left() < needed).then(|| {
        let name = &controller.description.name;
        let text = format!(
            "What is left of the daily limit does not cover an order, which needs {}, so a lost replica may not be replaced",
            view.token.show(needed)
        );
        let remedy = format!("`iono service up {name} --daily-limit AMOUNT` raises the limit");
        health::warning(name, "tight_limit", text, remedy)
    })
}

fn closed_gateway(controller: &Controller) -> Option<Finding> {
    let name = &controller.description.name;
    controller.description.listener.refuses_everybody().then(|| {
        let remedy = format!(
            "`iono service api-key add {name} LABEL` makes one, and `iono service api-key open {name}` serves everybody"
        );
        health::warning(name, "no_api_key", "The gateway has no API key, so it refuses all requests", remedy)
    })
}

fn certificate(controller: &Controller) -> Option<Finding> {
    let name = &controller.description.name;
    let certificate = controller.gateway.certificate()?;
    let now = Timestamp::now();
    let text = match (certificate.problem, certificate.not_after) {
        (Some(problem), _) => format!("The gateway's certificate has a problem: {problem}"),
        (None, None) => "The gateway has no certificate yet".to_owned(),
        (None, Some(end)) if Timestamp::from_secs(end) < now + CERTIFICATE_WARNING_TIME => {
            "The gateway's certificate ends within a week".to_owned()
        }
        (None, Some(_)) => return None,
    };
    let finding = health::warning(name, "certificate", text, health::where_to_look(name));
    Some(match certificate.not_after {
        Some(end) => finding.with_deadline(end, now.as_secs()),
        None => finding,
    })
}
