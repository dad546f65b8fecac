//! Decides whether an order fits on the available machines and where each replica goes, and explains why one does
//! not fit. Used by the lease host of providers and light nodes.

mod node;
mod pack;
mod shortage;

pub use node::{Capacity, Demand, Gpus, NodeCapacity};
pub use pack::{Assignment, place};
pub use shortage::{Dimension, Shortage};
