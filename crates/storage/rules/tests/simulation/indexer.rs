//! An indexer's round, as in `operator/indexer/src/round.rs`.

mod audit;
mod commits;
mod index;
mod pay;
mod pins;
mod placement;
mod repair;
mod undo;

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use iono_primitives::ProviderId;
use iono_storage_api::Code;
use iono_storage_rules::holders::roster::{self, Size};
use iono_storage_rules::holders::schedule::{self, Schedule};
use iono_storage_rules::holders::silence::{self, Clock};
use iono_storage_rules::holders::{Member, MemberMap};
use iono_storage_rules::money::channels::fullest_channel;
use iono_time::Timestamp;

use iono_storage_rules::standby::{RentSurvey, Role, is_newly_named, misses_rent};
use iono_vault::UndoTime;

pub(crate) use self::commits::{append, collect_promises};
use self::index::Index;
pub(crate) use self::undo::{change_notices, notices, take_undo_time};
use crate::chain::{Chain, START};
use crate::holder::State;
use crate::network::{Party, Step};
use crate::time::HOUR;
use crate::world::{FREE_BYTES, World, account_of};

// These are the shipped settings.
const HEARTBEAT_INTERVAL: Duration = Duration::from_mins(1);
const CYCLE_INTERVAL: Duration = Duration::from_mins(10);
const AUDIT_INTERVAL: Duration = HOUR;
const SILENCE_TIMEOUT: Duration = HOUR;

type States = BTreeMap<ProviderId, State>;

pub(crate) struct Indexer {
    number: usize,
    party: Party,
    pub(crate) members: MemberMap,
    pub(crate) index: Index,
    may_skip_silent: bool,
    undo_time: Option<UndoTime>,
    /// The revision of the undo time after which the rent of freed copies has last begun anew.
    followed_revision: u64,
    memory: Memory,
    pub(crate) next_round_at: Timestamp,
}

/// What a crash loses.
struct Memory {
    schedule: Schedule,
    /// The instant that stands for the beginning of the history.
    epoch: Instant,
    next_audits_at: Timestamp,
    is_caught_up: bool,
    is_dismissed: bool,
    /// The holders that have shown their unused copies.
    checked: BTreeSet<ProviderId>,
    pinning_holders: BTreeSet<ProviderId>,
    rent_requested_at: Timestamp,
    was_collateral_short: bool,
}

impl Memory {
    fn new() -> Self {
        Self {
            schedule: Schedule::new(AUDIT_INTERVAL, CYCLE_INTERVAL),
            epoch: Instant::now(),
            next_audits_at: Timestamp::EPOCH,
            is_caught_up: false,
            is_dismissed: false,
            checked: BTreeSet::new(),
            pinning_holders: BTreeSet::new(),
            rent_requested_at: Timestamp::EPOCH,
            was_collateral_short: false,
        }
    }
}

fn clock(world: &World) -> Clock {
    Clock { unix_now: world.now(), silence_timeout: SILENCE_TIMEOUT }
}

impl Indexer {
    pub(crate) fn new(number: usize) -> Self {
        Self {
            number,
            party: Party::Indexer(number),
            members: MemberMap::new(),
            index: Index::default(),
            may_skip_silent: false,
            undo_time: None,
            followed_revision: 0,
            memory: Memory::new(),
            next_round_at: START,
        }
    }

    pub(crate) fn restart(&mut self, now: Timestamp) {
        self.memory = Memory::new();
        self.next_round_at = now;
    }

    /// Has the next heartbeat take place. Those between audits are skipped while nothing happens.
    pub(crate) fn stir(&mut self, now: Timestamp) {
        self.next_round_at = self.next_round_at.min(now + HEARTBEAT_INTERVAL);
    }

    pub(crate) fn counted(&self) -> Vec<ProviderId> {
        self.providers_where(|member| member.health().counts())
    }

    pub(crate) fn round(&mut self, world: &mut World) -> Step {
        let instant = self.memory.epoch + world.now().saturating_duration_since(START);
        let are_audits_due = self.memory.schedule.are_audits_due(instant);
        if are_audits_due {
            self.memory.next_audits_at = world.now() + AUDIT_INTERVAL;
        }
        self.next_round_at = self.memory.next_audits_at;
        world.step(self.party)?;
        let has_chain = world.network.connects(self.party, Party::Chain);
        let is_audit_round = are_audits_due && has_chain;
        if is_audit_round {
            if self.renew_mandate(world)? == Role::Manager {
                placement::choose_holders(self, world)?;
            } else {
                self.memory.schedule.note_audits(instant);
            }
        }
        if self.memory.is_dismissed {
            return Ok(());
        }

        let were_silent = self.providers_where(|member| member.is_silent);
        let mut states = self.send_heartbeats(world, is_audit_round)?;
        if is_audit_round {
            pay::learn_terms(self, world, &states)?;
        }
        commits::catch_up(self, world)?;
        let offered_commit = self.index.journal.head().number;
        if is_audit_round {
            let answering: Vec<ProviderId> = states.keys().copied().collect();
            let uninformed = undo::spread(self, world, &answering)?;
            states.retain(|provider, _| !uninformed.contains(provider));
            pins::follow_lock(self, world, &answering)?;
            undo::age_notices(self, world.now());
        }
        let visits = audit::visit_all(self, world, &states, is_audit_round)?;
        pins::want_restorable(self);
        if is_audit_round {
            if self.providers_where(Member::has_taken_vault).len() >= world.descriptor.needed_holders() {
                self.memory.schedule.note_audits(instant);
            }
            pay::settle(self, world, &states, &visits, offered_commit)?;
        } else if has_chain {
            pay::count_late_audits(self, world, &visits, offered_commit);
            if schedule::has_any_returned(&were_silent, &visits) {
                self.memory.schedule.make_audits_due();
                self.stir(world.now());
            }
        }

        if self.members.values().any(Member::holds_up_repairs) {
            return Ok(());
        }
        let counted = self.counted();
        if self.memory.schedule.is_repair_due(&counted, &visits) {
            repair::restore_copies(self, world, &states)?;
            self.memory.schedule.note_repair(counted);
        }
        if has_chain && schedule::are_releases_due(is_audit_round, &visits) {
            placement::release_holders(self, world, &visits)?;
            repair::release_copies(self, world)?;
        }
        Ok(())
    }

    fn renew_mandate(&mut self, world: &mut World) -> Step<Role> {
        let account = account_of(self.number);
        let role_so_far = Role::of(account, world.view());
        if role_so_far != Role::Manager {
            self.may_skip_silent = false;

            for provider in
                roster::released_by_another(&self.members, world.view(), Size::of(&world.descriptor))
            {
                self.remove(provider);
            }
            roster::forget_records(&mut self.members);
            self.index = Index::default();
            self.memory.is_caught_up = false;
        }
        if role_so_far.takes_over(world.view().fund.take_over_at, world.now())
            && !is_newly_named(world.descriptor.revision, world.now())
        {
            world.transact(self.party, |chain| chain.hand_to(account))?;
            world.note("takeovers", self.party);
        }
        let role = Role::of(account, world.view());
        self.memory.is_dismissed = role != Role::Manager;

        if role == Role::Standby {
            self.watch_rent(world)?;
        }
        Ok(role)
    }

    fn watch_rent(&mut self, world: &mut World) -> Step {
        let providers = world.view().providers();
        let mut survey = RentSurvey {
            waiting_holders: 0,
            all_holders: providers.len(),
            has_money: !world.view().fund.free.is_zero() || fullest_channel(world.view()).is_some(),
            requested_at: self.memory.rent_requested_at,
        };
        for provider in providers {
            if let Ok(State { arrears, .. }) = world.state(self.party, provider)? {
                let debt = world.view().units(arrears.debt);
                survey.waiting_holders += usize::from(misses_rent(arrears.paid_at, debt, world.now()));
            }
        }
        if survey.is_request_due(world.now()) {
            world.transact(self.party, Chain::request_rent)?;
            self.memory.rent_requested_at = world.now();
        }
        Ok(())
    }

    fn send_heartbeats(&mut self, world: &mut World, is_audit_round: bool) -> Step<States> {
        let mut states = States::new();
        for (&provider, member) in &self.members {
            let answer = match world.state(self.party, provider)? {
                Ok(state) if member.has_taken_vault() => Ok(state),
                Err(Code::Unavailable) => continue,
                _ => world.attach(self.party, provider)?,
            };
            if let Ok(state) = answer {
                states.insert(provider, state);
            }
        }
        let free_bytes = states.keys().map(|provider| (*provider, FREE_BYTES)).collect();
        silence::note_heartbeats(&mut self.members, &free_bytes, is_audit_round, clock(world));
        Ok(states)
    }

    fn providers_where(&self, is_wanted: impl Fn(&Member) -> bool) -> Vec<ProviderId> {
        self.members.iter().filter(|(_, member)| is_wanted(member)).map(|(provider, _)| *provider).collect()
    }

    fn member(&mut self, provider: ProviderId) -> &mut Member {
        self.members.get_mut(&provider).expect("a member")
    }

    fn remove(&mut self, provider: ProviderId) {
        self.members.remove(&provider);
        self.index.copies.retain(|copy| copy.provider != provider);
    }
}
