//! The error of every operation that a person starts: one sentence, a hint, and a class that decides the exit code.
//!
//! A caller that handles one cause in a special way asks a method such as [`Error::is_revert`], and never reads the
//! message.

mod code;
mod error;
mod key_refusal;
mod plan;

pub use self::code::ErrorCode;
pub use self::error::{Error, ErrorContext, ErrorKind, Result};
pub use self::key_refusal::KeyRefusal;
pub use self::plan::{Plan, PlannedStep};
