//! How a service is doing, as commands show it.

use std::fmt;

use alloy::primitives::Address;
use iono_client::Result;
use iono_client::spending_keys::{GasBalance, GasTokens, KeyState};
use iono_client::token::Token;
use iono_health::{Finding, Kind, Severity};
use iono_service_rules::health::{NOTHING_SERVES, Outage, WARNINGS};
use iono_service_rules::{ReplicaState, State as RuleState, health};
use iono_time::{MINUTE, Timestamp, unix_now};
use schemars::JsonSchema;
use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};

use crate::daily_cost::DailyCost;
use crate::orders::{Order, Stage};
use crate::stored;

/// The state of a replica that no controller probes.
const UNKNOWN_STATE: &str = "unknown";

/// How a service is doing. What only a controller knows is `None` without one.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Service")]
pub struct Status {
    /// The version of this format.
    pub format: u32,
    /// The service's name.
    pub name: String,
    /// The escrow wallet of its spending key.
    pub wallet: u64,
    /// The most important state that applies.
    #[schemars(with = "String")]
    pub state: State,
    /// The other states that apply.
    #[schemars(with = "Vec<String>")]
    pub also: Vec<RuleState>,
    /// What the state means, and what to do about it.
    pub message: String,
    /// The gateway's address.
    pub url: Option<String>,
    /// The version that should run.
    pub version: Option<String>,
    /// Whether a replica of that version has answered.
    pub has_version_answered: bool,
    /// The revision of the description that the controller follows.
    pub revision: Option<String>,
    /// The minimum number of replicas.
    pub min: Option<u32>,
    /// The maximum number of replicas.
    pub max: Option<u32>,
    /// The number of replicas that the load asks for.
    pub wanted: Option<u32>,
    /// The number of replicas that get the gateway's requests.
    pub serving: u32,
    /// The number of requests that replicas are answering.
    pub in_flight: Option<usize>,
    /// The number of requests that wait for a replica.
    pub waiting: Option<usize>,
    /// The controller that has written this status.
    pub controller: Option<ControllerStatus>,
    /// The lease in which the controller runs.
    pub host_lease: Option<u64>,
    /// The open orders and leases.
    pub replicas: Vec<ReplicaStatus>,
    /// What the spending key can spend.
    pub funds: Option<FundsStatus>,
    /// What a day costs at present.
    #[serde(default)]
    pub daily_cost: Option<DailyCost>,
    /// The snapshots of a service with persistent volumes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub snapshots: Option<SnapshotStatus>,
    /// All that needs the owner's attention, whatever the state is.
    #[serde(default)]
    pub findings: Vec<Finding>,
    /// Those findings that the message does not tell, as sentences.
    pub warnings: Vec<String>,
    /// The times of a minute or more in which no replica served, if they have ended within a day.
    #[serde(default)]
    pub outages: Vec<Outage>,
    /// When this status was written, in unix seconds.
    pub written_at: u64,
}

/// The state of a service.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum State {
    /// No controller can be reached from here.
    NoController,
    /// A controller reports this, or the chain shows it.
    #[serde(untagged)]
    Known(RuleState),
}

/// The snapshots of a service with persistent volumes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SnapshotStatus {
    /// The name of the vault that stores the snapshots.
    pub vault: String,
    /// The seconds between two snapshots.
    pub every_secs: u64,
    /// The name of the latest snapshot.
    pub latest: Option<String>,
    /// When the latest snapshot was taken, in unix seconds.
    pub taken_at: Option<u64>,
    /// The lease that has the service's data.
    pub primary: Option<u64>,
    /// What the controller is doing with the data.
    pub activity: Option<String>,
    /// Why the last snapshot or restore has failed, or the vault cannot be used.
    pub failure: Option<String>,
}

/// A running controller.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ControllerStatus {
    /// The id of the controller's process.
    pub pid: u32,
    /// Whether the controller runs in a lease.
    pub hosted: bool,
    /// Whether the controller holds the service's claim. Any other controller only passes on requests.
    pub ordering: bool,
}

/// An open order or lease of a service.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "ServiceReplica")]
pub struct ReplicaStatus {
    /// The number of the order and of its lease.
    pub lease: u64,
    /// The provider that has won the order.
    pub provider: Option<u32>,
    /// What the replica is doing, or `unknown` if no controller probes it.
    pub state: String,
    /// The version that the replica runs.
    pub version: Option<String>,
    /// The number of requests that the replica is answering.
    pub in_flight: Option<usize>,
    /// The end of the replica's paid time, in unix seconds.
    pub ends_at: Option<u64>,
    /// The paid time that is left by the chain's clock, rounded down to minutes.
    pub seconds_left: Option<u64>,
    /// The replica's price, in whole tokens an hour.
    pub rate_per_hour: Option<String>,
    /// Why the replica does not serve.
    pub problem: Option<String>,
    /// Whether the replica's provider names a problem that waiting will hardly mend, such as a missing image.
    pub is_problem_lasting: bool,
}

/// What a spending key can spend. The amounts are in whole tokens.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FundsStatus {
    /// The token's symbol.
    pub token: String,
    /// The most that may be locked in 24 hours.
    pub daily_limit: String,
    /// What counts against the daily limit now.
    pub used: String,
    /// The free balance of the key's escrow account.
    pub free: String,
    /// The account that orders. A revoked key has none.
    #[schemars(with = "Option<String>")]
    pub signer: Option<Address>,
    /// The ether that the signer has for gas.
    pub ether: String,
    /// The tokens that the signer has for gas, on a market whose paymaster takes a token.
    #[serde(default)]
    pub gas_tokens: Option<GasTokens>,
    /// Whether the signer has no ether, and a sponsor pays its gas.
    #[serde(default)]
    pub is_gas_sponsored: bool,
}

impl Status {
    pub(crate) fn new(name: &str, wallet: u64, state: State, message: String) -> Self {
        Self {
            format: stored::FORMAT,
            name: name.to_owned(),
            wallet,
            state,
            also: Vec::new(),
            message,
            url: None,
            version: None,
            has_version_answered: false,
            revision: None,
            min: None,
            max: None,
            wanted: None,
            serving: 0,
            in_flight: None,
            waiting: None,
            controller: None,
            host_lease: None,
            replicas: Vec::new(),
            funds: None,
            daily_cost: None,
            snapshots: None,
            findings: Vec::new(),
            warnings: Vec::new(),
            outages: Vec::new(),
            written_at: unix_now(),
        }
    }

    /// Reads the content of a controller's status file.
    pub fn from_json(bytes: &[u8]) -> Result<Self> {
        #[derive(Deserialize)]
        struct Probe {
            findings: Option<IgnoredAny>,
        }

        let what = "the controller's status";
        let mut status: Self = stored::decode(bytes, what)?;
        if stored::decode::<Probe>(bytes, what)?.findings.is_none() {
            status.findings = status.findings_of_released_controller();
        }
        Ok(status)
    }

    /// Its finding about a matter, such as [`health::DATA_LOST`].
    pub fn finding(&self, matter: &str) -> Option<&Finding> {
        health::find(&self.findings, &self.name, matter)
    }

    /// Adds a finding, and its warning unless the message says the same.
    pub fn add(&mut self, finding: Finding) {
        let about = health::about(&self.name);
        let is_state = finding.name == about.name_of(&self.state.to_string());
        let is_usual_start =
            finding.name == about.name_of(NOTHING_SERVES) && finding.severity == Severity::Info;
        if !is_state && !is_usual_start {
            self.warnings.push(finding.explanation());
        }
        self.findings.push(finding);
    }

    /// Says why no controller answers, in place of any earlier reason.
    pub fn explain_missing_controller(&mut self, text: &str, remedy: &str, now: u64) {
        let mut finding = health::no_controller(&self.name, text, remedy);
        if let Some(first_end) = self.first_end() {
            finding = finding.with_deadline(first_end, now);
        }
        self.message = finding.explanation();
        self.findings.retain(|earlier| earlier.name != finding.name);
        self.findings.insert(0, finding);
    }

    /// The running replica that has the data, or else the oldest that serves, or else the oldest.
    pub fn main_replica(&self) -> Option<u64> {
        let primary = self.snapshots.as_ref().and_then(|snapshots| snapshots.primary);
        let running = self.replicas.iter().filter(|replica| replica.ends_at.is_some());
        let rank =
            |replica: &&ReplicaStatus| (Some(replica.lease) != primary, !replica.is_serving(), replica.lease);
        running.min_by_key(rank).map(|replica| replica.lease)
    }

    /// When the paid time of the first replica ends, in unix seconds.
    pub(crate) fn first_end(&self) -> Option<u64> {
        self.replicas.iter().filter_map(|replica| replica.ends_at).min()
    }

    /// Derives findings for a status file that has none. A controller of release 0.4.0 writes only states and warnings.
    fn findings_of_released_controller(&self) -> Vec<Finding> {
        let State::Known(state) = self.state else { return Vec::new() };
        let name = &self.name;
        let is_needed = state != RuleState::Ended && self.wanted != Some(0);
        let is_down = is_needed && self.serving == 0;
        let mut findings = Vec::from_iter(is_down.then(|| health::nothing_serves(name, None)));
        if let Some(mut finding) = health::of_state(name, state, None) {
            finding.text.clone_from(&self.message);
            finding.remedy = health::where_to_look(name);
            findings.push(finding);
        }
        if !self.warnings.is_empty() {
            let text = self.warnings.join(" ");
            let finding =
                health::about(name).finding(Kind::Service, WARNINGS, text, health::where_to_look(name));
            findings.push(finding.worse_by(self.warnings.len() as u64).once_it_has_lasted());
        }
        findings
    }
}

impl State {
    /// The state after `iono service down`.
    pub const ENDED: Self = Self::Known(RuleState::Ended);

    /// Whether a controller that reports it may have been replaced, so that it does not speak for its service.
    pub fn may_be_replaced(self) -> bool {
        matches!(self, Self::Known(RuleState::Superseded | RuleState::KeyRevoked))
    }

    /// Whether the state lasts until the owner acts.
    pub fn needs_owner(self) -> bool {
        match self {
            Self::NoController => true,
            Self::Known(state) => state.needs_owner(),
        }
    }

    /// Whether the owner should hear of the state.
    pub fn needs_attention(self) -> bool {
        match self {
            Self::NoController => true,
            Self::Known(state) => state.needs_attention(),
        }
    }
}

impl fmt::Display for State {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NoController => f.write_str("no_controller"),
            Self::Known(state) => f.write_str(state.name()),
        }
    }
}

/// What a state means, its cause if one is known, and what to do about it.
pub(crate) fn explain(state: RuleState, service: &str, cause: Option<&str>) -> String {
    let meaning = health::with_cause(state.sentence(), cause);
    match state.advice(service) {
        Some(advice) => format!("{meaning} What to do: {advice}."),
        None => meaning,
    }
}

impl ReplicaStatus {
    /// Whether the replica answers, and is meant to stay.
    pub fn is_serving(&self) -> bool {
        self.state == ReplicaState::Serving.name()
    }

    /// What the chain says of a replica.
    pub(crate) fn on_chain(order: &Order, now: Timestamp) -> Self {
        let mut status = Self { lease: order.id.0, state: UNKNOWN_STATE.to_owned(), ..Self::default() };
        status.provider = order.provider().map(|id| id.0);
        if let Stage::Running(words) = &order.stage {
            status.ends_at = Some(words.end);
            // The time is rounded down to minutes. Otherwise it would change each second, and an idle controller would
            // write its status as often.
            status.seconds_left = Some(words.end.saturating_sub(now.as_secs()) / MINUTE * MINUTE);
            status.rate_per_hour = Some(words.rate().hourly());
        }
        status
    }
}

impl FundsStatus {
    /// Describes what a spending key can spend. `gas` is that of the key's signer, if it has one.
    pub(crate) fn new(token: &Token, key: &KeyState, gas: Option<&GasBalance>) -> Self {
        let money = gas.map(|gas| gas.money.clone()).unwrap_or_default();
        Self {
            token: token.symbol.clone(),
            daily_limit: token.plain(key.limits.daily),
            used: token.plain(key.used),
            free: token.plain(key.free),
            signer: key.signer,
            ether: money.short_ether(),
            gas_tokens: money.gas_tokens(),
            is_gas_sponsored: gas.is_some_and(GasBalance::is_sponsored),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_status_of_a_released_controller_gets_findings() {
        let mut status = Status::new("chat", 1, State::Known(RuleState::RolledBack), String::new());
        status.warnings.push("The ether ends.".to_owned());
        let mut file = serde_json::to_value(&status).unwrap();
        assert_eq!(Status::from_json(file.to_string().as_bytes()).unwrap(), status);

        file.as_object_mut().unwrap().retain(|field, _| field != "findings" && field != "outages");
        let read = Status::from_json(file.to_string().as_bytes()).unwrap();
        let names: Vec<&str> = read.findings.iter().map(|finding| finding.name.as_str()).collect();
        assert_eq!(
            names,
            ["service:chat:nothing_serves", "service:chat:rolled_back", "service:chat:warnings"]
        );
        assert_eq!(read.warnings, status.warnings);
    }

    #[test]
    fn each_state_is_its_name_in_json() {
        for state in RuleState::ALL.into_iter().map(State::Known).chain([State::NoController]) {
            let json = serde_json::to_string(&state).unwrap();
            assert_eq!(json, format!("\"{state}\""));
            assert_eq!(serde_json::from_str::<State>(&json).unwrap(), state);
        }
    }
}
