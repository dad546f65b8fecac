//! What the client and the indexers send their requests to: the chain and the holders, behind a network that fails.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;

use alloy_primitives::{Address, B256};
use iono_primitives::ProviderId;
use iono_records::FundState;
use iono_storage_api::Code;
use iono_time::Timestamp;
use iono_vault::{DATA_SHARDS, Descriptor, Manager, Piece, Price, Prices, PublicKey, Slice, UndoTime};
use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};

use crate::chain::{Chain, DOLLAR, START};
use crate::holder::{Holder, State};
use crate::network::{Network, Party, Step};
use crate::time::{DAY, HOUR, SECOND, random_duration};

pub(crate) const FREE_BYTES: u64 = 100 << 40;
const FIRST_NOMINAL_PRICE: Price = Price(10 * DOLLAR);

/// How often each kind of thing has happened.
pub(crate) type Tally = BTreeMap<&'static str, u64>;
/// The outer error ends the caller's work, and the inner one is the other side's refusal.
pub(crate) type RequestResult<T = ()> = Step<Result<T, Code>>;

pub(crate) fn account_of(indexer: usize) -> Address {
    Address::repeat_byte(indexer as u8 + 1)
}

/// Whether these pieces are enough to read a slice.
pub(crate) fn restores(slice: &Slice, pieces: &[Piece]) -> bool {
    let needed = if slice.shards.is_empty() { 1 } else { DATA_SHARDS };
    slice.pieces().iter().filter(|piece| pieces.contains(piece)).count() >= needed
}

pub(crate) struct World {
    seed: u64,
    pub(crate) random: StdRng,
    pub(crate) network: Network,
    pub(crate) chain: Chain,
    pub(crate) descriptor: Descriptor,
    pub(crate) nominal_price: Price,
    /// Each slice is billed like so many, so that a few of them make a vault of terabytes.
    pub(crate) scale: u64,
    /// What each provider asks of a new vault.
    pub(crate) offers: BTreeMap<ProviderId, Prices>,
    /// The holders that have the vault.
    pub(crate) holders: BTreeMap<ProviderId, Holder>,
    /// The holders that have got notice since the checks last looked.
    pub(crate) released: BTreeSet<ProviderId>,
    pub(crate) tally: Tally,
    pub(crate) is_traced: bool,
}

impl World {
    pub(crate) fn new(seed: u64, is_traced: bool) -> Self {
        let mut random = StdRng::seed_from_u64(seed);
        let key = PublicKey(B256::ZERO);
        let endpoint = format!("{:x}@indexer.invalid:1", key.0).parse().expect("an endpoint");
        let descriptor = Descriptor {
            vault: B256::ZERO,
            revision: 0,
            key,
            indexer: Manager { endpoint, account: account_of(0) },
            standby: None,
            replicas: 3,
            is_coded: random.random_ratio(1, 10),
            ceiling: Prices { storage: FIRST_NOMINAL_PRICE, traffic: FIRST_NOMINAL_PRICE },
        };
        let providers = descriptor.wanted_holders() as u32 + random.random_range(0..12);
        let mut world = Self {
            seed,
            scale: *[1, 3_000, 150_000, 150_000].choose(&mut random).expect("not empty"),
            random,
            network: Network::default(),
            chain: Chain::new(),
            descriptor,
            nominal_price: FIRST_NOMINAL_PRICE,
            offers: BTreeMap::new(),
            holders: BTreeMap::new(),
            released: BTreeSet::new(),
            tally: Tally::new(),
            is_traced,
        };
        for provider in 1..=providers {
            world.change_offer(ProviderId(provider));
        }
        world
    }

    pub(crate) fn change_offer(&mut self, provider: ProviderId) {
        let storage = Price(self.random.random_range(2 * DOLLAR..=FIRST_NOMINAL_PRICE.0));
        self.offers.insert(provider, Prices { storage, traffic: Price(2 * DOLLAR) });
    }

    pub(crate) fn view(&self) -> &FundState {
        &self.chain.view
    }

    pub(crate) fn now(&self) -> Timestamp {
        self.chain.view.now
    }

    /// The number of the indexer that manages the fund.
    pub(crate) fn manager(&self) -> usize {
        usize::from(self.view().fund.settings.manager == account_of(1))
    }

    /// The beginning of a message.
    pub(crate) fn moment(&self) -> String {
        format!(
            "seed {}, day {:.3}",
            self.seed,
            self.now().saturating_duration_since(START).div_duration_f64(DAY)
        )
    }

    pub(crate) fn note(&mut self, what: &'static str, detail: impl Debug) {
        *self.tally.entry(what).or_default() += 1;
        if self.is_traced {
            println!("{}: {what}: {detail:?}", self.moment());
        }
    }

    pub(crate) fn note_recorded(&mut self, provider: ProviderId, piece: Piece) {
        self.holders.entry(provider).and_modify(|holder| holder.note_recorded(piece.root));
    }

    pub(crate) fn step(&mut self, party: Party) -> Step {
        self.network.step(party, self.chain.view.now)
    }

    pub(crate) fn transact(&mut self, sender: Party, call: impl FnOnce(&mut Chain)) -> Step {
        self.step(sender)?;
        call(&mut self.chain);
        self.step(sender)
    }

    /// Sends a request. Either side can crash before it takes effect, or before the answer arrives.
    pub(crate) fn send<T>(
        &mut self,
        from: Party,
        to: Party,
        serve: impl FnOnce(&mut Self) -> Result<T, Code>,
    ) -> RequestResult<T> {
        self.step(from)?;
        if !self.network.connects(from, to) || self.step(to).is_err() {
            return Ok(Err(Code::Unavailable));
        }
        let answer = serve(self);
        self.step(from)?;
        Ok(self.step(to).map_err(|_| Code::Unavailable).and(answer))
    }

    /// Sends a holder a request that only the vault and its manager may send.
    pub(crate) fn ask<T>(
        &mut self,
        from: Party,
        provider: ProviderId,
        serve: impl FnOnce(&mut Holder, &FundState) -> Result<T, Code>,
    ) -> RequestResult<T> {
        self.send(from, Party::Holder(provider), |world| {
            let holder = world.holders.get_mut(&provider).ok_or(Code::UnknownVault)?;
            if matches!(from, Party::Indexer(number) if account_of(number) != holder.manager) {
                return Err(Code::Forbidden);
            }
            serve(holder, &world.chain.view)
        })
    }

    pub(crate) fn state(&mut self, from: Party, provider: ProviderId) -> RequestResult<State> {
        self.send(from, Party::Holder(provider), |world| {
            world.holders.get(&provider).map(Holder::state).ok_or(Code::UnknownVault)
        })
    }

    pub(crate) fn attach(&mut self, from: Party, provider: ProviderId) -> RequestResult<State> {
        if let Err(code) = self.send(from, Party::Holder(provider), |world| world.take_vault(provider))? {
            return Ok(Err(code));
        }
        self.ask(from, provider, |holder, _| Ok(holder.state()))
    }

    fn take_vault(&mut self, provider: ProviderId) -> Result<(), Code> {
        let view = &self.chain.view;
        if !self.network.connects(Party::Holder(provider), Party::Chain) {
            return Err(Code::Unavailable);
        }
        if let Some(holder) = self.holders.get_mut(&provider) {
            holder.count(None, view);
            return Ok(());
        }
        if !view.channels_of(provider).any(|channel| channel.is_lasting() && channel.paid < channel.limit) {
            return Err(Code::Unpaid);
        }
        let first_round_at = view.now + random_duration(&mut self.random, SECOND..HOUR);
        let holder = Holder::new(provider, self.offers[&provider], self.scale, first_round_at, view);
        self.holders.insert(provider, holder);
        Ok(())
    }

    pub(crate) fn give_undo_time(
        &mut self,
        from: Party,
        provider: ProviderId,
        time: UndoTime,
    ) -> RequestResult {
        self.ask(from, provider, |holder, view| {
            holder.take_undo_time(time, view.now);
            Ok(())
        })
    }

    /// Whether these providers send enough of a slice.
    pub(crate) fn read(
        &mut self,
        from: Party,
        slice: &Slice,
        providers: impl IntoIterator<Item = ProviderId>,
    ) -> Step<bool> {
        let mut pieces = Vec::new();
        for provider in providers {
            pieces.extend(
                self.ask(from, provider, |holder, _| holder.read(slice.pieces()))?.unwrap_or_default(),
            );
            if restores(slice, &pieces) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Stores a piece at the first of the candidates that takes it. Each that is tried leaves the list.
    pub(crate) fn store(
        &mut self,
        from: Party,
        piece: Piece,
        candidates: &mut Vec<ProviderId>,
    ) -> Step<Option<ProviderId>> {
        while !candidates.is_empty() {
            let provider = candidates.remove(0);
            let store = |holder: &mut Holder, _: &FundState| {
                let is_locked_out = from == Party::Client && holder.is_locked();
                if is_locked_out { Err(Code::Forbidden) } else { holder.store(piece) }
            };
            if self.ask(from, provider, store)?.is_ok() {
                return Ok(Some(provider));
            }
        }
        Ok(None)
    }
}
