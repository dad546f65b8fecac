//! Reads a market from its chain: tokens, providers, and what Slark nodes have measured. It needs no key.
//!
//! [`chain::Chain`] is the connection, which the other modules take as an argument.

pub mod amount;
pub mod chain;
pub mod cpu_speeds;
pub mod false_ends;
pub mod measurements;
pub mod provider_api;
pub mod providers;
pub mod schemas;
pub mod slark;
pub mod spon;
pub mod succession;
pub mod token;
pub mod whole_price;
