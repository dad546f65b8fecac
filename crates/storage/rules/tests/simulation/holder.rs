//! What a holder has of the vault, as in `provider/storage`.

use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use alloy_primitives::{Address, B256};
use iono_primitives::ProviderId;
use iono_records::{FundState, SignedVoucher, TokenUnits};
use iono_storage_api::Code;
use iono_storage_messages::{Bill, SignedStatement};
use iono_storage_rules::expiry::{Disuse, Fate, Marks, UnusedPiece};
use iono_storage_rules::money::handover::Arrears;
use iono_storage_rules::money::ledger::{Account, Payment, Usage};
use iono_storage_rules::money::rent::Presence;
use iono_storage_rules::pins::pins_freed_after;
use iono_time::Timestamp;
use iono_vault::{Head, Piece, Prices, UndoTime};

use crate::chain::Chain;
use crate::journal::{Commit, Journal};
use crate::meter::Meter;
use crate::network::{Network, Party, Step};
use crate::time::HOUR;

// These are the shipped settings.
const ROUND_INTERVAL: Duration = HOUR;
const MIN_REDEEM_CENTS: u64 = 100;

#[derive(Debug, Default)]
pub(crate) struct File {
    size: u32,
    is_committed: bool,
    is_freed: bool,
    is_released: bool,
    is_expired: bool,
    promised_commit: Option<u64>,
    unused_since: Option<Timestamp>,
    /// An indexer has heard of this copy. One whose confirmation was lost earns nothing if it is freed before an audit.
    is_recorded: bool,
}

impl File {
    pub(crate) fn is_live(&self) -> bool {
        self.is_committed && !self.is_freed && !self.is_released
    }

    fn pin(&mut self) {
        self.is_freed = false;
        self.is_released = false;
        self.is_expired = false;
        self.unused_since = None;
    }

    fn is_billed(&self) -> bool {
        self.is_committed && !self.is_expired
    }

    pub(crate) fn is_unused(&self) -> bool {
        self.is_committed && !self.is_live()
    }
}

/// The answer to a heartbeat.
pub(crate) struct State {
    pub(crate) head: Head,
    pub(crate) prices: Prices,
    pub(crate) arrears: Arrears,
    pub(crate) voucher: Option<SignedVoucher>,
    pub(crate) is_unpaid: bool,
}

pub(crate) struct Holder {
    provider: ProviderId,
    scale: u64,
    pub(crate) prices: Prices,
    /// The fund's manager when it was last read.
    pub(crate) manager: Address,
    pub(crate) account: Account,
    pub(crate) journal: Journal,
    pub(crate) undo_time: Option<UndoTime>,
    pub(crate) files: BTreeMap<B256, File>,
    /// Whether each piece that the journal names has been freed.
    named: BTreeMap<B256, bool>,
    presence: Presence,
    pub(crate) next_round_at: Timestamp,
    pub(crate) meter: Meter,
    /// What the provider had been paid when the meter started.
    pub(crate) paid_before_meter: TokenUnits,
}

impl Holder {
    pub(crate) fn new(
        provider: ProviderId,
        prices: Prices,
        scale: u64,
        first_round_at: Timestamp,
        view: &FundState,
    ) -> Self {
        Self {
            provider,
            scale,
            prices,
            manager: view.fund.settings.manager,
            account: Account::opened_at(view.now),
            journal: Journal::default(),
            undo_time: None,
            files: BTreeMap::new(),
            named: BTreeMap::new(),
            presence: Presence::new(ROUND_INTERVAL),
            next_round_at: first_round_at,
            meter: Meter::starting_at(view.now, 0),
            paid_before_meter: view.channels_of(provider).map(|channel| channel.paid).sum(),
        }
    }

    pub(crate) fn restart(&mut self, now: Timestamp) {
        self.presence = Presence::new(ROUND_INTERVAL);
        self.next_round_at = now;
    }

    pub(crate) fn billed_bytes(&self) -> u64 {
        let billed = self.files.values().filter(|file| file.is_billed());
        self.journal.bytes() + billed.map(|file| u64::from(file.size) * self.scale).sum::<u64>()
    }

    pub(crate) fn recorded_bytes(&self) -> u64 {
        let recorded = self.files.values().filter(|file| file.is_billed() && file.is_recorded);
        recorded.map(|file| u64::from(file.size) * self.scale).sum()
    }

    pub(crate) fn note_recorded(&mut self, root: B256) {
        self.change(root, |file| file.is_recorded = true);
    }

    pub(crate) fn state(&self) -> State {
        let account = &self.account;
        State {
            head: self.journal.head(),
            prices: self.prices,
            arrears: Arrears {
                provider: self.provider,
                price: self.prices.storage,
                bytes: self.billed_bytes(),
                debt: account.debt(),
                counted_at: account.counted_at,
                paid_at: account.paid_at,
            },
            voucher: account.last_voucher().cloned(),
            is_unpaid: account.is_unpaid(),
        }
    }

    /// Returns whether the holder deletes the vault.
    pub(crate) fn round(&mut self, chain: &mut Chain, network: &mut Network) -> Step<bool> {
        let party = Party::Holder(self.provider);
        let now = chain.view.now;
        self.next_round_at = now + ROUND_INTERVAL;
        network.step(party, now)?;
        self.meter.note_awake(self.billed_bytes(), now);
        if !network.connects(party, Party::Chain) {
            return Ok(false);
        }
        self.count(None, &chain.view);
        network.step(party, now)?;
        self.remove_expired(&chain.view);
        self.meter.note_round(self.recorded_bytes(), now);

        let min_value = chain.view.cents(MIN_REDEEM_CENTS);
        let due = chain
            .view
            .channels_of(self.provider)
            .filter_map(|channel| self.account.due_redemption(channel, min_value));
        for redemption in due.collect::<Vec<_>>() {
            network.step(party, now)?;
            chain.redeem(redemption.voucher);
        }
        Ok(self.account.is_given_up())
    }

    fn remove_expired(&mut self, view: &FundState) {
        let now = view.now;
        let settled_until = self.account.settled_until(self.prices.storage, self.billed_bytes(), view);
        self.pin_if_locked();
        self.files.retain(|_, file| {
            if file.is_live() {
                return true;
            }
            file.unused_since.get_or_insert(now);
            let marks = Marks {
                is_freed: file.is_freed,
                is_released: file.is_released,
                is_temporary: false,
                is_promised: file.promised_commit.is_some(),
            };
            let piece = UnusedPiece { disuse: Disuse::of(marks), since: file.unused_since };
            let fate = piece.fate(file.is_expired, settled_until, now);
            file.is_expired |= fate == Fate::Expire;
            if fate == Fate::Delete && file.is_expired {
                self.meter.note_deletion(u64::from(file.size) * self.scale, now);
            }
            fate != Fate::Delete
        });
    }

    pub(crate) fn count(&mut self, payment: Option<Payment>, view: &FundState) {
        let has_missed_rounds = self.presence.has_missed_rounds();
        let elapsed = view.now.saturating_duration_since(self.account.counted_at);
        let billed_time = self.presence.bill(elapsed, self.billed_bytes(), view.now);
        let usage = Usage {
            prices: self.prices,
            stored_bytes: self.billed_bytes(),
            billed_time,
            has_missed_rounds,
            total_sent_bytes: 0,
        };
        self.account.count(usage, payment, self.provider, view);
        self.manager = view.fund.settings.manager;
    }

    pub(crate) fn bill(&mut self, now: Timestamp) -> Bill {
        self.presence.note(self.billed_bytes(), now);
        self.account.bill()
    }

    pub(crate) fn settle(&mut self, signed: SignedStatement, view: &FundState) {
        let statement = &signed.statement;
        if TokenUnits::from(statement.voucher.total) >= view.units(statement.earned) {
            self.meter.paid_until = statement.counted_at;
        }
        self.count(Some(Payment::Statement(signed)), view);
    }

    pub(crate) fn store(&mut self, piece: Piece) -> Result<(), Code> {
        self.require_paid()?;
        let named = self.named.get(&piece.root);
        let new = File {
            size: piece.size,
            is_committed: named.is_some(),
            is_freed: named == Some(&true),
            ..File::default()
        };
        let is_locked = self.is_locked();
        let file = self.files.entry(piece.root).or_insert(new);
        if named != Some(&true) {
            file.is_released = false;
            file.is_expired = false;
            file.unused_since = None;
        } else if is_locked {
            file.pin();
        }
        Ok(())
    }

    pub(crate) fn is_locked(&self) -> bool {
        self.undo_time.is_some_and(|time| time.is_locked)
    }

    pub(crate) fn take_undo_time(&mut self, offered: UndoTime, now: Timestamp) {
        if self.undo_time.is_some_and(|kept| kept.revision >= offered.revision) {
            return;
        }
        self.undo_time = Some(offered);
        if offered.is_locked {
            self.pin_if_locked();
        } else {
            self.unpin(now);
        }
    }

    fn pin_if_locked(&mut self) {
        let Some(freed_after) = self.undo_time.and_then(pins_freed_after) else { return };
        for file in self.files.values_mut() {
            if file.is_freed && file.unused_since.is_none_or(|since| since > freed_after) {
                file.pin();
            }
        }
    }

    fn unpin(&mut self, now: Timestamp) {
        for (root, file) in &mut self.files {
            if !file.is_freed && self.named.get(root) == Some(&true) {
                file.is_freed = true;
                file.unused_since = Some(now);
            }
        }
    }

    pub(crate) fn prove(&self, root: B256) -> Result<(), Code> {
        self.files.get(&root).map(drop).ok_or(Code::UnknownPiece)
    }

    /// Those of the pieces that the holder sends to a reader.
    pub(crate) fn read(&self, pieces: &[Piece]) -> Result<Vec<Piece>, Code> {
        if self.account.is_in_arrears {
            return Err(Code::Unpaid);
        }
        let mut held = self.held(pieces);
        held.retain(|piece| !self.files[&piece.root].is_expired);
        Ok(held)
    }

    pub(crate) fn held(&self, pieces: &[Piece]) -> Vec<Piece> {
        pieces.iter().copied().filter(|piece| self.files.contains_key(&piece.root)).collect()
    }

    pub(crate) fn promise(&mut self, commit: u64, pieces: &[Piece]) -> Result<Vec<Piece>, Code> {
        if self.journal.head().number >= commit {
            return Err(Code::Conflict);
        }
        for piece in pieces {
            self.change(piece.root, |file| file.promised_commit = file.promised_commit.max(Some(commit)));
        }
        Ok(self.held(pieces))
    }

    pub(crate) fn append(&mut self, journal: &Journal, now: Timestamp) -> Result<(), Code> {
        self.require_paid()?;
        for commit in self.journal.follow(journal)? {
            for piece in commit.added_pieces() {
                self.note_named(piece.root, false);
            }
            for piece in commit.freed.iter().flat_map(|slice| slice.pieces()) {
                self.note_named(piece.root, true);
            }
        }
        self.pin_if_locked();
        let last = self.journal.head().number;
        for file in self.files.values_mut() {
            if file.promised_commit.take_if(|number| *number <= last).is_some() {
                file.unused_since = None;
            }
            if file.is_unused() {
                file.unused_since.get_or_insert(now);
            }
        }
        Ok(())
    }

    /// Takes one commit from the client, and returns those of its pieces that the holder has.
    pub(crate) fn append_one(&mut self, commit: &Rc<Commit>, now: Timestamp) -> Result<Vec<Piece>, Code> {
        if self.undo_time.is_some() {
            return Err(Code::Forbidden);
        }
        let mut journal = self.journal.clone();
        journal.append(commit)?;
        self.append(&journal, now)?;
        Ok(self.held(commit.added_pieces()))
    }

    pub(crate) fn release(&mut self, root: B256, now: Timestamp) {
        self.change(root, |file| {
            file.is_released = file.is_committed;
            file.unused_since.get_or_insert(now);
        });
    }

    fn note_named(&mut self, root: B256, is_freed: bool) {
        self.named.insert(root, is_freed);
        self.change(root, |file| {
            file.is_committed = true;
            file.is_freed = is_freed;
            file.unused_since = None;
        });
    }

    fn change(&mut self, root: B256, change: impl FnOnce(&mut File)) {
        self.files.entry(root).and_modify(change);
    }

    fn require_paid(&self) -> Result<(), Code> {
        if self.account.is_unpaid() { Err(Code::Unpaid) } else { Ok(()) }
    }
}
