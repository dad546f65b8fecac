//! What a controller remembers between two decisions, and how it learns from an observation.
//!
//! One observation cannot tell a short outage from a lost replica, or a bad provider from a bad version. So the memory
//! has a track with the history of each replica, and this file assigns the blame for each failure. A strike against a
//! provider sends later orders elsewhere. The trials count the failed starts of the wanted version, until it is
//! rejected. The pace is the pause before the next order.
//!
//! A replica is established once it has served for five minutes. Its loss is worth a new order at once, while an
//! earlier failure counts as a failed start, and several of those lead to a pause.

mod clock;
mod connectivity;
mod pace;
mod scaler;
mod strikes;
mod track;
mod trials;
mod update;

use std::collections::BTreeMap;
use std::time::Duration;

use iono_primitives::{LeaseId, ProviderId};
use serde::{Deserialize, Serialize};

use self::clock::Clock;
use self::pace::Pace;
use self::scaler::Scaler;
use self::strikes::{Offence, Strikes};
use self::track::{Change, Recent};
use self::trials::Trials;
use crate::decision::Trial;
use crate::observation::{ChainView, EndCause, Ended, LastOrder, Observation, Problem, Replica};
use crate::settings::{Settings, Version};

pub(crate) use self::clock::Tick;
pub(crate) use self::connectivity::Connectivity;
pub(crate) use self::strikes::STRIKE_LIFETIME;
pub(crate) use self::track::Track;

/// What a controller remembers between two decisions.
///
/// It can be stored, and a controller may go on with an old copy or with the default. It then waits longer before it
/// gives a replica up, and may try a failed provider or version again.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Memory {
    clock: Clock,
    #[serde(skip)]
    pub(crate) connectivity: Connectivity,
    /// The [`Settings::attempt`] of the last decision.
    attempt: u64,
    /// The highest number of an order that was seen; `None` before the first view of the chain.
    newest_id: Option<LeaseId>,
    pub(crate) tracks: BTreeMap<LeaseId, Track>,
    pub(crate) trials: Trials,
    pub(crate) scaler: Scaler,
    pub(crate) pace: Pace,
    pub(crate) strikes: Strikes,
    /// Whether a replica has failed since the last time that any one served.
    pub(crate) has_outage: bool,
    /// Time for which two replicas have shared a provider, since the last order that was to part them.
    #[serde(rename = "shared_secs", with = "iono_time::seconds")]
    pub(crate) shared_for: Duration,
}

/// A replica that has failed or has ended against the controller's will.
struct Failure {
    version: Version,
    /// The provider that is to blame, if any.
    provider: Option<ProviderId>,
    /// The problem of the workload, if that is to blame.
    problem: Option<Problem>,
}

impl Memory {
    /// Notes that the controller does not carry out a decided close. The next decision judges that replica anew.
    pub fn call_off_close(&mut self, id: LeaseId) {
        if let Some(track) = self.tracks.get_mut(&id) {
            track.recent.closing = None;
        }
    }

    /// Lets the next order go out at once, since the owner may have mended the cause of a pause. A rejected version
    /// stays rejected.
    pub fn end_pauses(&mut self) {
        self.pace = Pace::default();
    }

    /// Notes which replicas wait for the volumes of a primary that serves. If one of them fails, its version is not to
    /// blame, and nothing is lost by waiting before the next order.
    pub fn note_awaited_handovers(&mut self, waiting: &[LeaseId]) {
        for (id, track) in &mut self.tracks {
            track.recent.awaits_handover = waiting.contains(id);
        }
    }

    /// Learns what does not depend on the chain: the time, the settings, and an order that was not placed.
    pub(crate) fn begin(&mut self, settings: &Settings, observation: &Observation) -> Tick {
        let tick = self.clock.tick(observation.now, observation.uptime, observation.chain.is_some());
        if tick.is_interrupted {
            self.forget_recent();
        }
        self.pace.pass(tick.passed);
        self.strikes.pass(tick.passed);
        self.trials.follow(settings);
        // A controller that may not act does not scale, but its status has to follow a lower maximum too.
        self.scaler.target = self.scaler.target.min(settings.max_replicas);
        if self.attempt != settings.attempt {
            self.attempt = settings.attempt;
            self.trials.try_again();
            self.end_pauses();
        }
        match observation.last_order {
            LastOrder::NoProvider => self.pace.note_no_provider(),
            LastOrder::Failed => self.pace.note_unplaced_order(),
            LastOrder::Settled | LastOrder::Underway => {}
        }
        tick
    }

    /// Forgets what holds only while the controller watches and acts without an interruption.
    pub(crate) fn forget_recent(&mut self) {
        self.connectivity = Connectivity::Unknown;
        for track in self.tracks.values_mut() {
            track.recent = Recent::default();
        }
    }

    /// Learns how the replicas have fared. Afterwards exactly the open ones have a track.
    pub(crate) fn learn(
        &mut self,
        settings: &Settings,
        view: &ChainView,
        reaches_providers: bool,
        tick: Tick,
    ) {
        self.connectivity.update(&view.replicas, reaches_providers, tick.watched);
        let is_first_view = self.newest_id.is_none();
        if is_first_view {
            // The load may return before the replicas would have been closed, so a lost memory closes none.
            self.scaler.target = u32::try_from(view.replicas.len()).unwrap_or(u32::MAX);
        }
        // In a service with volumes, nothing serves while a new version starts. If an older version could serve
        // instead, the new one therefore gets only one try.
        let has_way_back = settings.fallback.is_some()
            || view.replicas.iter().any(|replica| replica.is_serving() && replica.version != settings.wanted);
        self.trials.has_single_try = settings.has_volumes && has_way_back;
        for ended in &view.ended {
            self.learn_end(settings, ended);
        }
        self.tracks.retain(|id, _| view.replicas.iter().any(|replica| replica.id == *id));
        for replica in &view.replicas {
            self.learn_replica(settings, replica, tick);
        }
        let ids =
            view.replicas.iter().map(|replica| replica.id).chain(view.ended.iter().map(|ended| ended.id));
        self.newest_id = Some(ids.chain(self.newest_id).max().unwrap_or_default());
    }

    /// Brings an open replica's track up to date, and passes what has changed on to the pace, strikes and trials.
    fn learn_replica(&mut self, settings: &Settings, replica: &Replica, tick: Tick) {
        let known = self.tracks.remove(&replica.id);
        let mut track = known.unwrap_or_else(|| Track::new(replica, &settings.times, self.connectivity));
        let is_wanted = replica.version == settings.wanted;
        if settings.has_volumes {
            track.notice_update(replica);
        }
        track.recent.has_single_try = is_wanted && self.trials.is_on_single_try();
        for change in track.advance(&replica.phase, &settings.times, self.connectivity, tick.watched) {
            match change {
                Change::Matched => self.pace.note_match(),
                Change::Proved if is_wanted => self.trials.note_proof(),
                Change::Proved => {}
                Change::GotNotice => self.learn_notice(replica, &track),
                Change::UpdateFailed(provider, problem) if is_wanted => {
                    self.trials.note_failed_start(provider, problem, settings.fallback.is_some());
                }
                Change::UpdateFailed(..) => {}
                Change::Failed => {
                    let failure = Failure {
                        version: replica.version,
                        provider: replica.provider(),
                        problem: track.problem,
                    };
                    self.learn_failure(settings, &failure, &track);
                }
            }
        }
        if replica.is_serving() {
            self.has_outage = false;
        }
        // During an update, the answers may be those of the old containers.
        let has_answered = replica.is_serving() && track.update.is_none();
        if has_answered && is_wanted && self.trials.trial == Trial::Untried {
            self.trials.trial = Trial::Answered;
            // An idle service keeps the replica that has tried the version, since its owner is about to use it.
            self.scaler.target = self.scaler.target.max(1);
        }
        if replica.lease().is_some() && track.recent.empty_for.is_some() {
            self.pace.note_empty_lease();
        }
        self.tracks.insert(replica.id, track);
    }

    /// Learns that a replica's provider has announced maintenance.
    fn learn_notice(&mut self, replica: &Replica, track: &Track) {
        if let Some(provider) = replica.provider() {
            self.strikes.add(provider, Offence::Unavailable);
        }
        // A provider that wins orders only to send them away must not earn a match fee every few seconds.
        if track.is_established {
            self.pace.note_loss();
        } else {
            self.pace.note_failed_start();
        }
    }

    /// Learns from an order or lease that is over, and counts its end as a failure unless the controller wanted it.
    fn learn_end(&mut self, settings: &Settings, ended: &Ended) {
        // An order can end before any view has shown it open.
        let is_setback = !matches!(ended.cause, EndCause::Expired | EndCause::Other);
        let was_never_seen = self.newest_id.is_some_and(|newest| ended.id > newest);
        let mut track = match self.tracks.remove(&ended.id) {
            Some(track) => track,
            None if is_setback && was_never_seen => Track::default(),
            None => return,
        };
        // The failure was counted when the replica failed, and a close that the controller has decided is no failure.
        if track.has_failed || track.recent.closing.is_some() {
            return;
        }
        let version = ended.version;
        let failure = match ended.cause {
            EndCause::NoBids => return self.pace.note_void_order(),
            EndCause::Provider(provider) => Failure { version, provider: Some(provider), problem: None },
            EndCause::Workload(provider, problem) => {
                Failure { version, provider: Some(provider), problem: Some(problem) }
            }
            EndCause::Expired => {
                // A replica that has served and then runs out has not failed to start, even if the controller was away for
                // all but its first seconds.
                track.is_established |= track.has_served;
                Failure { version, provider: None, problem: None }
            }
            EndCause::Other => Failure { version, provider: None, problem: None },
        };
        self.learn_failure(settings, &failure, &track);
    }

    /// Learns that a new replica has not got the data. The provider may be the one that does not take the data, so the
    /// next replica goes to another.
    fn learn_failed_handover(&mut self, failure: &Failure) {
        self.pace.note_failed_handover();
        if let Some(provider) = failure.provider {
            self.strikes.add(provider, Offence::Unavailable);
        }
    }

    /// Assigns the blame for a failure: it sets the pace of orders, strikes the provider, and may reject the version.
    fn learn_failure(&mut self, settings: &Settings, failure: &Failure, track: &Track) {
        if track.recent.awaits_handover {
            return self.learn_failed_handover(failure);
        }
        self.has_outage = true;
        if track.is_established {
            self.pace.note_loss();
        } else {
            self.pace.note_failed_start();
        }
        let Some(provider) = failure.provider else { return };
        // A problem is what the provider has said about the workload, such as a crash. With one, the version may be at
        // fault. Without one, the provider has not confirmed the lease, has given it up, or does not answer.
        let offence = match failure.problem {
            _ if track.has_served => Offence::LostReplica,
            Some(_) => Offence::FailedVersion(failure.version),
            None => Offence::Unavailable,
        };
        self.strikes.add(provider, offence);
        if let Some(problem) = failure.problem
            && !track.is_established
            && failure.version == settings.wanted
        {
            self.trials.note_failed_start(provider, problem, settings.fallback.is_some());
            if self.trials.trial == Trial::Rejected {
                // The version to go back to does not wait for the failures of another.
                self.pace = Pace::default();
            }
        }
    }
}
