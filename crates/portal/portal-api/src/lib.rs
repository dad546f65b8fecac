//! The two servers with which `iono` offers the client to other programs on its machine.
//!
//! - [`page`] is `iono portal`. It answers the portal's page. A browser's wallet signs, or the key of `iono` within a limit.
//! - [`rest`] is `iono serve`. It answers scripts, and the key of `iono` signs within a spending limit.
//!
//! Both listen on the loopback address only, behind the checks of `iono-portal`.

// The futures of its handlers nest deeper than the compiler follows by default.
#![recursion_limit = "256"]

mod handler_error;
mod job_files;
mod listener;
pub mod page;
pub mod rest;
