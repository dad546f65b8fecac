//! Sorts a service's replicas by how much the service needs them, so that the rules for closing, extending and ordering
//! agree on which ones to keep.
//!
//! The fleet is all open orders and leases of the service, and a member is one of them. A member's condition says
//! whether it serves now. Its flaw is a reason to replace it even if it serves. The target is the number of replicas
//! that should serve. Members early in the order get money first, and those that serve beyond the target are closed.
//!
//! A member is sound if it serves and has no flaw.
//!
//! The wanted version is the manifest that the owner has asked for. The fallback is the version to go back to if that
//! one fails. The controller is partitioned while no replica and no provider answers it.

use std::collections::BTreeSet;

use iono_primitives::{LeaseId, ProviderId};

use crate::decision::{CloseReason, Trial};
use crate::memory::{Connectivity, Memory, Track};
use crate::observation::{Health, Lease, Phase, Replica};
use crate::settings::{Settings, Version};

/// How a replica is doing, the most useful first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Condition {
    Serving,
    /// Its containers are being replaced, or it is about to go back from a version that has failed.
    Updating,
    /// It has served, and its grace time is not over or the controller is partitioned.
    Down,
    /// It is ordered, or has not answered yet.
    Starting,
    Failed,
    Closing(CloseReason),
}

/// Why a replica should make way for another one, the least pressing first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Flaw {
    Outdated,
    /// Its provider has announced maintenance, or its lease cannot be extended.
    MustMove,
    /// It has failed, and has not served long enough since.
    Unreliable,
}

/// One replica with its history.
#[derive(Debug)]
pub(crate) struct Member<'a> {
    pub(crate) replica: &'a Replica,
    pub(crate) track: &'a Track,
    pub(crate) condition: Condition,
    pub(crate) flaw: Option<Flaw>,
    /// Whether it is sound, and an older sound replica serves at the same provider.
    pub(crate) is_crowded: bool,
    /// The version that it should get in its own lease now.
    pub(crate) next_version: Option<Version>,
}

/// A service's open orders and leases.
#[derive(Debug)]
pub(crate) struct Fleet<'a> {
    /// The replicas, first those that the service can least do without.
    pub(crate) members: Vec<Member<'a>>,
    /// Number of replicas that should serve.
    pub(crate) target: usize,
    /// The version of new replicas; `None` if there is none that works.
    pub(crate) version: Option<Version>,
    pub(crate) connectivity: Connectivity,
}

impl<'a> Fleet<'a> {
    pub(crate) fn new(settings: &Settings, replicas: &'a [Replica], memory: &'a Memory) -> Self {
        let version = memory.trials.version_to_run(settings);
        let mut members: Vec<Member> = replicas
            .iter()
            .filter_map(|replica| {
                Some(Member::new(replica, memory.tracks.get(&replica.id)?, version, memory.connectivity))
            })
            .collect();

        // Only the most needed replica gets a new version. It then counts as the replacement of the others.
        members.sort_by_key(Member::rank);
        let mut has_replacement = members.iter().any(Member::stays);
        for member in &mut members {
            let trial = memory.trials.trial;
            member.next_version = next_version(settings, member, version, trial, has_replacement);
            if member.next_version.is_some() && member.condition != Condition::Serving {
                member.condition = Condition::Updating;
            }
            has_replacement |= member.stays();
        }

        members.sort_by_key(Member::rank);
        // Of two sound replicas at one provider, the one that ranks later counts as crowded. That changes its rank, so
        // the members are sorted before this step and again after it.
        let mut providers = BTreeSet::new();
        for member in members.iter_mut().filter(|member| member.is_sound()) {
            member.is_crowded = !providers.insert(member.replica.provider());
        }
        members.sort_by_key(Member::rank);

        Self { members, target: target(memory) as usize, version, connectivity: memory.connectivity }
    }

    pub(crate) fn count(&self, test: impl Fn(&Member<'a>) -> bool) -> usize {
        self.members.iter().filter(|member| test(member)).count()
    }

    pub(crate) fn has_pending_lease(&self) -> bool {
        self.members.iter().any(|member| matches!(member.replica.phase, Phase::Pending(_)))
    }

    pub(crate) fn count_in(&self, condition: Condition) -> usize {
        self.count(|member| member.condition == condition)
    }

    /// Number of replicas that the service has to order.
    pub(crate) fn missing(&self) -> usize {
        self.target.saturating_sub(self.count(Member::stays))
    }

    /// Whether as many sound replicas serve as should.
    pub(crate) fn is_complete(&self) -> bool {
        self.count(Member::is_sound) >= self.target
    }

    /// Whether two of the replicas that the service needs are at the same provider.
    pub(crate) fn is_crowded(&self) -> bool {
        self.members.iter().take(self.target).any(|member| member.is_crowded)
    }

    /// The providers of the replicas that stay.
    pub(crate) fn occupied_providers(&self) -> Vec<ProviderId> {
        self.members
            .iter()
            .filter(|member| member.stays())
            .filter_map(|member| member.replica.provider())
            .collect()
    }
}

/// Number of replicas that should serve. Even an idle service starts one of a new version, so that its owner learns at
/// once whether it works.
pub(crate) fn target(memory: &Memory) -> u32 {
    let trial_replicas = u32::from(memory.trials.trial == Trial::Untried);
    memory.scaler.target.max(trial_replicas)
}

/// The version that a replica should get in its own lease now, if any. `version` is the one that the service should run.
fn next_version(
    settings: &Settings,
    member: &Member,
    version: Option<Version>,
    trial: Trial,
    has_replacement: bool,
) -> Option<Version> {
    let lease = member.lease().filter(|lease| lease.health != Health::Unreachable)?;
    // Only a replica with data is updated in place. Any other is replaced by a new lease.
    if !settings.has_volumes || !member.track.has_served {
        return None;
    }
    // Without a version to go back to, the old replica itself has to remain as the way back.
    let fallback = settings.fallback?;
    if matches!(member.condition, Condition::Updating | Condition::Closing(_)) {
        return None;
    }

    // A lease whose new version has failed goes back whether or not it serves. Any other update in place needs a
    // replica that serves, and is left out if a replacement is on its way already.
    let current = member.replica.version;
    let is_rejected = current == settings.wanted && trial == Trial::Rejected;
    let has_update_failed = member.track.update.is_some_and(|update| update.has_failed);
    if (is_rejected || has_update_failed) && current != fallback {
        return lease.takes_fallback.then_some(fallback);
    }

    let version = version?;
    let is_only_outdated = member.condition == Condition::Serving && member.flaw == Some(Flaw::Outdated);
    let takes_it = if version == settings.wanted { lease.takes_wanted } else { lease.takes_fallback };
    (is_only_outdated && takes_it && !has_replacement).then_some(version)
}

/// How a replica is doing, by what it answers now and by its `track`, the history that the controller remembers.
fn condition_of(replica: &Replica, track: &Track, connectivity: Connectivity) -> Condition {
    if let Some(reason) = track.recent.closing {
        return Condition::Closing(reason);
    }
    // An update excuses a replica only while its provider answers, since a lost provider has to be replaced during an
    // update too.
    let provider_answers = replica.lease().is_some_and(|lease| lease.health != Health::Unreachable);
    let is_updating = track.update.is_some_and(|update| !update.has_failed);
    if is_updating && provider_answers {
        return Condition::Updating;
    }
    if replica.is_serving() {
        return Condition::Serving;
    }
    let may_serve_unseen = track.has_served && connectivity.is_partitioned();
    if track.has_failed && !may_serve_unseen {
        return Condition::Failed;
    }
    if track.has_served { Condition::Down } else { Condition::Starting }
}

impl<'a> Member<'a> {
    fn new(
        replica: &'a Replica,
        track: &'a Track,
        version: Option<Version>,
        connectivity: Connectivity,
    ) -> Self {
        let is_outdated = match version {
            Some(version) => replica.version != version,
            // Whatever has served is better than nothing.
            None => !track.has_served,
        };
        let flaw = if track.has_failed {
            Some(Flaw::Unreliable)
        } else if replica.lease().is_some_and(|lease| lease.has_notice || !lease.can_extend) {
            Some(Flaw::MustMove)
        } else {
            is_outdated.then_some(Flaw::Outdated)
        };
        let condition = condition_of(replica, track, connectivity);
        Self { replica, track, condition, flaw, is_crowded: false, next_version: None }
    }

    /// Orders replicas by how much the service needs them, the most needed first. Of otherwise equal ones the newest
    /// comes last and so is closed first, unless another one drains already.
    fn rank(&self) -> (Condition, Option<Flaw>, bool, bool, LeaseId) {
        let is_draining = self.track.recent.draining_for.is_some();
        (self.condition, self.flaw, self.is_crowded, is_draining, self.replica.id)
    }

    pub(crate) fn id(&self) -> LeaseId {
        self.replica.id
    }

    pub(crate) fn lease(&self) -> Option<&'a Lease> {
        self.replica.lease()
    }

    /// Whether it serves, and nothing speaks against it.
    pub(crate) fn is_sound(&self) -> bool {
        self.condition == Condition::Serving && self.flaw.is_none()
    }

    /// Whether it serves, or is expected to.
    pub(crate) fn is_alive(&self) -> bool {
        matches!(
            self.condition,
            Condition::Serving | Condition::Updating | Condition::Down | Condition::Starting
        )
    }

    /// Whether it needs no replacement.
    pub(crate) fn stays(&self) -> bool {
        self.is_updated() || (self.is_alive() && self.flaw.is_none())
    }

    /// Whether it is getting another version in its own lease, or is about to.
    pub(crate) fn is_updated(&self) -> bool {
        self.condition == Condition::Updating || self.next_version.is_some()
    }
}
