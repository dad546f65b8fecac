//! The record of the connections that leases open to other machines: times, addresses and ports, never content.
//!
//! A connection is noted when it opens, and every five minutes while it stays open. So whatever was open at some
//! moment has an entry in the five minutes before, and no entry has to be changed later.

mod conntrack;
mod entry;
mod recorder;
mod search;
mod segments;

pub use entry::{Flow, RecordedConnection};
pub use recorder::{LeaseDirectory, Recorder};
pub use search::{ConnectionQuery, Findings, find};
pub use segments::{Retention, remove_record};
