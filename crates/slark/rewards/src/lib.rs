//! Eras (SP-5 to SP-8, SP-46 to SP-51): their records as a pure function of the contracts' logs, and the arithmetic of
//! `contracts/src/rewards`. Amounts are in wei of SPON. No I/O. See docs/concepts/rewards.md.

mod budget;
mod capacity;
pub mod emission;
mod event;
mod leases;
mod ledger;
mod licenses;
pub mod math;
mod occupancy;
mod provider_hours;
mod records;
mod response_times;
mod seizures;
pub mod tiers;

pub use budget::{Budget, Class, Funds};
pub use event::UndecodableEvent;
pub use ledger::{ClosedEra, Ledger};
pub use records::{EraRecords, Proven, totals};
pub use response_times::LICENSE_RESPONSE_MS;
pub use seizures::Seizures;
