//! Snapshots of a lease's persistent volumes, in a vault. `docs/guides/snapshots.md` is the manual.
//!
//! The snapshots of one name are a [`Series`], and are numbered. [`take`] adds one, and [`restore`] sends one to a
//! lease that waits for it. A snapshot is two objects: a tar archive, and a [`Snapshot`] that describes it. The second
//! is written when the first is whole and checked, so an interrupted snapshot never counts.

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod allowance;
mod hook;
mod name;
mod origin;
mod restore;
mod scan;
mod series;
mod snapshot;
mod take;
mod volumes;

pub use self::hook::Hook;
pub use self::name::{SnapshotName, default_series};
pub use self::origin::Origin;
pub use self::restore::restore;
pub use self::series::Series;
pub use self::snapshot::{Snapshot, StoredVolume};
pub use self::take::{Method, TakeError, take};
pub use self::volumes::{DeclaredVolume, declared_volumes};
