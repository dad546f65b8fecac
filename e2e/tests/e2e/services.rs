//! Services, and what keeps them running: spending keys, renewals, snapshots and warnings.

mod dollars_alone;
mod faults;
mod gas;
mod health;
mod hosted;
mod model_speed;
mod models;
mod renewal;
mod scenario;
mod silent_provider;
mod snapshots;
mod spending_keys;
mod updates;
mod watch;
