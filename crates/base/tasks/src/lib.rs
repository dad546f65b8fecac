//! Work that repeats: at an interval ([`Periodic`]), or after a failure ([`Backoff`]).

mod backoff;
mod periodic;

pub use backoff::{Backoff, Retries};
pub use periodic::Periodic;
