//! What the controller knows of each order of its service: from the chain, from the provider and from the gateway.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use iono_bindings::LeaseWords;
use iono_gateway::{self as gateway, Health as ProbedHealth, ReplicaId};
use iono_lease_api::{Client as ApiClient, SaltedManifest};
use iono_manifest::LeaseManifest;
use iono_primitives::{CloseReason, LeaseId, ProviderId, Rate};
use iono_service_rules::volume_handover::{Activity, Member};
use iono_service_rules::{
    self as rules, Decision, EndCause, Health, Phase, Problem, ReplicaState, Rollout, Version,
};
use iono_time::{HOUR, Timestamp, machine_unix_now};
use serde::{Deserialize, Serialize};

use super::link::{KeptLink, Route};
use super::order::PlacedOrder;
use super::releases::Releases;
use super::replica_steps::{Lookup, ProviderReport};
use super::view::View;
use crate::description::Description;
use crate::in_place;
use crate::orders::{Order, Stage};
use crate::signers::SignerSecret;
use crate::workload::{Target, UNKNOWN_VERSION};

/// An order that has ended is read for this long, since a reorganisation of the chain could bring it back.
const WATCH_AFTER_END: Duration = Duration::from_mins(15);
/// The rules close a replica of an unknown version, so one lookup that finds no manifest is not enough to call it that.
const MAX_FRUITLESS_LOOKUPS: u32 = 2;

/// What is enough to serve from a replica while the chain is away.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Facts {
    /// The replica's version, and the port that gets that version's requests.
    identity: Option<(Version, Target)>,
    route: Option<Route>,
    is_running: bool,
}

/// One order of the service.
#[derive(Default)]
pub(super) struct Replica {
    facts: Facts,
    /// The replica's order, as the chain has shown it last.
    pub(super) order: Option<Order>,
    /// The provider to which this run has sent the order as a direct order.
    chosen_provider: Option<ProviderId>,
    /// Whether the chosen provider has let the direct order become void.
    is_declined: bool,
    ended_at: Option<Instant>,
    /// The number of lookups that have found no manifest of the service.
    fruitless_lookups: u32,
    /// Whether its provider has not answered the latest question.
    is_provider_silent: bool,
    /// Whether this run knows that its provider has got the manifest.
    is_delivered: bool,
    /// Its manifest, and the number of changes that the lease had when that was looked up.
    agreed: Option<(SaltedManifest, u16)>,
    /// How far the provider has come in applying the agreed manifest.
    rollout: Rollout,
    /// Whether the provider had all images of the agreed manifest before the update.
    has_images: bool,
    /// When this run has seen the agreed manifest replace another, in unix seconds. Earlier lines of its log are not
    /// about it.
    pub(super) updated_at: Option<u64>,
    link: Option<KeptLink>,
    /// The port for which the replica's link was made.
    linked_target: Option<Target>,
    probed: Option<gateway::ReplicaStatus>,
    /// The provider's latest answer since the replica has last served.
    report: Option<ProviderReport>,
    /// What its containers have printed last, since it has last served.
    last_lines: Option<String>,
}

/// The orders of a service that are live, or have ended a short time ago.
pub(super) struct Replicas {
    by_id: BTreeMap<LeaseId, Replica>,
    orders_read: u64,
}

impl Replica {
    pub(super) fn version(&self) -> Option<Version> {
        self.facts.identity.as_ref().map(|(version, _)| *version)
    }

    pub(super) fn provider(&self) -> Option<ProviderId> {
        self.order.as_ref().and_then(Order::provider)
    }

    /// The provider of its lease, or the only one that may take its order.
    pub(super) fn expected_provider(&self) -> Option<ProviderId> {
        self.provider().or(self.chosen_provider)
    }

    pub(super) fn is_running(&self) -> bool {
        self.facts.is_running
    }

    pub(super) fn is_serving(&self) -> bool {
        self.probed.as_ref().is_some_and(|probed| probed.health.is_serving())
    }

    pub(super) fn has_route(&self) -> bool {
        self.facts.route.is_some()
    }

    pub(super) fn in_flight(&self) -> Option<usize> {
        self.probed.as_ref().map(|probed| probed.in_flight)
    }

    pub(super) fn lease_api(&self) -> Option<ApiClient> {
        self.link.as_ref()?.link.client()
    }

    /// Whether its provider says that it has lost the manifest.
    pub(super) fn has_lost_manifest(&self) -> bool {
        self.report.as_ref().is_some_and(|report| report.has_lost_manifest)
    }

    /// The number of changes of its lease's manifest and terms, as the chain counts them.
    pub(super) fn manifest_changes(&self) -> Option<u16> {
        match &self.order.as_ref()?.stage {
            Stage::Running(words) => Some(words.manifest_version),
            _ => None,
        }
    }

    /// What its running lease costs.
    pub(super) fn rate(&self) -> Option<Rate> {
        match &self.order.as_ref()?.stage {
            Stage::Running(words) => Some(words.rate()),
            _ => None,
        }
    }

    /// The manifest that the chain names for its lease, if that was looked up since its last change.
    pub(super) fn agreed_manifest(&self) -> Option<&LeaseManifest> {
        let (manifest, changes) = self.agreed.as_ref()?;
        (self.manifest_changes() == Some(*changes)).then(|| manifest.manifest())
    }

    pub(super) fn has_unread_manifest(&self) -> bool {
        self.manifest_changes().is_some() && self.agreed_manifest().is_none()
    }

    pub(super) fn may_find_manifest(&self) -> bool {
        self.fruitless_lookups < MAX_FRUITLESS_LOOKUPS
    }

    /// How far its provider has come with its manifest, if that is known.
    pub(super) fn rollout(&self) -> Option<Rollout> {
        self.agreed_manifest().map(|_| self.rollout)
    }

    /// Whether its link leads to the port of an earlier version.
    pub(super) fn has_outdated_link(&self) -> bool {
        let target = self.facts.identity.as_ref().map(|(_, target)| target);
        self.link.is_some() && self.linked_target.as_ref() != target
    }

    fn note_rollout(&mut self, report: &ProviderReport) {
        let is_open = self.rollout().is_some_and(|rollout| rollout != Rollout::Done);
        let Some((agreed, _)) = self.agreed.as_ref().filter(|_| is_open) else { return };
        self.rollout = match report.manifest_hash {
            None => Rollout::Unknown,
            Some(hash) if hash != agreed.hash() => Rollout::Unsent,
            // A container that takes long to stop looks like one that waits for a download, and must get no requests.
            Some(_) if report.rollout == Rollout::Fetching && self.has_images => {
                Rollout::Starting(Problem::NoAnswer)
            }
            Some(_) => report.rollout,
        };
        // What the log has so far is from the containers that the update replaces.
        if matches!(self.rollout, Rollout::Unsent | Rollout::Fetching) {
            self.updated_at = self.updated_at.map(|_| machine_unix_now());
        }
    }

    fn identify(&mut self, version: Version, releases: &Releases) {
        if self.version() != Some(version) {
            self.facts.identity = Some((version, releases.of(version).workload.target.clone()));
        }
    }

    pub(super) fn needs_delivery(&self) -> bool {
        self.version().is_some() && (!self.is_delivered || self.has_lost_manifest())
    }

    /// Why the replica does not serve. Its provider knows more than the probes do.
    pub(super) fn problem(&self) -> Option<String> {
        let probed = match &self.probed.as_ref()?.health {
            ProbedHealth::Healthy | ProbedHealth::Busy => return None,
            ProbedHealth::Starting { reason } => reason.as_ref(),
            ProbedHealth::FailsProbes { reason } | ProbedHealth::FailsRequests { reason } => Some(reason),
        };
        self.report.as_ref().and_then(|report| report.message.as_ref()).or(probed).cloned()
    }

    pub(super) fn last_lines(&self) -> Option<&str> {
        self.last_lines.as_deref()
    }

    /// Its provider's latest answer, if it has containers that should serve and do not.
    pub(super) fn report_of_failure(&self) -> Option<&ProviderReport> {
        let runs_earlier_version =
            self.updated_at.is_some() && !matches!(self.rollout, Rollout::Starting(_) | Rollout::Done);
        if runs_earlier_version {
            return None;
        }
        let has_started = |report: &&ProviderReport| report.manifest_hash.is_some() && !report.awaits_restore;
        self.report.as_ref().filter(has_started).filter(|_| !self.is_serving() || self.has_lasting_problem())
    }

    pub(super) fn has_lasting_problem(&self) -> bool {
        self.report.as_ref().is_some_and(|report| report.is_cut || report.problem != Problem::NoAnswer)
    }

    fn activity(&self) -> Activity {
        match &self.report {
            _ if self.is_serving() => Activity::Serving,
            _ if self.is_provider_silent => Activity::Unreachable,
            Some(report) if report.awaits_restore => Activity::AwaitingRestore,
            _ => Activity::NotServing,
        }
    }

    fn has_run(&self) -> bool {
        self.is_serving() || self.report.as_ref().is_some_and(|report| report.has_run)
    }

    fn health(&self) -> Health {
        match &self.report {
            _ if self.is_serving() => Health::Serving,
            // The rules then give it up, and do not blame the version.
            Some(report) if report.is_cut => Health::Unreachable,
            Some(report) => Health::NotServing(report.problem),
            None => Health::Unreachable,
        }
    }

    fn lease(&self, words: &LeaseWords, view: &View) -> rules::Lease {
        let has_notice = view.draining_providers.contains(&ProviderId(words.provider));
        let is_rate_allowed = view.key.limits.max_rate.is_none_or(|highest| words.rate() <= highest);
        let hourly_cost = words.rate().extension_cost(0, HOUR, words.decimals, words.payer_fee);
        let ends_at = Timestamp::from_secs(words.end);
        let started_at = ends_at - Duration::from_secs(words.duration.into());
        rules::Lease {
            provider: ProviderId(words.provider),
            age: view.now().saturating_duration_since(started_at),
            time_left: ends_at.saturating_duration_since(view.now()),
            // The cost of an hour is rounded down.
            hourly_cost: hourly_cost.saturating_to::<u128>().saturating_add(1),
            can_extend: is_rate_allowed && !has_notice,
            has_notice,
            health: self.health(),
            requests: u32::try_from(self.in_flight().unwrap_or(0)).unwrap_or(u32::MAX),
            rollout: self.rollout,
            takes_wanted: false,
            takes_fallback: false,
        }
    }
}

impl Replicas {
    pub(super) fn new(saved: BTreeMap<LeaseId, Facts>, orders_read: u64) -> Self {
        let by_id =
            saved.into_iter().map(|(id, facts)| (id, Replica { facts, ..Replica::default() })).collect();
        Self { by_id, orders_read }
    }

    pub(super) fn orders_read(&self) -> u64 {
        self.orders_read
    }

    pub(super) fn facts(&self) -> BTreeMap<LeaseId, Facts> {
        self.iter().map(|(id, replica)| (id, replica.facts.clone())).collect()
    }

    /// The orders that the next read of the chain has to look at.
    pub(super) fn watched(&self) -> Vec<LeaseId> {
        self.by_id.keys().copied().collect()
    }

    /// The replicas that have not ended, with their numbers.
    pub(super) fn iter(&self) -> impl Iterator<Item = (LeaseId, &Replica)> {
        self.by_id
            .iter()
            .filter(|(_, replica)| replica.ended_at.is_none())
            .map(|(id, replica)| (*id, replica))
    }

    pub(super) fn get(&self, id: LeaseId) -> Option<&Replica> {
        self.by_id.get(&id).filter(|replica| replica.ended_at.is_none())
    }

    pub(super) fn update(&mut self, view: &View) {
        self.orders_read = view.order_count;
        for id in view.searched.iter().filter(|id| view.orders.iter().all(|order| order.id != **id)) {
            // A reorganisation has taken the order away. It may be back under another number, so the list is read again.
            self.by_id.remove(id);
            self.orders_read = view.order_count.saturating_sub(1);
        }
        for order in &view.orders {
            let is_live = order.is_live(view.now());
            if !is_live && !self.by_id.contains_key(&order.id) {
                continue;
            }
            let replica = self.by_id.entry(order.id).or_default();
            replica.order = Some(order.clone());
            replica.facts.is_running = is_live && matches!(order.stage, Stage::Running(_));
            replica.ended_at = if is_live { None } else { replica.ended_at.or_else(|| Some(Instant::now())) };
        }
        self.by_id.retain(|_, replica| replica.ended_at.is_none_or(|at| at.elapsed() < WATCH_AFTER_END));
    }

    /// Takes the result of a lookup of a replica's manifest. `changes` are the [`Replica::manifest_changes`] at the
    /// beginning of the lookup.
    pub(super) fn note_lookup(
        &mut self,
        id: LeaseId,
        changes: Option<u16>,
        lookup: Lookup,
        releases: &Releases,
    ) {
        let Some(replica) = self.by_id.get_mut(&id) else { return };
        match lookup {
            Lookup::Found(version, manifest) => {
                replica.identify(version, releases);
                replica.fruitless_lookups = 0;
                // A new rate counts as a change too, and leaves the manifest as it is.
                let earlier = replica.agreed.as_ref().map(|(earlier, _)| earlier);
                if earlier.is_none_or(|earlier| earlier.hash() != manifest.hash()) {
                    replica.rollout = Rollout::Unknown;
                    replica.updated_at = earlier.map(|_| machine_unix_now());
                    replica.last_lines = None;
                    replica.has_images = earlier.is_some_and(|earlier| {
                        in_place::needs_no_download(earlier.manifest(), manifest.manifest())
                    });
                }
                replica.agreed = changes.map(|changes| (*manifest, changes));
            }
            Lookup::NoManifest => replica.fruitless_lookups = replica.fruitless_lookups.saturating_add(1),
            Lookup::NoAnswer => {}
        }
    }

    /// Adds an order that the controller has just placed.
    pub(super) fn add_own(&mut self, order: PlacedOrder, version: Version, releases: &Releases) {
        let replica = self.by_id.entry(order.id).or_default();
        replica.chosen_provider = order.provider;
        replica.identify(version, releases);
    }

    /// The providers that have let a direct order become void since the last call.
    pub(super) fn take_declines(&mut self) -> Vec<ProviderId> {
        let mut providers = Vec::new();
        for replica in self.by_id.values_mut().filter(|replica| !replica.is_declined) {
            let is_void = replica.order.as_ref().is_some_and(|order| matches!(order.stage, Stage::Void));
            if is_void && let Some(provider) = replica.chosen_provider {
                replica.is_declined = true;
                providers.push(provider);
            }
        }
        providers
    }

    /// The providers that have a replica, and do not answer.
    pub(super) fn silent_providers(&self) -> Vec<ProviderId> {
        let silent = self.iter().filter(|(_, replica)| replica.is_provider_silent);
        silent.filter_map(|(_, replica)| replica.provider()).collect()
    }

    /// Whether there are running replicas, and nothing is heard of any of them.
    pub(super) fn is_unanswered(&self) -> bool {
        let mut running = self.iter().filter(|(_, replica)| replica.is_running()).peekable();
        running.peek().is_some() && running.all(|(_, replica)| replica.health() == Health::Unreachable)
    }

    pub(super) fn set_route(&mut self, id: LeaseId, route: Route) {
        self.by_id.entry(id).and_modify(|replica| replica.facts.route = Some(route));
    }

    pub(super) fn note_delivered(&mut self, id: LeaseId) {
        self.by_id.entry(id).and_modify(|replica| replica.is_delivered = true);
    }

    /// Takes a provider's answer. Returns the problem that it names, if that is new.
    pub(super) fn note_report(&mut self, id: LeaseId, report: Option<ProviderReport>) -> Option<String> {
        let replica = self.by_id.get_mut(&id)?;
        replica.is_provider_silent = report.is_none();
        if let Some(report) = &report {
            replica.note_rollout(report);
        }
        let message = report.as_ref().and_then(|report| report.message.clone());
        let earlier = std::mem::replace(&mut replica.report, report).and_then(|report| report.message);
        message.filter(|message| Some(message) != earlier.as_ref())
    }

    pub(super) fn note_last_lines(&mut self, id: LeaseId, lines: String) {
        self.by_id.entry(id).and_modify(|replica| replica.last_lines = Some(lines));
    }

    pub(super) fn note_health(&mut self, probed: Vec<gateway::ReplicaStatus>) {
        for (id, replica) in &mut self.by_id {
            replica.probed = probed.iter().find(|probed| probed.id == ReplicaId(id.0)).cloned();
            if replica.is_serving() {
                replica.is_provider_silent = false;
                replica.last_lines = None;
                // The old containers may serve while the new ones have a problem, and stop at any moment.
                replica.report.take_if(|_| matches!(replica.rollout, Rollout::Unknown | Rollout::Done));
            }
        }
    }

    /// Takes a replica from the gateway, until [`Self::renew_links`] gives it a new link.
    pub(super) fn drop_link(&mut self, id: LeaseId) {
        self.by_id.entry(id).and_modify(|replica| replica.link = None);
    }

    pub(super) fn renew_links(&mut self, description: &Description, secret: &SignerSecret) {
        for (id, replica) in &mut self.by_id {
            match &replica.facts {
                Facts { identity: Some((_, target)), route: Some(route), is_running: true } => {
                    if replica.link.is_none() {
                        replica.linked_target = Some(target.clone());
                    }
                    let link = replica.link.get_or_insert_with(|| KeptLink::new(*id, target));
                    link.renew(route, description, secret);
                }
                _ => replica.link = None,
            }
        }
    }

    pub(super) fn for_gateway(&self, draining: &[LeaseId]) -> Vec<gateway::Replica> {
        let with_link = |(id, replica): (LeaseId, &Replica)| {
            let (_, target) = replica.facts.identity.as_ref()?;
            let mut linked = gateway::Replica::new(ReplicaId(id.0), replica.link.as_ref()?.link.clone());
            linked.probe_path = target.health_path.as_ref().and_then(|path| path.parse().ok());
            linked.is_draining = draining.contains(&id);
            Some(linked)
        };
        self.iter().filter_map(with_link).collect()
    }

    /// The open orders and leases, as the rules see them. One that could not be looked up yet counts as of the version that
    /// should run, so that it is not closed only because the controller cannot reach it.
    pub(super) fn live(&self, view: &View, usual_version: Version) -> Vec<rules::Replica> {
        let observe = |(id, replica): (LeaseId, &Replica)| {
            let phase = match &replica.order.as_ref()?.stage {
                Stage::Open => replica.chosen_provider.map_or(Phase::Ordered, Phase::Pending),
                Stage::Pending(words) => Phase::Pending(ProviderId(words.provider)),
                Stage::Running(words) => Phase::Running(replica.lease(words, view)),
                Stage::Closed(_) | Stage::Void | Stage::Cancelled => return None,
            };
            let assumed = if replica.may_find_manifest() { usual_version } else { UNKNOWN_VERSION };
            Some(rules::Replica { id, version: replica.version().unwrap_or(assumed), phase })
        };
        self.iter().filter_map(observe).collect()
    }

    /// The open orders and leases, as the rules of volume handover see them.
    pub(super) fn members(&self, decision: Option<&Decision>) -> Vec<Member> {
        let member = |(id, replica): (LeaseId, &Replica)| {
            let mut judged = decision.iter().flat_map(|decision| &decision.status.replicas);
            let state = judged.find(|known| known.id == id).map(|known| known.state);
            let is_abandoned = state == Some(ReplicaState::Closing);
            let is_given_up = is_abandoned || state == Some(ReplicaState::Failed);
            Member { id, activity: replica.activity(), is_given_up, is_abandoned, has_run: replica.has_run() }
        };
        self.iter().map(member).collect()
    }

    /// The orders and leases that have ended, as the rules see them. A declined direct order says nothing of the market, so
    /// it causes neither a pause nor a wider choice. The keeper turns to auctions when several are declined.
    pub(super) fn ended(&self) -> Vec<rules::Ended> {
        let observe = |(id, replica): (&LeaseId, &Replica)| {
            let order =
                replica.order.as_ref().filter(|_| replica.ended_at.is_some() && !replica.is_declined)?;
            let version = replica.version().unwrap_or(UNKNOWN_VERSION);
            Some(rules::Ended { id: *id, version, cause: end_cause(&order.stage) })
        };
        self.by_id.iter().filter_map(observe).collect()
    }
}

fn end_cause(stage: &Stage) -> EndCause {
    let words = match stage {
        Stage::Void => return EndCause::NoBids,
        Stage::Closed(words) => words,
        _ => return EndCause::Other,
    };
    let provider = ProviderId(words.provider);
    match words.close_reason() {
        Some(CloseReason::NotConfirmed | CloseReason::ProviderClosed | CloseReason::ProviderLost) => {
            EndCause::Provider(provider)
        }
        Some(CloseReason::ImageUnavailable) => EndCause::Workload(provider, Problem::ImageUnavailable),
        Some(CloseReason::CrashLoop) => EndCause::Workload(provider, Problem::Crashes),
        // An end for abuse says nothing about the version. A manifest that is refused shows in the lease's status, long
        // before the provider closes the lease for it.
        Some(CloseReason::PolicyViolation) => EndCause::Provider(provider),
        Some(CloseReason::Expired) => EndCause::Expired,
        _ => EndCause::Other,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_replica_whose_network_is_cut_shows_no_problem_of_its_version() {
        for (is_cut, expected) in
            [(true, Health::Unreachable), (false, Health::NotServing(Problem::NoAnswer))]
        {
            let report = ProviderReport {
                problem: Problem::NoAnswer,
                message: None,
                failing_service: None,
                has_lost_manifest: false,
                awaits_restore: false,
                has_run: true,
                manifest_hash: None,
                rollout: Rollout::Unknown,
                is_cut,
            };
            assert_eq!(Replica { report: Some(report), ..Replica::default() }.health(), expected);
        }
    }

    #[test]
    fn an_end_for_abuse_counts_against_the_provider_and_not_the_version() {
        for (reason, expected) in [
            (CloseReason::PolicyViolation, EndCause::Provider(ProviderId(3))),
            (CloseReason::CrashLoop, EndCause::Workload(ProviderId(3), Problem::Crashes)),
            (CloseReason::TenantClosed, EndCause::Other),
        ] {
            let words = LeaseWords { provider: 3, reason: reason.code(), ..LeaseWords::default() };
            assert_eq!(end_cause(&Stage::Closed(words)), expected, "{reason}");
        }
    }
}
