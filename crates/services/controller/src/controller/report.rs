//! What a controller tells others: its status, its metrics and its readiness.

use iono_service_rules::{ReplicaState, State as RuleState};
use iono_telemetry::{Check, Health};
use iono_time::{DAY, unix_now};

use super::Controller;
use super::claim::Standing;
use super::replicas::Replica;
use crate::status::{ControllerStatus, FundsStatus, ReplicaStatus, State, Status, explain};
use crate::workload::version_name;

/// The owner is warned this long before the gateway's certificate ends.
const CERTIFICATE_WARNING_SECS: u64 = 7 * DAY;

/// The controller's status, but for the gateway's address.
pub(super) fn status(controller: &Controller, is_hosted: bool) -> Status {
    let Controller { description, decision, load, view, .. } = controller;
    let name = &description.name;
    let mut status = match decision {
        Some(decision) => {
            let state = decision.status.state;
            let message = explain(state, name, cause(controller, state).as_deref());
            Status::new(name, description.wallet, State::Known(state), message)
        }
        None => {
            let message = "The controller is starting.".to_owned();
            Status::new(name, description.wallet, State::Known(RuleState::Starting), message)
        }
    };
    if let Some(decision) = decision {
        status.also.clone_from(&decision.status.also);
        status.wanted = Some(decision.status.target);
    }
    status.version = Some(version_name(description.workload.version));
    status.has_version_answered = controller.releases.has_wanted_answered();
    status.revision.clone_from(&controller.revision);
    status.min = Some(description.replicas.min);
    status.max = Some(description.replicas.max);
    status.in_flight = Some(load.in_flight);
    status.waiting = Some(load.waiting);
    let ordering = controller.claim.standing() == Standing::Ours;
    status.controller = Some(ControllerStatus { pid: std::process::id(), hosted: is_hosted, ordering });
    let draining = controller.draining();
    for (id, replica) in controller.replicas.iter() {
        status.serving += u32::from(replica.is_serving() && !draining.contains(&id));
        status.replicas.push(replica_status(controller, id, replica));
    }
    status.funds = view.as_ref().map(|view| FundsStatus::new(&view.token, &view.key, view.wei));
    status.warnings = warnings(controller, &status.also);
    if let Some(settings) = &description.snapshots {
        status.snapshots = Some(controller.data.status(name, settings));
        status.warnings.extend(controller.data.warnings(description, settings));
    }
    status
}

fn replica_status(controller: &Controller, id: u64, replica: &Replica) -> ReplicaStatus {
    let decided = controller
        .decision
        .iter()
        .flat_map(|decision| &decision.status.replicas)
        .find(|known| known.id == id);
    // The rules list no replica while the chain is away.
    let observed = match replica.is_running() {
        true if replica.is_serving() => ReplicaState::Serving,
        true => ReplicaState::Down,
        false => ReplicaState::Ordered,
    };
    let now = controller.view.as_ref().map_or_else(unix_now, |view| view.now());
    ReplicaStatus {
        lease: id,
        state: decided.map_or(observed, |decided| decided.state).name().to_owned(),
        version: replica.version().map(version_name),
        in_flight: replica.in_flight(),
        problem: replica.problem().filter(|_| !controller.data.is_excused(id)),
        is_problem_lasting: replica.has_lasting_problem(),
        ..replica.order.as_ref().map(|order| ReplicaStatus::on_chain(order, now)).unwrap_or_default()
    }
}

/// The failure behind a state, if the controller knows one.
fn cause(controller: &Controller, state: RuleState) -> Option<String> {
    let causes = &controller.causes;
    match state {
        RuleState::ChainAway => causes.chain.clone(),
        RuleState::HandoverFails => controller.data.handover_obstacle(),
        RuleState::NoCapacity | RuleState::OrdersFail => causes.order.clone(),
        RuleState::VersionFailed | RuleState::RolledBack | RuleState::StartsFail => {
            let judged = controller.decision.as_ref().and_then(|decision| decision.status.problem);
            causes.workload.clone().or_else(|| judged.map(|problem| problem.describe().to_owned()))
        }
        _ => None,
    }
}

fn warnings(controller: &Controller, states: &[RuleState]) -> Vec<String> {
    let name = &controller.description.name;
    let is_trouble =
        |state: &&RuleState| State::Known(**state).needs_attention() || **state == RuleState::SharedProvider;
    let explained = |state: &RuleState| explain(*state, name, cause(controller, *state).as_deref());
    let mut warnings: Vec<String> = states.iter().filter(is_trouble).map(explained).collect();
    let causes = &controller.causes;
    warnings.extend(
        [&causes.claim, &causes.quote, &causes.change, &causes.description, &causes.disk]
            .into_iter()
            .flatten()
            .cloned(),
    );
    if controller.description.entrance.refuses_everybody() {
        warnings.push(format!(
            "The gateway has no API key, so it refuses all requests. `iono service api-key add {name} LABEL` makes one, \
             and `iono service api-key open {name}` serves everybody."
        ));
    }
    if let Some(certificate) = controller.gateway.certificate() {
        let ends_soon = certificate.not_after.is_some_and(|end| end < unix_now() + CERTIFICATE_WARNING_SECS);
        match certificate.problem {
            Some(problem) => warnings.push(format!("The gateway's certificate has a problem: {problem}")),
            None if certificate.not_after.is_none() => {
                warnings.push("The gateway has no certificate yet.".to_owned())
            }
            None if ends_soon => warnings.push("The gateway's certificate ends within a week.".to_owned()),
            None => {}
        }
    }
    warnings
}

/// The checks of `/readyz`, and the metrics.
pub(super) struct Monitoring {
    /// Whether a request would be answered.
    serving: Check,
    /// Whether the controller can keep the service as it is described.
    controlling: Check,
    /// Whether another controller is meant to hold the claim.
    serves_only: bool,
}

impl Monitoring {
    pub(super) fn new(health: &Health, serves_only: bool) -> Self {
        Self { serving: health.check("serving"), controlling: health.check("controlling"), serves_only }
    }

    pub(super) fn publish(&self, status: &Status) {
        // The first request wakes an idle service, and waits for it.
        let is_asleep = matches!(status.state, State::Known(RuleState::Idle | RuleState::Waking));
        if status.serving > 0 || is_asleep {
            self.serving.ok();
        } else {
            self.serving.fail("no replica serves");
        }
        let has_lost_claim = status.state == State::Known(RuleState::Superseded) && !self.serves_only;
        if status.state.needs_attention() || has_lost_claim {
            self.controlling.fail(status.message.clone());
        } else if let Some(failure) =
            status.snapshots.as_ref().and_then(|snapshots| snapshots.failure.clone())
        {
            self.controlling.fail(failure);
        } else {
            self.controlling.ok();
        }

        for state in RuleState::ALL {
            let applies = status.state == State::Known(state) || status.also.contains(&state);
            metrics::gauge!("iono_service_state", "state" => state.name()).set(u8::from(applies));
        }
        metrics::gauge!("iono_service_replicas_wanted").set(status.wanted.unwrap_or(0));
        metrics::gauge!("iono_service_replicas_serving").set(status.serving);
        metrics::gauge!("iono_service_leases").set(status.replicas.len() as f64);
        if let Some(taken_at) = status.snapshots.as_ref().and_then(|snapshots| snapshots.taken_at) {
            metrics::gauge!("iono_service_snapshot_timestamp_seconds").set(taken_at as f64);
        }
        if let Some(funds) = &status.funds {
            metrics::gauge!("iono_service_daily_limit_tokens").set(as_number(&funds.daily_limit));
            metrics::gauge!("iono_service_used_tokens").set(as_number(&funds.used));
            metrics::gauge!("iono_service_free_tokens").set(as_number(&funds.free));
            metrics::gauge!("iono_service_signer_ether").set(as_number(&funds.ether));
        }
    }
}

fn as_number(amount: &str) -> f64 {
    amount.parse().unwrap_or(f64::NAN)
}
