//! The findings of a service. Its status, its `/readyz`, `iono watch` and the portal all show this one list.
//!
//! A [`State`] says what the controller is doing, and only the most important one is shown. Whether anything serves, and
//! whether data was lost, does not depend on it: [`Outages`] and [`Losses`] keep track of those.
//!
//! A finding is something that needs the owner's attention. Its name joins the service and a matter, which is a short
//! word for what is wrong, as in `service:chat:data_lost`.

mod losses;
mod outages;

use iono_health::{About, Finding, Kind, Severity, capitalised};
use iono_time::Timestamp;

pub use self::losses::Losses;
pub use self::outages::{Outage, Outages};
use crate::decision::Status;
use crate::state::State;

/// The matter of the finding that no replica answers visitors.
pub const NOTHING_SERVES: &str = "nothing_serves";
/// The matter of the finding that writes are lost.
pub const DATA_LOST: &str = "data_lost";
/// The matter of the finding that no controller answers.
pub const NO_CONTROLLER: &str = "no_controller";
/// The matters of all [`warning`]s begin with this.
pub const WARNINGS: &str = "warnings";
/// The topic of the [`warning`] that a snapshot or a restore has failed.
pub const SNAPSHOT_FAILED: &str = "snapshot_failed";

/// What a controller knows of its service at one moment.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Vitals {
    /// All states that apply.
    pub states: Vec<State>,
    /// Number of replicas that get the gateway's requests.
    pub serving: u32,
    /// Whether a replica should serve.
    pub is_needed: bool,
}

/// The findings that make the checks of a controller's `/readyz` fail.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Readiness<'a> {
    /// Why a request would not be answered.
    pub serving: Option<&'a Finding>,
    /// Why the controller cannot keep the service as it is described.
    pub controlling: Option<&'a Finding>,
    /// Which lost writes the owner has not acknowledged.
    pub data: Option<&'a Finding>,
}

impl Vitals {
    /// The vitals after the decision whose status is `decided`, which is `None` before a controller's first decision. A
    /// controller that cannot act does not follow the load, so its target alone does not tell whether a replica is
    /// needed.
    #[must_use]
    pub fn new(decided: Option<&Status>, serving: u32, min_replicas: u32, has_requests: bool) -> Self {
        let Some(decided) = decided else {
            return Self { states: vec![State::Starting], serving, is_needed: true };
        };
        let states = [decided.state].into_iter().chain(decided.also.iter().copied()).collect();
        let is_wanted = decided.target > 0 || min_replicas > 0 || has_requests;
        Self { states, serving, is_needed: is_wanted && decided.state != State::Ended }
    }

    /// Whether visitors get no answer.
    #[must_use]
    pub fn is_down(&self) -> bool {
        self.is_needed && self.serving == 0
    }

    fn is_waking(&self) -> bool {
        self.states.contains(&State::Waking)
    }
}

impl<'a> Readiness<'a> {
    /// Sorts the findings of a service with these vitals.
    #[must_use]
    pub fn of(service: &str, findings: &'a [Finding], vitals: &Vitals) -> Self {
        let find = |matter: &str| find(findings, service, matter);
        let mut obstacles = vitals.states.iter().filter(|state| !is_advisory(**state));
        let of_state = obstacles.find_map(|state| find(state.name()));
        Self {
            // The first request wakes an idle service, and waits for it.
            serving: find(NOTHING_SERVES).filter(|_| !vitals.is_waking()),
            controlling: of_state.or_else(|| find(&format!("{WARNINGS}:{SNAPSHOT_FAILED}"))),
            data: find(DATA_LOST),
        }
    }
}

/// A service as findings name it.
#[must_use]
pub fn about(service: &str) -> About {
    About::new(format!("service:{service}"), format!("service {service}"))
}

/// A service's finding about a matter.
#[must_use]
pub fn find<'a>(findings: &'a [Finding], service: &str, matter: &str) -> Option<&'a Finding> {
    let name = about(service).name_of(matter);
    findings.iter().find(|finding| finding.name == name)
}

/// The finding about a state, unless the controller deals with that by itself.
#[must_use]
pub fn of_state(service: &str, state: State, cause: Option<&str>) -> Option<Finding> {
    if !state.needs_attention() && !matches!(state, State::Superseded | State::SharedProvider) {
        return None;
    }
    let remedy = state.advice(service).map_or_else(|| where_to_look(service), |advice| capitalised(&advice));
    let finding =
        about(service).finding(Kind::Service, state.name(), with_cause(state.sentence(), cause), remedy);
    let is_critical = matches!(state, State::KeyRevoked | State::KeyExpired | State::VersionFailed);
    Some(finding.critical_if(is_critical).once_it_has_lasted())
}

/// The finding that no replica answers visitors.
#[must_use]
pub fn nothing_serves(service: &str, cause: Option<&str>) -> Finding {
    let text = with_cause("No replica serves, so visitors get no answer.", cause);
    let finding = about(service).finding(Kind::Service, NOTHING_SERVES, text, where_to_look(service));
    finding.with_severity(Severity::Critical).once_it_has_lasted()
}

/// The finding that no controller answers.
pub fn no_controller(service: &str, text: impl Into<String>, remedy: impl Into<String>) -> Finding {
    let finding = about(service).finding(Kind::Service, NO_CONTROLLER, text, remedy);
    finding.with_severity(Severity::Critical).once_it_has_lasted()
}

/// The start of the outage of a service whose controller has stopped. `last_findings` are from the status that the
/// controller wrote last, at `written_at`. The gateway stops with its controller, so the outage began then, unless
/// those findings show an earlier start.
#[must_use]
pub fn unattended_since(service: &str, last_findings: &[Finding], written_at: Timestamp) -> Timestamp {
    let since = find(last_findings, service, NOTHING_SERVES).and_then(|finding| finding.since);
    since.map_or(written_at, Timestamp::from_secs)
}

/// Any other finding of a service.
pub fn warning(service: &str, topic: &str, text: impl Into<String>, remedy: impl Into<String>) -> Finding {
    about(service).finding(Kind::Service, &format!("{WARNINGS}:{topic}"), text, remedy).once_it_has_lasted()
}

/// The remedy of a finding for which there is no better one.
#[must_use]
pub fn where_to_look(service: &str) -> String {
    format!("`iono service status {service}` and `iono service logs {service} --controller` say more")
}

/// A sentence, followed by its cause if one is known.
#[must_use]
pub fn with_cause(sentence: &str, cause: Option<&str>) -> String {
    match cause {
        Some(cause) => format!("{sentence} The cause: {}.", cause.trim_end_matches('.')),
        None => sentence.to_owned(),
    }
}

/// Whether the controller still does all its work in this state.
fn is_advisory(state: State) -> bool {
    matches!(state, State::LowEther | State::KeyExpiring | State::SharedProvider)
}
