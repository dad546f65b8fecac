//! The devnet's chain: Anvil's process, requests to it, and the miner that makes and saves its blocks.

mod anvil;
mod miner;
mod rpc;
mod schedule;

pub(crate) use anvil::Anvil;
pub(crate) use miner::Miner;
pub(crate) use rpc::{Rpc, rpc_url, websocket_url};
