//! `iono service up`: from the owner's options to a funded service whose controller runs.
//!
//! The steps are [`Payer::find`], [`Draft::new`] and [`Funding::plan`], which spend nothing and refuse what cannot work;
//! then [`Funding::carry_out`] and [`install`]. Each of them reads what exists, so all can be repeated.

mod background;
mod differences;
mod draft;
mod funding;
mod limit;
mod listener;
pub(crate) mod market;
mod payer;
mod request;
mod snapshots;
mod source;

pub use self::background::{Start, hand_over, install};
pub use self::draft::Draft;
pub use self::funding::{Funded, Funding};
pub use self::limit::HostNeeds;
pub use self::payer::Payer;
pub use self::request::{
    GasChoice, ListenerOptions, MoneyOptions, ProviderOptions, ReplicaOptions, Request, SnapshotOptions,
    Source, TemplateOptions, WorkloadOptions,
};
pub use crate::workload::TargetOptions;
