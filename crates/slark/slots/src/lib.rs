//! What Slark nodes and providers read from the chain for each slot: the rules of the deployment, the slot's first
//! block, and that block's seed. Also this machine's clock, by which slots pass, and snapshots of what they derive from
//! the logs.

mod clock;
mod deployment;
mod first_block;
mod rest;
mod seed;
mod snapshots;
mod start_block;

pub use clock::{now, sleep, sleep_until};
pub use deployment::Deployment;
pub use first_block::{FirstBlocks, first_block_since};
pub use rest::RestTimer;
pub use seed::read_seed;
pub use snapshots::{Derived, Snapshots};
pub use start_block::{correct_start_block, earlier_start_block, find_start_block, verify_start_block};
