//! What an audit has shown of a holder.

use iono_records::{Failure, RequestError};

/// The result of an audit or of one of its checks. The later variant outweighs the earlier, so `max` combines two, and
/// a holder cannot undo a false answer by falling silent.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum AuditResult {
    /// All answers were right.
    Passed,
    /// A request got no answer. That says nothing about the data: the holder may be restarting, or the network down.
    Unanswered,
    /// An answer was false, or showed that something is missing.
    Failed,
}

impl AuditResult {
    /// What a verified answer, or the lack of one, shows.
    pub fn of_answer<T>(answer: &Result<T, impl RequestError>) -> Self {
        match answer {
            Ok(_) => Self::Passed,
            Err(error) => Self::of_refusal(error),
        }
    }

    /// What a failed request shows.
    pub fn of_refusal(error: &impl RequestError) -> Self {
        match error.failure() {
            Failure::Unanswered => Self::Unanswered,
            Failure::Conflict | Failure::UnknownPiece | Failure::Refused => Self::Failed,
        }
    }
}

#[cfg(test)]
mod tests;
