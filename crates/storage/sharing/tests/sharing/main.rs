//! The records, and the public server with a real database. The tests in `e2e` add holders and a browser.

#![allow(clippy::unwrap_used, missing_docs)]

mod any_input;
mod links;
mod records;
mod server;
mod sites;
