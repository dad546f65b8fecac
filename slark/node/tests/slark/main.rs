//! The real binary on a real chain.

#![allow(clippy::unwrap_used)]

mod drand;
mod gpus;
mod install;
mod keepers;
mod kills;
mod machine;
mod measurements;
mod requests;
mod rounds;
mod seeds;
mod slots;
mod support;
mod upkeep;
mod voting;
