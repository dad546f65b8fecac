//! The public server with a real database. The tests in `e2e` add holders and a browser.

#![allow(clippy::unwrap_used, missing_docs)]

mod any_range;
mod links;
mod rules;
mod server;
mod sites;
