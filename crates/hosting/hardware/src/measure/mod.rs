//! Benchmarks of a machine. They run for a second or two, and only on request.

mod compute;
mod write;

pub use compute::compute_score;
pub use write::write_speed;
