//! The records of eras and their arithmetic, beside the real contracts.

#![allow(clippy::unwrap_used, missing_docs)]

mod arithmetic;
mod logs;
mod market;
mod records;
