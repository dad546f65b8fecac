//! A history is a row of seasons. Each has a storm of writes and faults, and then a calm in which all parties are back.

use std::collections::BTreeSet;
use std::time::Duration;

use alloy_primitives::B256;
use iono_primitives::ProviderId;
use iono_storage_rules::undo::{needs_notices, notice_period};
use iono_time::days;
use iono_vault::{Price, UndoTime};
use rand::RngExt as _;
use rand::seq::{IndexedRandom as _, IteratorRandom as _};

use crate::chain::{DOLLAR, NOTICE_PERIOD, START};
use crate::checks::{self, STATED_RETENTION, Season};
use crate::client::{self, Change};
use crate::journal::Name;
use crate::lock::{self, Lock};
use crate::network::{Crash, Cut, Party, Step};
use crate::parties::Parties;
use crate::time::{DAY, HOUR, SECOND};
use crate::world::{Tally, World, account_of};

const NAMES: Name = 8;
const MAX_OUTAGE: Duration = days(40);
/// So many holders may lose data in a season. The calm is the time for repairs.
const MAX_LOSERS: usize = 2;
/// After a takeover some rent is paid only when the old channels have ended.
const CALM_TIME: Duration = NOTICE_PERIOD.saturating_add(DAY);

/// How far the owner is in dealing with a thief. It repeats `lock` and `unlock` until they succeed.
enum Incident {
    None,
    Unnoticed,
    Locking,
    Locked(Lock),
    Unlocking,
}

pub(crate) struct History {
    parties: Parties,
    has_standby: bool,
    has_stable_token: bool,
    season: Season,
    losers: BTreeSet<ProviderId>,
    /// The undo time that the owner signs at first. A vault without one has given out no credential.
    undo_time: Option<UndoTime>,
    incident: Incident,
    /// A lock has ended since the last calm.
    has_unlocked: bool,
}

fn new_season(world: &World) -> Season {
    let price = world.view().rate.price;
    Season { first_manager: world.manager(), token_prices: price..=price }
}

impl History {
    pub(crate) fn new(seed: u64, is_traced: bool) -> Self {
        let mut world = World::new(seed, is_traced);
        let undo_days =
            [None, Some(7), Some(7), Some(14), Some(30)].choose(&mut world.random).expect("not empty");
        Self {
            undo_time: undo_days.map(|days| UndoTime { days, ..UndoTime::default() }),
            incident: Incident::None,
            has_unlocked: false,
            has_standby: seed.is_multiple_of(2),
            has_stable_token: world.random.random_ratio(2, 3),
            season: new_season(&world),
            losers: BTreeSet::new(),
            parties: Parties::new(world),
        }
    }

    pub(crate) fn run(mut self, min_days: u64) -> Tally {
        self.parties.pass(HOUR);
        if let Some(time) = self.undo_time {
            assert!(self.change_undo_time(|_| time).is_ok(), "a new vault takes no undo time");
            self.parties.client.gives_notices = needs_notices(time);
        }
        while self.parties.world.now() < START + days(min_days) {
            self.begin_season();
            self.storm();
            self.calm();
        }
        self.parties.world.tally
    }

    fn begin_season(&mut self) {
        let world = &mut self.parties.world;
        self.season = new_season(world);
        self.losers.clear();
        // After a takeover the owner names the former manager as the standby, with the database that it has.
        if self.has_standby && world.view().fund.settings.standby.is_zero() {
            world.descriptor.revision = world.now().as_secs();
            world.chain.view.fund.settings.standby = account_of(1 - world.manager());
        }
        self.parties.top_up();
        if matches!(self.incident, Incident::Locked(_)) {
            let is_stored = self.upload().and_then(|change| self.write(&change)).is_ok();
            assert!(!is_stored, "{}: a locked vault takes a put", self.parties.world.moment());
            return;
        }
        for _ in 0..3 {
            let is_stored = self.upload().and_then(|change| self.write(&change)).is_ok();
            assert!(
                is_stored,
                "{}: a put fails, with money and all parties there",
                self.parties.world.moment()
            );
        }
    }

    fn storm(&mut self) {
        for _ in 0..self.parties.world.random.random_range(3..40) {
            match self.parties.world.random.random_range(0..20) {
                0..8 => self.command(),
                8..11 => self.crash(120),
                11..15 => self.cut(),
                15 => self.stop_several_holders(),
                16 => self.lose_data(),
                17 => self.change_prices(),
                18 => self.change_money(),
                _ => self.parties.client.delete_cache(),
            }
            self.advance_incident();
            let pause = self.duration(5 * DAY);
            self.parties.pass(pause);
        }
    }

    fn advance_incident(&mut self) {
        let random = &mut self.parties.world.random;
        match self.incident {
            Incident::None if self.undo_time.is_some() && random.random_ratio(1, 15) => self.steal(),
            // The owner also locks on a mere suspicion, and soon after an unlock.
            Incident::None if self.undo_time.is_some() && random.random_ratio(1, 40) => {
                self.incident = Incident::Locking;
            }
            Incident::Unnoticed if random.random_ratio(1, 3) => self.incident = Incident::Locking,
            Incident::Locked(_) if random.random_ratio(1, 25) => self.incident = Incident::Unlocking,
            _ => {}
        }
        self.repeat_lock_or_unlock();
    }

    fn repeat_lock_or_unlock(&mut self) {
        let is_locked = match self.incident {
            Incident::Locking => true,
            Incident::Unlocking => false,
            Incident::None | Incident::Unnoticed | Incident::Locked(_) => return,
        };
        let owners_reader = B256::repeat_byte(1);
        let Ok(time) = self.change_undo_time(|present| UndoTime { is_locked, owners_reader, ..present })
        else {
            self.parties.world.note("failed locks and unlocks", is_locked);
            return;
        };
        let world = &mut self.parties.world;
        world.note(if is_locked { "locks" } else { "unlocks" }, time.revision);
        self.incident =
            if is_locked { Incident::Locked(Lock::begin(world, world.now())) } else { Incident::None };
        self.has_unlocked = !is_locked;
    }

    fn change_undo_time(&mut self, change: impl FnOnce(UndoTime) -> UndoTime) -> Step<UndoTime> {
        let Parties { world, indexers, .. } = &mut self.parties;
        client::change_undo_time(world, &mut indexers[world.manager()], change)
    }

    /// A thief removes or overwrites every object, and frees its slice as early as the indexer allows. It has the
    /// vault's keys, so the owner's client stands for it.
    fn steal(&mut self) {
        self.incident = Incident::Unnoticed;
        self.parties.world.note("thefts", ());
        if self.parties.client.gives_notices && self.parties.world.random.random() {
            self.give_false_notices();
        }
        let gives_notices = self.parties.client.gives_notices;
        for name in 0..NAMES {
            let overwrites = self.parties.world.random.random_ratio(1, 4);
            let Ok(change) = (if overwrites { self.upload() } else { Ok(Change::Remove) }) else { continue };
            self.parties.client.gives_notices = false;
            let is_freed = self.write_to(name, &change).is_ok();
            self.parties.client.gives_notices = gives_notices;
            if !is_freed && self.write_to(name, &change).is_ok() {
                self.parties.world.note("removals that a thief could not free at once", name);
            }
        }
    }

    /// The thief lets the undo time pass while all objects are still there.
    fn give_false_notices(&mut self) {
        let Parties { world, indexers, client, .. } = &mut self.parties;
        let roots = client.cache.kept_slices().into_keys().collect();
        if client.give_notices(world, &mut indexers[world.manager()], roots).is_ok() {
            world.note("false notices", ());
            self.parties.pass(notice_period(self.undo_time.unwrap_or_default()) + 2 * HOUR);
        }
    }

    fn calm(&mut self) {
        let parties = &mut self.parties;
        parties.world.network.crashes.clear();
        while let Some(time) = parties.world.network.next_return() {
            parties.pass(time.saturating_duration_since(parties.world.now()));
        }
        parties.world.note("calms", ());
        parties.pass(HOUR);
        // A machine that has read a commit which was then abandoned takes that for a fork. It may notice only at its
        // second command, since the first also asks the former holder that has the commit.
        if (0..2).any(|_| parties.client.sync(&mut parties.world).is_err()) {
            let journal = &parties.indexers[parties.world.manager()].index.journal;
            let is_abandoned = !journal.contains(parties.client.cache.head());
            assert!(is_abandoned, "{}: the owner's machine does not open the vault", parties.world.moment());
            parties.client.delete_cache();
            parties.world.note("forced recoveries", ());
        }
        parties.top_up();
        parties.pass(CALM_TIME);
        if matches!(self.incident, Incident::Locking | Incident::Unlocking) {
            self.repeat_lock_or_unlock();
            let is_done = matches!(self.incident, Incident::None | Incident::Locked(_));
            assert!(
                is_done,
                "{}: a lock or its end fails, with all parties there",
                self.parties.world.moment()
            );
            self.parties.pass(CALM_TIME);
        }
        let has_unlocked = std::mem::take(&mut self.has_unlocked);
        if has_unlocked {
            self.parties.pass(STATED_RETENTION + DAY);
        }
        self.check(has_unlocked);
    }

    fn check(&mut self, has_unlocked: bool) {
        let parties = &mut self.parties;
        let manager = &parties.indexers[parties.world.manager()];
        let journal = &manager.index.journal;
        checks::objects_are_readable(&mut parties.world, &parties.client);
        let undo_days = self.undo_time.unwrap_or_default().days;
        checks::undo_time_is_kept(&mut parties.world, journal, &parties.client, undo_days);
        if let Incident::Locked(lock) = &mut self.incident {
            lock.check_pinned(&mut parties.world, journal);
        }
        if has_unlocked {
            lock::check_freed_are_gone(&mut parties.world, journal, &parties.tenures);
        }
        checks::rent_is_agreed(&mut parties.world, manager, &parties.tenures, &self.season);
        parties.tenures.renew(manager);
    }

    /// A time from a second up to `max`. Seconds, hours, days and weeks are all common.
    fn duration(&mut self, max: Duration) -> Duration {
        let random = &mut self.parties.world.random;
        let bounds = [SECOND, Duration::from_mins(10), 4 * HOUR, DAY, 3 * DAY, 10 * DAY, max];
        let bound = *bounds.choose(random).expect("not empty");
        Duration::from_secs(random.random_range(1..=bound.min(max).as_secs()))
    }

    fn some_holder(&mut self) -> ProviderId {
        let world = &mut self.parties.world;
        world.view().providers().into_iter().choose(&mut world.random).expect("the vault has holders")
    }

    fn some_party(&mut self) -> Party {
        let manager = self.parties.world.manager();
        match self.parties.world.random.random_range(0..10) {
            0..4 => Party::Indexer(manager),
            4 => Party::Indexer(1 - manager),
            5 => Party::Client,
            _ => Party::Holder(self.some_holder()),
        }
    }

    fn command(&mut self) {
        let random = &mut self.parties.world.random;
        let is_slow = random.random_ratio(1, 8);
        let is_interrupted = random.random_ratio(1, 2);
        let change = match random.random_range(0..8) {
            0 => Ok(Change::Remove),
            1 => Ok(Change::CopyOf(random.random_range(0..NAMES))),
            _ => self.upload(),
        };
        if is_slow {
            self.cut();
            // The client commits no upload that is older.
            let time = self.duration(3 * DAY);
            self.parties.pass(time);
        }
        if is_interrupted {
            self.crash(4 * self.parties.world.descriptor.wanted_holders() as u32 + 4);
        }
        if change.and_then(|change| self.write(&change)).is_err() {
            self.parties.world.note("failed writes", ());
        }
    }

    fn upload(&mut self) -> Step<Change> {
        let manager = &self.parties.indexers[self.parties.world.manager()];
        client::upload(&mut self.parties.world, manager)
    }

    fn write(&mut self, change: &Change) -> Step {
        let name = self.parties.world.random.random_range(0..NAMES);
        self.write_to(name, change)?;
        let Parties { world, indexers, client, .. } = &mut self.parties;
        client.update_notices(world, &mut indexers[world.manager()])?;
        if matches!(change, Change::Put(_)) { client.fit_daily_limit(world) } else { Ok(()) }
    }

    fn write_to(&mut self, name: Name, change: &Change) -> Step {
        let Parties { world, indexers, client, .. } = &mut self.parties;
        let manager = &mut indexers[world.manager()];
        client.write(world, manager, name, change)?;
        world.note("acknowledged writes", format_args!("{name}: {change:?}"));
        Ok(())
    }

    fn crash(&mut self, max_steps: u32) {
        let party = self.some_party();
        let steps_left = self.parties.world.random.random_range(0..max_steps);
        let downtime = if party == Party::Client { SECOND } else { self.duration(MAX_OUTAGE) };
        self.plan(Crash { party, steps_left, downtime });
    }

    fn stop_several_holders(&mut self) {
        let downtime = self.duration(MAX_OUTAGE);
        for _ in 0..4 {
            let party = Party::Holder(self.some_holder());
            self.plan(Crash { party, steps_left: 0, downtime });
        }
    }

    fn plan(&mut self, crash: Crash) {
        let world = &mut self.parties.world;
        if world.network.is_running(crash.party) {
            world.network.crashes.retain(|other| other.party != crash.party);
            world.network.crashes.push(crash);
            world.note("planned crashes", crash);
        }
    }

    fn cut(&mut self) {
        let party = self.some_party();
        let from = match self.parties.world.random.random_range(0..5) {
            0 => None,
            1 => Some(Party::Chain),
            _ => Some(self.some_party()),
        };
        let time = self.duration(MAX_OUTAGE);
        let world = &mut self.parties.world;
        world.network.cuts.push(Cut { party, from, until: world.now() + time });
        world.note(
            "cut links",
            format_args!("{party:?} from {from:?} for {:.3} days", time.div_duration_f64(DAY)),
        );
    }

    fn lose_data(&mut self) {
        let provider = self.some_holder();
        if self.losers.len() == MAX_LOSERS && !self.losers.contains(&provider) {
            return;
        }
        self.losers.insert(provider);
        self.parties.tenures.note_loss(provider);
        if let Incident::Locked(lock) = &mut self.incident {
            lock.note_loss(provider);
        }
        let world = &mut self.parties.world;
        if world.random.random() {
            world.holders.remove(&provider);
            world.note("lost disks", provider);
        } else if let Some(holder) = world.holders.get_mut(&provider) {
            holder.files.retain(|_, _| world.random.random());
            world.note("losses of pieces", provider);
        }
    }

    fn change_prices(&mut self) {
        let provider = self.some_holder();
        let world = &mut self.parties.world;
        world.change_offer(provider);
        world.nominal_price = Price(world.random.random_range(DOLLAR..15 * DOLLAR));
        if !self.has_stable_token {
            world.chain.view.rate.price = world.random.random_range(DOLLAR / 2..2 * DOLLAR).into();
        }
        let price = world.view().rate.price;
        let so_far = &self.season.token_prices;
        self.season.token_prices = price.min(*so_far.start())..=price.max(*so_far.end());
        world.note("changes of prices", price);
    }

    fn change_money(&mut self) {
        let world = &mut self.parties.world;
        if world.random.random() {
            let free = std::mem::take(&mut world.chain.view.fund.free);
            world.note("withdrawals", free);
        } else {
            self.parties.top_up();
        }
    }
}
