//! Tests of the `iono` binary: its stdout, stderr and exit codes on a real chain.

#![allow(clippy::unwrap_used, missing_docs)]

mod admin_deploy;
mod bills;
mod chain;
mod copied_orders;
mod docs;
mod economy;
mod eras;
mod errors;
mod fizz;
mod foundation;
mod gov;
mod help;
mod judges;
mod leases;
mod market;
mod money;
mod network;
mod old_chain;
mod operators;
mod payments;
mod person;
mod portal;
mod public_rpc;
mod recovery;
mod reverted_orders;
mod rewards;
mod seizures;
mod shared_client;
mod slark;
mod speeds;
mod test_provider;
mod tokens;
mod usage;
mod wallets;
