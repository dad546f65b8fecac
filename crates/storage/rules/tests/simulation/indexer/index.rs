//! The tables of `operator/indexer/src/index`.

use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use alloy_primitives::B256;
use iono_primitives::ProviderId;
use iono_storage_api::Code;
use iono_time::Timestamp;
use iono_vault::{Piece, RETENTION, Slice};

use crate::journal::{Commit, Journal};

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Kept {
    InUse,
    /// The copy is unused, and this time has yet to begin.
    For(Duration),
    Until(Timestamp),
}

#[derive(Clone, Copy)]
pub(super) struct PlacedCopy {
    pub(super) provider: ProviderId,
    pub(super) piece: Piece,
    /// The number of the commit that names this holder, or 0 for a later copy.
    pub(super) added_by: u64,
    pub(super) freed_by: Option<u64>,
    pub(super) kept: Kept,
}

pub(super) struct FreedPiece {
    pub(super) piece: Piece,
    pub(super) commit: u64,
}

pub(super) struct Pin {
    pub(super) slice: Rc<Slice>,
    pub(super) freed_by: u64,
    /// Holders have shown enough of it for a repair.
    pub(super) is_wanted: bool,
}

#[derive(Default)]
pub(super) struct KeptNotice {
    pub(super) seen_at: Option<Timestamp>,
    pub(super) is_due: bool,
}

#[derive(Default)]
pub(crate) struct Index {
    pub(crate) journal: Journal,
    pub(super) slices: Vec<Rc<Slice>>,
    pub(super) copies: Vec<PlacedCopy>,
    pub(super) freed: BTreeMap<B256, FreedPiece>,
    /// The freed slices that a lock has put back into `slices`, by their roots.
    pub(super) pins: BTreeMap<B256, Pin>,
    pub(super) notices: BTreeMap<B256, KeptNotice>,
}

impl Index {
    pub(super) fn follow(&mut self, journal: &Journal) -> Result<(), Code> {
        for commit in self.journal.follow(journal)? {
            self.apply(&commit);
        }
        Ok(())
    }

    pub(super) fn apply(&mut self, commit: &Commit) {
        if let Some(slice) = &commit.added {
            self.slices.push(Rc::clone(slice));
            for (number, &piece) in slice.pieces().iter().enumerate() {
                for provider in slice.providers_of(number) {
                    let added_by = commit.head.number;
                    self.copies.push(PlacedCopy {
                        provider,
                        piece,
                        added_by,
                        freed_by: None,
                        kept: Kept::InUse,
                    });
                }
            }
        }
        if let Some(freed) = &commit.freed {
            self.free(freed, commit.head.number);
        }
    }

    pub(super) fn free(&mut self, freed: &Slice, commit: u64) {
        self.slices.retain(|slice| slice.piece != freed.piece);
        self.notices.remove(&freed.piece.root);
        for &piece in freed.pieces() {
            self.freed.insert(piece.root, FreedPiece { piece, commit });
        }
        for copy in &mut self.copies {
            if copy.freed_by.is_none() && freed.pieces().contains(&copy.piece) {
                copy.freed_by = Some(commit);
                copy.kept = Kept::For(RETENTION);
            }
        }
    }

    /// The slices that are repaired: all but the pinned ones of which holders have shown too little.
    pub(super) fn wanted_slices(&self) -> Vec<Rc<Slice>> {
        let is_wanted = |slice: &&Rc<Slice>| self.pins.get(&slice.piece.root).is_none_or(|pin| pin.is_wanted);
        self.slices.iter().filter(is_wanted).cloned().collect()
    }

    pub(super) fn piece(&self, root: B256) -> Option<Piece> {
        self.slices.iter().flat_map(|slice| slice.pieces()).find(|piece| piece.root == root).copied()
    }

    pub(super) fn copy(&mut self, provider: ProviderId, root: B256) -> Option<&mut PlacedCopy> {
        self.copies.iter_mut().find(|copy| copy.provider == provider && copy.piece.root == root)
    }

    pub(super) fn set(&mut self, provider: ProviderId, piece: Piece, kept: Kept) {
        match self.copy(provider, piece.root) {
            Some(copy) => {
                copy.kept = kept;
                if copy.freed_by.take().is_some() {
                    copy.added_by = 0;
                }
            }
            None => self.copies.push(PlacedCopy { provider, piece, added_by: 0, freed_by: None, kept }),
        }
    }

    pub(super) fn add_freed(&mut self, provider: ProviderId, root: B256) {
        if self.copy(provider, root).is_none()
            && let Some(freed) = self.freed.get(&root)
        {
            self.copies.push(PlacedCopy {
                provider,
                piece: freed.piece,
                added_by: 0,
                freed_by: Some(freed.commit),
                kept: Kept::For(RETENTION),
            });
        }
    }

    pub(super) fn remove(&mut self, provider: ProviderId, piece: Piece) {
        self.copies.retain(|copy| copy.provider != provider || copy.piece != piece);
    }

    pub(super) fn in_use_at(&self, provider: ProviderId) -> Vec<PlacedCopy> {
        self.copies
            .iter()
            .filter(|copy| copy.provider == provider && copy.kept == Kept::InUse)
            .copied()
            .collect()
    }

    pub(super) fn holders_of(&self, piece: Piece) -> Vec<ProviderId> {
        let copies =
            self.copies.iter().filter(|copy| copy.piece.size == piece.size && copy.piece.root == piece.root);
        copies.filter(|copy| copy.kept == Kept::InUse).map(|copy| copy.provider).collect()
    }

    pub(super) fn billed_bytes(&self, provider: ProviderId, since: Timestamp, scale: u64) -> u64 {
        let billed = self.copies.iter().filter(|copy| copy.provider == provider && !copy.has_expired(since));
        self.journal.bytes() + billed.map(|copy| u64::from(copy.piece.size) * scale).sum::<u64>()
    }

    pub(super) fn begin_retention(&mut self, provider: ProviderId, offered_commit: u64, now: Timestamp) {
        for copy in &mut self.copies {
            if let Kept::For(time) = copy.kept
                && copy.provider == provider
                && copy.freed_by <= Some(offered_commit)
            {
                copy.kept = Kept::Until(now + time);
            }
        }
    }
}

impl PlacedCopy {
    pub(super) fn has_expired(&self, now: Timestamp) -> bool {
        matches!(self.kept, Kept::Until(end) if end <= now)
    }
}
