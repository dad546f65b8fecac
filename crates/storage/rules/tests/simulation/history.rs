//! A history is a row of seasons. Each has a storm of writes and faults, and then a calm in which all parties are back.

use std::collections::BTreeSet;

use iono_time::{DAY, HOUR};
use iono_vault::Price;
use rand::Rng as _;
use rand::seq::{IndexedRandom as _, IteratorRandom as _};

use crate::chain::{DOLLAR, NOTICE_SECONDS, START};
use crate::checks::{self, Season};
use crate::client::{self, Change};
use crate::journal::Name;
use crate::network::{Crash, Cut, Party, Step};
use crate::parties::Parties;
use crate::world::{Tally, World, account_of};

const NAMES: Name = 8;
const MAX_OUTAGE_SECONDS: u64 = 40 * DAY;
/// So many holders may lose data in a season. The calm is the time for repairs.
const MAX_LOSERS: usize = 2;
/// After a takeover some rent is paid only when the old channels have ended.
const CALM_SECONDS: u64 = NOTICE_SECONDS + DAY;

pub(crate) struct History {
    parties: Parties,
    has_standby: bool,
    has_stable_token: bool,
    season: Season,
    losers: BTreeSet<u32>,
}

fn new_season(world: &World) -> Season {
    let price = world.view().token.price;
    Season { first_manager: world.manager(), token_prices: price..=price }
}

impl History {
    pub(crate) fn new(seed: u64, is_traced: bool) -> Self {
        let mut world = World::new(seed, is_traced);
        Self {
            has_standby: seed.is_multiple_of(2),
            has_stable_token: world.random.random_ratio(2, 3),
            season: new_season(&world),
            losers: BTreeSet::new(),
            parties: Parties::new(world),
        }
    }

    pub(crate) fn run(mut self, min_days: u64) -> Tally {
        self.parties.pass(HOUR);
        while self.parties.world.now() < START + min_days * DAY {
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
            world.descriptor.revision = world.now();
            world.chain.view.fund.settings.standby = account_of(1 - world.manager());
        }
        self.parties.top_up();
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
            let pause = self.duration(5 * DAY);
            self.parties.pass(pause);
        }
    }

    fn calm(&mut self) {
        let parties = &mut self.parties;
        parties.world.network.crashes.clear();
        while let Some(time) = parties.world.network.next_return() {
            parties.pass(time - parties.world.now());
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
        parties.pass(CALM_SECONDS);

        let manager = &parties.indexers[parties.world.manager()];
        checks::objects_are_readable(&mut parties.world, &parties.client);
        checks::rent_is_agreed(&mut parties.world, manager, &parties.tenures, &self.season);
        parties.tenures.renew(manager);
    }

    /// A time from a second up to `max_seconds`. Seconds, hours, days and weeks are all common.
    fn duration(&mut self, max_seconds: u64) -> u64 {
        let random = &mut self.parties.world.random;
        let bounds = [1, 600, 4 * HOUR, DAY, 3 * DAY, 10 * DAY, max_seconds];
        let bound = *bounds.choose(random).expect("not empty");
        random.random_range(1..=bound.min(max_seconds))
    }

    fn some_holder(&mut self) -> u32 {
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
            let seconds = self.duration(3 * DAY);
            self.parties.pass(seconds);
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
        let Parties { world, indexers, client, .. } = &mut self.parties;
        let name = world.random.random_range(0..NAMES);
        let manager = &mut indexers[world.manager()];
        client.write(world, manager, name, change)?;
        world.note("acknowledged writes", format_args!("{name}: {change:?}"));
        if matches!(change, Change::Put(_)) { client.fit_daily_limit(world) } else { Ok(()) }
    }

    fn crash(&mut self, max_steps: u32) {
        let party = self.some_party();
        let steps_left = self.parties.world.random.random_range(0..max_steps);
        let down_seconds = if party == Party::Client { 1 } else { self.duration(MAX_OUTAGE_SECONDS) };
        self.plan(Crash { party, steps_left, down_seconds });
    }

    fn stop_several_holders(&mut self) {
        let down_seconds = self.duration(MAX_OUTAGE_SECONDS);
        for _ in 0..4 {
            let party = Party::Holder(self.some_holder());
            self.plan(Crash { party, steps_left: 0, down_seconds });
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
        let seconds = self.duration(MAX_OUTAGE_SECONDS);
        let world = &mut self.parties.world;
        world.network.cuts.push(Cut { party, from, until: world.now() + seconds });
        world.note(
            "cut links",
            format_args!("{party:?} from {from:?} for {:.3} days", seconds as f64 / DAY as f64),
        );
    }

    fn lose_data(&mut self) {
        let provider = self.some_holder();
        if self.losers.len() == MAX_LOSERS && !self.losers.contains(&provider) {
            return;
        }
        self.losers.insert(provider);
        self.parties.tenures.note_loss(provider);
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
            world.chain.view.token.price = world.random.random_range(DOLLAR / 2..2 * DOLLAR).into();
        }
        let price = world.view().token.price;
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
