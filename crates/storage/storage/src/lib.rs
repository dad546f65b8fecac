//! Keeps files at providers of Ionosphere, encrypted and stored several times.
//!
//! A [`Vault`] has a wallet's objects, each with an [`ObjectName`] of the form `BUCKET/KEY`. Their bytes are encrypted
//! on this machine, packed into **slices**, and sent to **holders**. Their names are in a **journal** of commits, which
//! only the wallet's key can read. An **indexer** orders the commits, and chooses, audits and pays the holders from
//! the vault's fund. The folder on this machine is only a cache. `docs/guides/storage.md` is the manual.
//!
//! | to | use |
//! |---|---|
//! | create, find or open a vault | [`Vault::init`], [`Vault::all`], [`Vault::open`] |
//! | copy files and folders | [`Vault::put_path`], [`Vault::get_path`] |
//! | keep a backup of a folder | [`Vault::back_up`], [`Vault::restore`] |
//! | write many objects from streams | [`Writer`] |
//! | change several objects at once, on a [`Condition`] | [`Vault::stage`], [`Write`], [`Vault::write`] |
//! | read and find objects | [`Vault::read`], [`Vault::list`], [`Vault::query`] |
//! | read what was removed or replaced | [`PastVault`], [`Vault::set_undo_days`] |
//! | recover from the theft of a credential | [`Vault::set_locked`], [`Vault::rescue`] |
//! | use a vault without the wallet's key | [`Access::credential`], [`Vault::open_with`] |
//! | use the versions that a bucket keeps | [`Vault::versions`], [`Vault::version`], [`Write::remove`] |
//! | give files to others | [`Vault::share`], [`Vault::publish_site`] |
//! | see health and costs | [`Vault::checkup`], [`VaultHealth`] |
//!
//! This program stores a note in a vault that `iono storage init` has created, and reads it back:
//!
//! ```no_run
#![doc = include_str!("../examples/notes.rs")]
//! ```

mod access;
mod alarm;
mod catalog;
mod checkpoints;
mod checkup;
mod commit;
mod compact;
mod continuations;
mod credential;
mod damage;
mod database;
mod draft;
mod etag;
mod files;
mod filter;
mod hashes;
mod health;
mod history;
mod holders;
mod index;
mod journal;
mod limit;
mod listing;
mod lock;
mod lock_gaps;
mod naming;
mod operations;
mod past;
mod pay;
mod progress;
mod query;
mod queue;
mod reader;
mod recover;
mod refresh;
mod registration;
mod rescue;
mod runs;
mod setup;
mod sharing;
mod silence;
mod slices;
mod snapshot;
mod stage;
mod status;
mod terms;
mod undo;
mod vault;
mod verification;
mod versions;
mod write;
mod writer;

pub use iono_storage_api::HolderHealth;
pub use iono_vault::{Endpoint, ObjectName, Price, UndoTime};

pub use self::access::{Access, CredentialAccess};
pub use self::alarm::Alarm;
pub use self::catalog::VaultSummary;
pub use self::checkup::{Checkup, Obstacle};
pub use self::credential::Credential;
pub use self::damage::Damage;
pub use self::etag::join;
pub use self::files::{Action, Step, Transferred, UploadOptions, Uploaded};
pub use self::filter::Filter;
pub use self::hashes::Hashes;
pub use self::health::VaultHealth;
pub use self::listing::{Entry, Listing, Page};
pub use self::lock_gaps::LockGaps;
pub use self::past::{LogEntry, Moment, PastVault};
pub use self::pay::Debt;
pub use self::progress::Progress;
pub use self::query::{Document, Matches};
pub use self::rescue::{RescueOptions, Rescued};
pub use self::runs::{Overdue, Run, RunEnd};
pub use self::setup::{InitOptions, NEW_VAULT_GAS};
pub use self::sharing::{
    DnsRecord, DomainInfo, DomainState, FolderLink, LinkInfo, LinkTerms, Published, SiteInfo, SiteState,
    Source,
};
pub use self::snapshot::SnapshotInfo;
pub use self::stage::{Staged, now};
pub use self::status::{HolderStatus, Status};
pub use self::undo::UndoStatus;
pub use self::vault::Vault;
pub use self::verification::Copies;
pub use self::versions::{
    Effect, Expected, Version, VersionId, VersionPage, VersionPlace, Versioning, written_at,
};
pub use self::write::{Condition, Write, WriteError};
pub use self::writer::Writer;
