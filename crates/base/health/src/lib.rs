//! The model of health: each lease, job, service, vault and function has a list of [`Finding`]s; no I/O.
//!
//! Findings are independent, so none hides another. Commands print them as warnings, `/readyz` fails by them, and the
//! portal lists them. `iono watch` passes them through a [`Tracker`], which tells what is news.

mod finding;
mod tracker;

pub use self::finding::{About, Finding, Kind, Severity, capitalised};
pub use self::tracker::{Change, Timing, Tracker, Visibility};
