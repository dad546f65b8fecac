//! A vault's rows in the database: its journal, and the pieces and copies that follow from it. `schema.sql` describes
//! the tables.
//!
//! A *slice* is what a commit adds or frees. A replicated slice is one *piece*, and a coded slice has a piece for each
//! shard. A *copy* is one piece at one holder.

pub(crate) mod commits;
pub(crate) mod copies;
pub(crate) mod pieces;
pub(crate) mod pins;
pub(crate) mod receipts;
mod slices;
pub(crate) mod snapshots;
pub(crate) mod undo;
pub(crate) mod unused;

use alloy::primitives::B256;
use sqlx::AnyPool;

use self::commits::Commits;
use self::copies::Copies;
use self::pieces::Pieces;
use self::pins::Pins;
use self::snapshots::KnownSnapshots;
use self::undo::UndoRecords;
use self::unused::UnusedCopies;

pub(crate) struct Index {
    pub(crate) commits: Commits,
    pub(crate) snapshots: KnownSnapshots,
    pub(crate) pieces: Pieces,
    pub(crate) copies: Copies,
    pub(crate) pins: Pins,
    pub(crate) undo: UndoRecords,
    pub(crate) unused: UnusedCopies,
}

impl Index {
    pub(crate) fn new(vault: B256, database: &AnyPool) -> Self {
        Self {
            commits: Commits::new(vault, database.clone()),
            snapshots: KnownSnapshots::new(vault, database.clone()),
            pieces: Pieces::new(vault, database.clone()),
            copies: Copies::new(vault, database.clone()),
            pins: Pins::new(vault, database.clone()),
            undo: UndoRecords::new(vault, database.clone()),
            unused: UnusedCopies::new(vault, database.clone()),
        }
    }
}
