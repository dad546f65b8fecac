//! `iono watch` on the machine of the newest controller, and what it must have said.
//!
//! The findings and the tracker are the shipped ones. What they report is compared with the true state of the world:
//!
//! - Whenever nothing has served for longer than the grace period, or data was lost, the next look has said so.
//! - Whenever a look has no finding, all is well.
//! - A service at its target raises no alarm.

use std::time::Duration;

use iono_health::{About, Change, Finding, Kind, Timing, Tracker, Visibility};
use iono_service_rules::health::{DATA_LOST, NO_CONTROLLER, NOTHING_SERVES, Outages, Vitals};
use iono_service_rules::{Decision, State, Trial, health};
use iono_time::{MINUTE, Timestamp, days};
use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};

use super::chain::{Claimant, RunId};
use super::controller::Controller;
use super::data::Data;
use super::world::{Event, START, Violation, World};

const SERVICE: &str = "chat";
/// The defaults of `iono watch`.
const TIMING: Timing = Timing { grace_period: Duration::from_mins(5), reminder: Some(days(1)) };
/// A controller saves its state this often.
const SAVE_SECS: u64 = 30;

#[derive(Debug, Clone, Copy)]
enum Subject {
    Chain,
    Service,
    Controller,
}

/// The folder of the newest controller.
#[derive(Default)]
struct Folder {
    run: RunId,
    /// When `up` has written it.
    described_at: Option<u64>,
    decision: Option<Decision>,
    /// What its last status was made from, with the time of its clock.
    reported: Option<(Vitals, Timestamp)>,
    /// Whether the run has had a step, and so has probed its replicas.
    has_probed: bool,
    outages: Outages,
    saved_outages: Outages,
    saved_at: u64,
    /// Since when a replica has been known to serve, at least once.
    first_served_at: Option<u64>,
}

/// A time in which visitors truly get no answer.
#[derive(Debug, Clone, Copy)]
struct Outage {
    since: u64,
    /// Whether it is a first start or a waking, which a watcher reports only while it lasts.
    is_expected: bool,
    is_told: bool,
}

pub(super) struct Watch {
    /// The watcher has its own chance, so that it changes no history.
    rng: StdRng,
    pause_secs: u64,
    looked_at: u64,
    tracker: Tracker<Subject>,
    folder: Folder,
    data: Data,
    acknowledged_loss: Option<Timestamp>,
    has_clock_jumped: bool,
    outage: Option<Outage>,
    /// Whether a long outage has ended that no look has reported.
    owes_outage: bool,
    owes_loss: bool,
    has_unacknowledged_loss: bool,
}

impl Watch {
    pub(super) fn new(seed: u64) -> Self {
        let mut rng = StdRng::seed_from_u64(!seed);
        Self {
            pause_secs: *[MINUTE, 2 * MINUTE, 10 * MINUTE].choose(&mut rng).expect("there are pauses"),
            rng,
            looked_at: START,
            tracker: Tracker::default(),
            folder: Folder::default(),
            data: Data::default(),
            acknowledged_loss: None,
            has_clock_jumped: false,
            outage: None,
            owes_outage: false,
            owes_loss: false,
            has_unacknowledged_loss: false,
        }
    }

    /// A controller starts. Nobody can tell of earlier outages unless it has the folder of the one before.
    pub(super) fn follow(&mut self, run: RunId, has_folder: bool) {
        if !has_folder {
            self.folder = Folder::default();
            self.outage = None;
            self.owes_outage = false;
        }
        let folder = &mut self.folder;
        folder.run = run;
        folder.decision = None;
        folder.has_probed = false;
        folder.outages = folder.saved_outages.clone();
    }

    pub(super) fn note_decision(&mut self, run: RunId, decision: &Decision) {
        if run == self.folder.run {
            self.folder.decision = Some(decision.clone());
        }
    }

    /// Follows one step of a history, and looks if that is due. `controllers` are those that run.
    pub(super) fn step<'a>(
        &mut self,
        mut controllers: impl Iterator<Item = &'a Controller>,
        world: &mut World,
    ) -> Result<(), Violation> {
        if world.chain.claimant == Some(Claimant::Ended) {
            return Ok(());
        }
        if self.folder.described_at.is_none() {
            self.folder.described_at = Some(world.now);
            self.folder.saved_outages = Outages::of_new_service(Some(Timestamp::from_secs(world.now)));
            self.folder.outages = self.folder.saved_outages.clone();
        }
        let controller = controllers.find(|controller| controller.run == self.folder.run);
        let serving = controller.map_or(0, |controller| self.report(controller, world));
        self.note_truth(serving, world);
        if world.now < self.looked_at + self.pause_secs {
            return Ok(());
        }
        self.looked_at = world.now;
        self.look(controller, world)?;
        self.check_silence(controller, world)
    }

    /// A service that has long been at its target has only those findings that need its owner.
    pub(super) fn check_calm(&self) -> Result<(), Violation> {
        let lasting = [State::RolledBack.name(), State::SharedProvider.name(), DATA_LOST];
        let is_lasting = |finding: &&Finding| lasting.iter().any(|matter| is_about(finding, matter));
        match self.tracker.open().find(|finding| !is_lasting(finding)) {
            Some(finding) => Err(format!("the watcher raises a false alarm: {finding}")),
            None => Ok(()),
        }
    }

    /// Lets the controller write its status. Returns the number of replicas that get its gateway's requests.
    fn report(&mut self, controller: &Controller, world: &mut World) -> u32 {
        let clock = Timestamp::from_secs(world.now.wrapping_add(controller.clock_error_secs));
        self.has_clock_jumped |= clock.as_secs() != world.now;
        let is_in_charge = controller.has_claim(world) && world.has_link() && world.has_chain();
        if world.settings.has_volumes && is_in_charge && self.data.step(world, clock) {
            world.count(Event::DataLost);
            self.owes_loss = true;
            self.has_unacknowledged_loss = true;
        }

        let folder = &mut self.folder;
        let reaches_replicas = folder.has_probed && world.has_link() && !world.chain.key.is_revoked;
        let open = world.healthy().filter(|rental| !controller.draining_since.contains_key(&rental.id));
        let serving = if reaches_replicas { open.count() as u32 } else { 0 };
        let decided = folder.decision.as_ref().map(|decision| &decision.status);
        let vitals = Vitals::new(decided, serving, world.settings.min_replicas, has_visitors(world));
        folder.outages.note(&vitals, clock);
        folder.reported = Some((vitals, clock));
        folder.has_probed = true;
        if world.now >= folder.saved_at + SAVE_SECS {
            folder.saved_outages = folder.outages.clone();
            folder.saved_at = world.now;
        }
        serving
    }

    fn note_truth(&mut self, serving: u32, world: &World) {
        let folder = &mut self.folder;
        if serving > 0 {
            folder.first_served_at.get_or_insert(world.now);
        }
        let is_needed = world.settings.min_replicas > 0 || has_visitors(world);
        if serving == 0 && is_needed {
            let has_saved_service = folder.first_served_at.is_some_and(|time| time <= folder.saved_at);
            let begun = Outage { since: world.now, is_expected: !has_saved_service, is_told: false };
            let is_waking = folder.reported.iter().any(|(vitals, _)| vitals.states.contains(&State::Waking));
            self.outage.get_or_insert(begun).is_expected |= is_waking;
        } else if let Some(outage) = self.outage.take() {
            let is_long = world.now - outage.since > TIMING.grace_period.as_secs();
            self.owes_outage |= is_long && !outage.is_told && !outage.is_expected && !self.has_clock_jumped;
        }
    }

    fn look(&mut self, controller: Option<&Controller>, world: &mut World) -> Result<(), Violation> {
        let now = Timestamp::from_secs(world.now);
        let may_be_replaced = |state: &State| matches!(state, State::Superseded | State::KeyRevoked);
        let is_replaced =
            self.folder.reported.iter().any(|(vitals, _)| vitals.states.iter().any(may_be_replaced));
        let is_read = world.has_chain() || (controller.is_some() && !is_replaced);
        let has_answered = is_read && controller.is_some();

        let mut has_told_outage = self.tracker.open().any(is_about_outage);
        for outage in self.folder.outages.past().iter().filter(|_| has_answered) {
            if self.tracker.note_past(&outage.finding(SERVICE), outage.until, TIMING, now) {
                world.count(Event::PastOutageReported);
                has_told_outage = true;
            }
        }
        let mut findings = if is_read { self.findings(has_answered, world) } else { Vec::new() };
        if !world.has_chain() {
            let finding = About::new("chain", "the chain").finding(Kind::Chain, "", "", "");
            findings.push((Subject::Chain, finding.once_it_has_lasted()));
        }
        let visibility = |subject: &Subject| match subject {
            Subject::Service if !is_read => Visibility::Unseen,
            Subject::Controller if !has_answered => Visibility::Unseen,
            Subject::Chain | Subject::Service | Subject::Controller => Visibility::Seen,
        };
        for (change, finding) in self.tracker.update(findings, visibility, TIMING, now) {
            world.trace(format_args!("watch: {change:?} {}", finding.name));
            let is_news = matches!(change, Change::New | Change::Worse);
            self.owes_loss &= !(is_news && is_about(&finding, DATA_LOST));
            if is_news && is_about_outage(&finding) {
                world.count(Event::OutageReported);
            }
        }

        if is_read {
            self.check_outage(world.now)?;
        }
        self.owes_outage &= !(has_told_outage || self.tracker.open().any(is_about_outage));
        if has_answered {
            self.check_debts()?;
            self.let_owner_acknowledge();
        }
        Ok(())
    }

    /// The findings of the service's status.
    fn findings(&self, has_answered: bool, world: &World) -> Vec<(Subject, Finding)> {
        let Some((vitals, written_at)) = &self.folder.reported else {
            let since = self.folder.described_at.unwrap_or(world.now);
            return vec![(Subject::Service, health::no_controller(SERVICE, "", "").with_start(since))];
        };
        let start_timeout = world.settings.times.start;
        let mut findings =
            Vec::from_iter(self.folder.outages.finding(SERVICE, None, start_timeout, *written_at));
        if !has_answered {
            let since = health::unattended_since(SERVICE, &findings, *written_at).as_secs();
            return vec![(Subject::Service, health::no_controller(SERVICE, "", "").with_start(since))];
        }
        findings.extend(vitals.states.iter().filter_map(|state| health::of_state(SERVICE, *state, None)));
        findings.extend(self.data.losses.finding(SERVICE, self.acknowledged_loss));
        findings.into_iter().map(|finding| (Subject::Controller, finding)).collect()
    }

    fn check_outage(&mut self, now: u64) -> Result<(), Violation> {
        let Some(outage) = &mut self.outage else { return Ok(()) };
        let is_open = self.tracker.open().any(is_about_outage);
        outage.is_told |= is_open;
        // With a wrong clock the grace period begins at a look, and anew when the controller stops or returns.
        let restarted_grace_period = 2 * (TIMING.grace_period.as_secs() + 2 * (self.pause_secs + MINUTE));
        let allowed_secs =
            if self.has_clock_jumped { restarted_grace_period } else { TIMING.grace_period.as_secs() };
        let secs = now - outage.since;
        if secs > allowed_secs && !is_open {
            return Err(format!("nothing has served for {secs} s, and the watcher has not said so"));
        }
        Ok(())
    }

    fn check_debts(&self) -> Result<(), Violation> {
        if self.owes_outage {
            return Err("the watcher has missed a long outage between its looks".to_owned());
        }
        if self.owes_loss {
            return Err("data was lost, and the watcher has not said so".to_owned());
        }
        let is_open = self.tracker.open().any(|finding| is_about(finding, DATA_LOST));
        if is_open != self.has_unacknowledged_loss {
            return Err(format!(
                "a loss is open: {is_open}, and unacknowledged: {}",
                self.has_unacknowledged_loss
            ));
        }
        Ok(())
    }

    /// The owner takes hours, so that updates and restarts come first.
    fn let_owner_acknowledge(&mut self) {
        if let Some(loss) = self.tracker.open().find(|finding| is_about(finding, DATA_LOST))
            && self.rng.random_ratio(1, 30)
        {
            self.acknowledged_loss = loss.since.map(Timestamp::from_secs);
            self.has_unacknowledged_loss = false;
        }
    }

    fn check_silence(&self, controller: Option<&Controller>, world: &mut World) -> Result<(), Violation> {
        if self.tracker.open().chain(self.tracker.waiting()).next().is_some() {
            return Ok(());
        }
        world.count(Event::SilentLook);
        let key = &world.chain.key;
        // A controller knows nothing of its rights until its claim has landed.
        let decided = self.folder.decision.as_ref().map(|decision| &decision.status);
        let is_superseded = controller.is_some_and(|controller| !controller.has_claim(world));
        let troubles = [
            (self.outage.is_some(), "nothing serves"),
            (self.has_unacknowledged_loss, "data was lost"),
            (controller.is_none(), "no controller runs"),
            (!world.has_chain(), "the chain is away"),
            (decided.is_some() && is_superseded, "another controller has the claim"),
            (decided.is_some() && !key.is_valid(world.now), "the key is not valid"),
            (decided.is_some() && key.transactions_left == 0, "the ether is used up"),
            (decided.is_some_and(|status| status.trial == Trial::Rejected), "the version is rejected"),
        ];
        match troubles.into_iter().find(|(applies, _)| *applies) {
            Some((_, trouble)) => Err(format!("the watcher is silent, and {trouble}")),
            None => Ok(()),
        }
    }
}

fn has_visitors(world: &World) -> bool {
    world.load > 0 && world.has_link()
}

fn is_about(finding: &Finding, matter: &str) -> bool {
    finding.name.rsplit(':').next() == Some(matter)
}

/// The gateway stops with its controller, so the lack of one is an outage too.
fn is_about_outage(finding: &Finding) -> bool {
    is_about(finding, NOTHING_SERVES) || is_about(finding, NO_CONTROLLER)
}
