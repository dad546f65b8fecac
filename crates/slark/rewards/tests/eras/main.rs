//! The records of eras and their arithmetic, beside the real contracts.

#![allow(clippy::unwrap_used, missing_docs)]

mod arithmetic;
mod limits;
mod logs;
mod market;
mod measurements;
mod records;
mod speeds;
