//! What every local network starts from, be it `iono devnet`, the demo or a test: the recorded deployment of the
//! contracts, the shipped configuration files, and the list of [`deviations`] from those files. For keys without ether
//! it has a [`bundler`] and a [`paymaster`].

pub mod bundler;
pub mod deployment;
pub mod deviations;
pub mod npm;
pub mod paymaster;
mod program;
mod settings;

pub use program::{Program, Setup};
pub use settings::Settings;

/// The base fee of the chains of tests and the demo, in wei. `iono devnet` has a lower one.
pub const BASE_FEE: u128 = 1_000_000_000;
