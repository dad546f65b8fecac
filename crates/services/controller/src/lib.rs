//! Keeps the replicas of a service running at different providers, behind one gateway. `iono service` is built on it, and
//! `docs/guides/services.md` is the manual.
//!
//! A service is a group of orders in a spending key, which [`ServiceKey`] finds on the chain. Its owner writes a
//! [`Description`] with the steps of [`setup`]. A controller, which [`run`] starts, follows that description in its
//! [`Folder`], signs with nothing but the key's signer, and writes its [`Status`] there. Commands reach it through
//! [`Control`]. The decisions are those of `iono-service-rules`, and the traffic is that of `iono-gateway`.

mod changes;
mod control;
mod controller;
mod daily_cost;
mod description;
mod elsewhere;
mod ending;
pub mod folder;
pub mod groups;
mod host_renewal;
mod in_place;
mod listing;
mod logs;
mod orders;
mod relocation;
mod service_key;
pub mod setup;
mod signers;
pub mod span_export;
mod status;
mod stored;
mod unsaved;
pub mod vault;
mod workload;

pub use iono_service_rules::{State as RuleState, health};

pub use self::changes::ReplicaRange;
pub use self::control::{Control, until_followed, until_settled, usual_timeout};
pub use self::controller::{RunOptions, run};
pub use self::daily_cost::{DailyCost, EXTENSION_GAS, daily_rent, extension_gas};
pub use self::description::{
    ApiKey, CertificateFiles, Description, HttpsSettings, ListenerSettings, Network, RateOrigin, Replicas,
    Snapshots, Terms,
};
pub use self::ending::Ended;
pub use self::folder::Folder;
pub use self::host_renewal::{HOST_RENEWAL_TIME, renew_host_for};
pub use self::listing::list;
pub use self::logs::ReplicaLine;
pub use self::relocation::Relocation;
pub use self::service_key::ServiceKey;
pub use self::signers::{SignerSecret, Signers};
pub use self::status::{ControllerStatus, FundsStatus, ReplicaStatus, SnapshotStatus, State, Status};
pub use self::workload::{Target, Workload};
