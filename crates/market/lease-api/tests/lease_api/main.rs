//! The lease API's server with its own client and with common tools.

#![allow(clippy::unwrap_used)]

mod challenge;
mod client;
#[path = "../fake/mod.rs"]
mod fake;
#[path = "../stock/mod.rs"]
mod stock;
mod stock_clients;
