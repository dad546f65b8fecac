//! The records of links and sites.

#![allow(clippy::unwrap_used, missing_docs)]

mod any_input;
mod archives;
mod records;
