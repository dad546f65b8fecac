//! The owner's commands, as in `crates/storage/storage`.

mod commit;
mod undo;

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::slice::from_ref;

use alloy_primitives::B256;
use iono_primitives::ProviderId;
use iono_storage_api::Code;
use iono_storage_messages::NoticeChange;
use iono_storage_rules::custody::Custodies;
use iono_storage_rules::freeing::SliceState;
use iono_storage_rules::holders::repair::wanted_copies;
use iono_storage_rules::journal::{Comparison, JournalDecision, reading_order, support};
use iono_storage_rules::money::limit::{self, Stored};
use iono_storage_rules::undo::Upkeep;
use iono_time::Timestamp;
use iono_vault::{DATA_SHARDS, Head, MAX_PIECE_BYTES, Piece, RETENTION, SHARDS, Slice};
use rand::RngExt as _;
use rand::seq::SliceRandom as _;

use self::commit::{ATTEMPTS, obtain_promises, restore_missing_copies, send, writable_providers};
pub(crate) use self::undo::change_undo_time;
use crate::indexer::{self, Indexer};
use crate::journal::{Commit, Content, Journal, Name};
use crate::network::{Aborted, Party, Step};
use crate::time::day_number;
use crate::world::World;

/// What a holder has answered to a sync.
struct Announced {
    journal: Journal,
    is_former: bool,
}

#[derive(Debug, Clone)]
pub(crate) enum Change {
    Put(Rc<Slice>),
    CopyOf(Name),
    Remove,
}

#[derive(Default)]
pub(crate) struct Client {
    pub(crate) cache: Journal,
    asked_former: BTreeSet<ProviderId>,
    freed_by_day: BTreeMap<u64, u64>,
    /// Its commits free no slice that they leave unused, since the vault's undo time needs notices.
    pub(crate) gives_notices: bool,
    /// When the first notice for each slice was sent.
    pub(crate) noticed_at: BTreeMap<B256, Timestamp>,
    /// What a read of each name may give: its acknowledged content, or that of a later write which has failed.
    pub(crate) expected: BTreeMap<Name, Vec<Content>>,
}

impl Client {
    pub(crate) fn delete_cache(&mut self) {
        self.cache = Journal::default();
        self.asked_former.clear();
        self.freed_by_day.clear();
    }

    /// Reads the journal from the holders. A machine asks each former one once.
    pub(crate) fn sync(&mut self, world: &mut World) -> Step {
        let local_length = self.cache.head().number;
        let all = world.view().all_providers();
        let former = &all - &world.view().providers();
        let mut answers = Vec::new();
        for provider in &all - &(&former & &self.asked_former) {
            if let Ok(journal) = world.ask(Party::Client, provider, |holder, _| Ok(holder.journal.clone()))? {
                answers.push(Announced { journal, is_former: former.contains(&provider) });
            }
        }
        let heads: Vec<Head> = answers.iter().map(|answer| answer.journal.head()).collect();
        answers.sort_by_key(|answer| (reading_order(answer.journal.head(), 0, &heads), answer.is_former));
        let mut agreeing_lengths = Vec::new();
        for Announced { mut journal, is_former } in answers {
            let may_be_abandoned = is_former && !support(journal.head(), &heads).may_be_acknowledged();
            if may_be_abandoned && !self.cache.contains(journal.head()) {
                journal.drop_last();
            }
            if self.cache.follow(&journal).is_ok() {
                agreeing_lengths.push(journal.head().number);
            }
        }
        let comparison = Comparison {
            answered: heads.len(),
            conflicting: heads.len() - agreeing_lengths.len(),
            agreeing_lengths,
            local_length,
            has_seen_commit: true,
        };
        if comparison.verdict() != JournalDecision::Accepted {
            return Err(Aborted);
        }
        if !heads.is_empty() {
            self.asked_former = former;
        }
        Ok(())
    }

    /// It succeeds if the write is acknowledged.
    pub(crate) fn write(
        &mut self,
        world: &mut World,
        manager: &mut Indexer,
        name: Name,
        change: &Change,
    ) -> Step {
        self.sync(world)?;
        let mut uploads = match change {
            Change::Put(slice) => Custodies::of_uploads(from_ref(slice)),
            Change::CopyOf(_) | Change::Remove => Custodies::default(),
        };
        for _ in 0..ATTEMPTS {
            let commit = self.prepare(world, name, change);
            let Some(custodies) = self.commit(world, manager, &commit, &mut uploads)? else { continue };
            self.cache.append(&commit).expect("it continues the cache");
            if let Some(slice) = &commit.added {
                restore_missing_copies(world, slice, &custodies)?;
            }
            self.expected.insert(name, vec![commit.content.clone()]);
            return Ok(());
        }
        Err(Aborted)
    }

    /// Returns what the holders have signed, or `None` if another commit has taken the place.
    fn commit(
        &mut self,
        world: &mut World,
        manager: &mut Indexer,
        commit: &Rc<Commit>,
        uploads: &mut Custodies,
    ) -> Step<Option<Custodies>> {
        let answer = match obtain_promises(world, manager, commit, uploads)? {
            Ok(()) => send(world, manager, commit)?,
            Err(code) => Err(code),
        };
        match answer {
            Ok(custodies) => Ok(Some(custodies)),
            Err(Code::Conflict) => self.sync(world).map(|()| None),
            Err(_) => Err(Aborted),
        }
    }

    fn prepare(&mut self, world: &mut World, name: Name, change: &Change) -> Rc<Commit> {
        let objects = self.cache.objects();
        let old = objects.get(&name).cloned();
        let content = match change {
            Change::Put(slice) => Some(Rc::clone(slice)),
            Change::CopyOf(source) => objects.get(source).cloned(),
            Change::Remove => None,
        };
        let state = |slice: &Rc<Slice>| match objects.values().filter(|used| *used == slice).count() {
            0 => SliceState::Unknown,
            users => SliceState::Kept { used_bytes: users as i64 * i64::from(slice.piece.size) },
        };
        let growth_bytes = |slice: &Rc<Slice>| {
            let new_users =
                i64::from(content.as_ref() == Some(slice)) - i64::from(old.as_ref() == Some(slice));
            new_users * i64::from(slice.piece.size)
        };
        let added = content.clone().filter(|slice| state(slice).is_added(growth_bytes(slice)));
        let freed =
            old.clone().filter(|slice| !self.gives_notices && state(slice).is_freed(growth_bytes(slice)));
        self.expected.entry(name).or_insert_with(|| vec![None]).push(content.clone());
        Rc::new(Commit { name: Some(name), content, added, freed, ..self.empty_commit(world) })
    }

    fn empty_commit(&self, world: &mut World) -> Commit {
        let previous = self.cache.head();
        let head = Head { number: previous.number + 1, hash: B256::new(world.random.random()) };
        Commit { previous, head, signed_at: world.now(), name: None, content: None, added: None, freed: None }
    }

    /// It sends no request for a vault with the default undo time.
    pub(crate) fn update_notices(&mut self, world: &mut World, manager: &mut Indexer) -> Step {
        if !self.gives_notices {
            return Ok(());
        }
        let to = Party::Indexer(world.manager());
        let notices =
            world.send(Party::Client, to, |_| Ok(indexer::notices(manager)))?.map_err(|_| Aborted)?;
        self.sync(world)?;
        let mut unused = self.cache.kept_slices();
        for slice in self.cache.objects().values() {
            unused.remove(&slice.piece.root);
        }
        let upkeep = Upkeep::of(&notices, unused.keys().copied().collect());
        send_notices(world, manager, &NoticeChange::Withdraw(upkeep.withdraw))?;
        self.give_notices(world, manager, upkeep.give)?;
        for root in upkeep.free {
            let commit = Rc::new(Commit { freed: unused.remove(&root), ..self.empty_commit(world) });
            self.commit(world, manager, &commit, &mut Custodies::default())?.ok_or(Aborted)?;
            self.cache.append(&commit).expect("it continues the cache");
            world.note("slices freed after a notice", root);
        }
        Ok(())
    }

    pub(crate) fn give_notices(
        &mut self,
        world: &mut World,
        manager: &mut Indexer,
        roots: Vec<B256>,
    ) -> Step {
        for root in &roots {
            self.noticed_at.entry(*root).or_insert(world.now());
        }
        send_notices(world, manager, &NoticeChange::Give(roots))
    }

    pub(crate) fn fit_daily_limit(&mut self, world: &mut World) -> Step {
        let added_bytes = self.cache.slice_bytes(|commit| &commit.added) * world.scale;
        let freed_bytes = self.cache.slice_bytes(|commit| &commit.freed) * world.scale;
        self.freed_by_day.entry(day_number(world.now())).or_insert(freed_bytes);
        let expired = self.freed_by_day.range(..=day_number(world.now() - RETENTION)).next_back();
        let expired_bytes = expired.or(self.freed_by_day.first_key_value()).map_or(0, |(_, bytes)| *bytes);
        let stored = Stored {
            bytes: added_bytes - expired_bytes,
            replicas: world.descriptor.replicas,
            is_coded: world.descriptor.is_coded,
            ceiling: world.descriptor.ceiling.storage,
        };
        let Some(raised) = limit::raised(stored, world.view()) else { return Ok(()) };
        world.note("raised limits", raised);
        world.transact(Party::Client, |chain| chain.view.fund.settings.daily_limit = raised)
    }
}

fn send_notices(world: &mut World, manager: &mut Indexer, change: &NoticeChange) -> Step {
    let answer = world.send(Party::Client, Party::Indexer(world.manager()), |_| {
        indexer::change_notices(manager, change);
        Ok(())
    })?;
    answer.map_err(|_| Aborted)
}

pub(crate) fn upload(world: &mut World, manager: &Indexer) -> Step<Change> {
    let mut candidates = writable_providers(world, manager)?;
    candidates.shuffle(&mut world.random);
    let size = world.random.random_range(1 << 20..=MAX_PIECE_BYTES);
    let shard_count = if world.descriptor.is_coded { SHARDS } else { 0 };
    let mut new_piece = |size| Piece { root: B256::new(world.random.random()), size };
    let shards = (0..shard_count).map(|_| new_piece(size / DATA_SHARDS as u32)).collect();
    let mut slice = Slice { piece: new_piece(size), shards, holders: Vec::new(), is_temporary: false };
    let mut holders = Vec::new();
    for &piece in slice.pieces() {
        for _ in 0..wanted_copies(&slice, &world.descriptor) {
            holders.push(world.store(Party::Client, piece, &mut candidates)?.ok_or(Aborted)?);
        }
    }
    slice.holders = holders.into_iter().map(|provider| provider.0).collect();
    Ok(Change::Put(Rc::new(slice)))
}
