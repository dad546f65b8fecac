//! Following a real chain and sending to it, also through endpoints that misbehave.

#![allow(clippy::unwrap_used)]

mod added_contracts;
mod fast_blocks;
mod follower;
mod gas_costs;
mod l1_fee;
mod op_stack;
mod public_rpc;
mod requests;
mod sender;
mod support;
