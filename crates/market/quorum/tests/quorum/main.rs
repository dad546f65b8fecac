//! Signed results against the real contracts.

#![allow(clippy::unwrap_used)]

mod chain;
mod eigenlayer;
