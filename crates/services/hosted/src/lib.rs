//! Runs the controller and the gateway of a service in a lease, which is called its *host*.
//!
//! A host is a renewing lease of the service's spending key, in the group `host:NAME`. Its container runs
//! `iono service run` on a folder in a persistent volume. Commands read and write that folder through the lease API, so
//! they need only the owner's key, and a change of the service needs no restart. The owner's key never goes there.
//!
//! `iono service up --hosted` takes three steps: a [`Survey`] of an earlier host, a [`Plan`] that refuses what cannot
//! work, and [`Plan::carry_out`]. Other commands read a [`Host`], and change an [`OwnedHost`].
//! `docs/guides/hosted-services.md` is the manual.

mod budget;
mod bundlers;
mod gas;
mod host;
mod install;
mod manifest;
mod order;
mod owned;
mod placement;
mod plan;
mod program;
mod report;
mod rpc;
mod seal;
mod survey;
mod volume;
mod waiting;

pub use self::gas::GasNeed;
pub use self::host::Host;
pub use self::install::Owner;
pub use self::owned::OwnedHost;
pub use self::plan::{HostOptions, Plan};
pub use self::report::list;
pub use self::survey::Survey;
pub use self::waiting::wait_for_delivery;

/// Is told of each step, in words for the owner.
pub type Progress<'a> = &'a (dyn Fn(&str) + Sync);
