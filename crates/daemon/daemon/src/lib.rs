//! What the daemons of operators share: `matchmaker`, whose operators match orders, and `slark`, whose operators
//! challenge providers. Both have a hot key for gas and a BLS key for signatures, send requests to other operators
//! and receive theirs, and submit the seeds of a market that takes them from drand.
//!
//! A daemon declares its configuration with [`daemon_settings!`], takes [`program::Options`] on its command line,
//! calls [`Daemon::start`], spawns its tasks, and gives a [`ChainHandler`] to [`Daemon::run`].

pub mod check;
mod daemon;
pub mod drand;
mod follow;
pub mod keys;
pub mod peers;
pub mod program;
pub mod server;
pub mod settings;
mod wait;

pub use daemon::Daemon;
pub use follow::ChainHandler;
pub use wait::wait_random;
