//! Services, and what keeps them running: spending keys, renewals, snapshots and warnings.

mod faults;
mod gas;
mod hosted;
mod models;
mod renewal;
mod scenario;
mod snapshots;
mod spending_keys;
mod watch;
