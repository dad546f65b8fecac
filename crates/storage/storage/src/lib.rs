//! The client of storage. It encrypts objects, packs them into slices, and keeps the names in a journal that only the
//! wallet's key can read. Its folder is a cache. `docs/storage.md` is the manual.

mod commit;
mod compact;
mod database;
mod draft;
mod files;
mod filter;
mod hashes;
mod history;
mod holders;
mod index;
mod listing;
mod pay;
mod prepare;
mod query;
mod queue;
mod reader;
mod recover;
mod refresh;
mod setup;
mod sharing;
mod slices;
mod stage;
mod status;
mod sync;
mod terms;
mod vault;
mod work;
mod write;
mod writer;

pub use iono_storage_api::HolderHealth;
pub use iono_vault::{Endpoint, ObjectName, Price};

pub use self::files::{Progress, Transferred};
pub use self::filter::Filter;
pub use self::hashes::Hashes;
pub use self::listing::{Entry, Listing, Page};
pub use self::pay::Debt;
pub use self::query::{Document, Matches};
pub use self::setup::InitOptions;
pub use self::sharing::{LinkInfo, LinkTerms, Published, SiteInfo, SiteState, Source};
pub use self::stage::{Staged, now};
pub use self::status::{HolderStatus, Status};
pub use self::vault::{Access, Vault};
pub use self::write::{Condition, Write, WriteError};
pub use self::writer::Writer;
